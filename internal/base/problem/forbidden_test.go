package problem

import (
	"fmt"
	"strings"
	"testing"

	"rescind"
)

func TestAForbiddenWriteAsksForNoRetry(t *testing.T) {
	for cause, want := range map[string]string{
		"followers may only log out (follow.writes)":    "a retry fails too",
		"the followers exceed follow.writes-per-second": "Send the request again",
	} {
		if _, got := Describe(fmt.Errorf("%w: %s", rescind.ErrUnavailable, cause)); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", cause, got, want)
		}
	}
}
