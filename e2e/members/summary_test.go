package members

import (
	"fmt"
	"strings"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
)

// summary holds the figures of one run.
type summary struct {
	kind         string
	seed         uint64
	lasted       time.Duration
	faults       int
	acknowledged int // the number of acknowledged revocations
	tally        judge.Tally

	// These describe how fast the resource usage of a member and of a follower grows.
	memberGrowth, followerGrowth string
}

// table returns the headings and the values as two rows of a Markdown table. The table includes the test's result,
// because a run that ended early may have failed without counting any violation.
func (s *summary) table(hasFailed bool) string {
	result := "passed"
	if hasFailed {
		result = "failed"
	}
	columns := []struct {
		heading string
		value   any
	}{
		{"kind", s.kind},
		{"seed", s.seed},
		{"hours", fmt.Sprintf("%.2f", s.lasted.Hours())},
		{"faults", s.faults},
		{"revocations acknowledged", s.acknowledged},
		{"checks", s.tally.Answers},
		{"lost", s.tally.Violations[judge.Lost]},
		{"understated", s.tally.Violations[judge.Passes]},
		{"wrong", s.tally.Violations[judge.Wrong]},
		{"member, per hour", s.memberGrowth},
		{"follower, per hour", s.followerGrowth},
		{"result", result},
	}

	var headings, values []string
	for _, column := range columns {
		headings = append(headings, column.heading)
		values = append(values, fmt.Sprint(column.value))
	}
	return fmt.Sprintf("| %s |\n| %s |", strings.Join(headings, " | "), strings.Join(values, " | "))
}
