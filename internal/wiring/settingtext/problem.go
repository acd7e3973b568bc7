package settingtext

import (
	"fmt"
	"regexp"
	"strings"

	"rescind/internal/base/userfile"
)

// Problem is one thing that is wrong with the settings.
type Problem struct {
	Key    string // the setting, or what was taken for one, such as "http.addr" or "RESCIND_HTP_ADDR"
	Value  string // as given, without passwords; empty if it may be a secret, as the value of an unknown key may
	Source string // "node.yaml:3", "RESCIND_HTTP_ADDR", "--http.addr" or "default"
	Want   string // what would be right
}

// String returns the problem as one line.
func (p Problem) String() string {
	if p.Value == "" {
		return fmt.Sprintf("%.200s (%s): %s", p.Key, p.Source, p.Want)
	}
	return fmt.Sprintf("%.200s is %.100q (%s): %s", p.Key, p.Value, p.Source, p.Want)
}

// MaxProblems is how many problems an Error prints. Reading a file stops soon after that many, so that the wrong
// file costs little time and memory.
const MaxProblems = 100

// TooMany reports whether further problems would not be printed.
func TooMany(problems []Problem) bool { return len(problems) > MaxProblems }

// Error lists what is wrong with the settings.
type Error struct{ Problems []Problem }

// Error returns one line for each problem after a line that counts them.
func (e *Error) Error() string {
	lines := []string{fmt.Sprintf("%d problems with the settings:", len(e.Problems))}
	if len(e.Problems) == 1 {
		lines[0] = "1 problem with the settings:"
	}
	if TooMany(e.Problems) {
		lines[0] = fmt.Sprintf("more than %d problems with the settings; these are the first:", MaxProblems)
	}
	for _, p := range e.Problems[:min(len(e.Problems), MaxProblems)] {
		lines = append(lines, "  "+p.String())
	}
	return strings.Join(lines, "\n")
}

// credentials matches everything up to the last @, because a password may contain any character and a malformed URL
// does not show where it ends. Without an @, credentials may stand in place of the host and port, which shows if the
// port is not a number.
var credentials = regexp.MustCompile(`(?s)^.*@|//[^/@,\[]*:[^/@,]*[^0-9/@,][^/@,]*`)

var urlStart = regexp.MustCompile(`^\W*[a-z][\w+.-]*://`)

// HiddenQuery stands in place of the query of a URL, which may hold a key.
const HiddenQuery = "?..."

// Repeatable returns what a problem may repeat of a value: a URL without its login, and nothing of a possible secret,
// such as a URL with a query.
func Repeatable(value string) string {
	if urlStart.MatchString(value) {
		value = credentials.ReplaceAllString(value, userfile.Hidden)
	}
	if userfile.MayBeSecret(value) {
		return ""
	}
	return value
}

// RepeatableName is Repeatable for a name that is not a setting or a field.
func RepeatableName(name string) string {
	if userfile.NameMayBeSecret(name) {
		return userfile.Hidden
	}
	return name
}
