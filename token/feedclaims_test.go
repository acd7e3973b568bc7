package token

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// The feed's specification and its reader repeat usualUserClaims. A reader with another list accepts revoked tokens.
func TestFeedReadersKnowTheUserClaims(t *testing.T) {
	between := regexp.MustCompile(`[",\s/]+`)
	for _, path := range []string{"../internal/server/feed/doc.go", "../examples/feed/rescind_feed.py"} {
		text := between.ReplaceAllString(string(must(os.ReadFile(path))), " ")
		if !regexp.MustCompile(`[:(] ` + strings.Join(usualUserClaims, " ") + ` (and|\))`).MatchString(text) {
			t.Errorf("%s does not list %v", path, usualUserClaims)
		}
	}
}
