package manual_test

import (
	"regexp"
	"strings"
	"testing"
)

// quotedMessages lists, by page, the messages for which the manual asks its reader to search or to wait.
var quotedMessages = map[string][]string{
	"changes.md":         {"a follower still has the old key", "the cluster key has been changed"},
	"database-outage.md": {"waiting for the database"},
	"deploy.md":          {"a member has joined"},
	"restore-database.md": {
		"rescind_log has lost rows",
		"rescind_log has all of this replica's records again",
	},
	"troubleshooting.md": {
		"a logout was slow",
		"logouts take 400 ms",
		"has been revoked",
		"before the revocation list was started",
		"refused a well-signed token",
		"changed the list's issuer names or claims",
		"a logout may not have the intended effect",
		"the list is in the database",
		"a member has joined",
		"a member is gone",
	},
}

func TestQuotedMessagesExist(t *testing.T) {
	messages := stringsOfTheLibrary(t)
	for page, quotes := range quotedMessages {
		text := strings.Join(strings.Fields(read(t, "docs/library/"+page)), " ")
		for _, quote := range quotes {
			if !strings.Contains(text, quote) {
				t.Errorf("%s does not quote %q; update this test", page, quote)
			}
			if !strings.Contains(messages, quote) {
				t.Errorf("%s quotes %q, which no message contains", page, quote)
			}
		}
	}
}

// stringsOfTheLibrary returns the string literals of the library's code, with the parts of each concatenation joined.
func stringsOfTheLibrary(t *testing.T) string {
	t.Helper()
	concatenation := regexp.MustCompile(`"\s*\+\s*"`)
	literal := regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"`)

	var all []string
	for _, directory := range []string{"cluster", "follow", "guard", "internal", "token"} {
		for _, file := range files(t, directory, ".go") {
			if strings.HasSuffix(file, "_test.go") || strings.HasPrefix(file, "internal/testing/") {
				continue
			}
			code := concatenation.ReplaceAllString(read(t, file), "")
			all = append(all, literal.FindAllString(code, -1)...)
		}
	}
	return strings.Join(all, "\n")
}
