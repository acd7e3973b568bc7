package diagnosis

import "fmt"

// advice is a row of the tables findings and reasonAdvice, which supply the problems and the reference page.
type advice struct {
	severity Severity
	when     string // when says what is wrong, without the details of one node.
	meaning  string // meaning gives the effect on checks and revocations.
	do       string // do says how to fix the cause.

	// reportedAs is set for a reason that has no finding of its own. It names the finding that reports the condition.
	reportedAs string
}

func (a advice) problem(name string) Problem {
	return Problem{Name: name, Severity: a.severity, What: a.when, Meaning: a.meaning, Do: a.do}
}

// finding returns the problem in the row of findings with this name. The name must be a string literal, so that a test
// can compare the calls with the table.
func finding(name string) Problem { return findings[name].problem(name) }

// describe returns p with a formatted What, which has the details of this node.
func (p Problem) describe(format string, args ...any) Problem {
	p.What = fmt.Sprintf(format, args...)
	return p
}
