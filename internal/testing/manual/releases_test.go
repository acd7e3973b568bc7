package manual_test

import (
	"fmt"
	"strings"
	"testing"

	"rescind/internal/testing/releases"
)

const compatibilityPage = "docs/reference/compatibility.md"

// releaseRow returns a release's row in the table of the compatibility page.
func releaseRow(release releases.Release) string {
	return fmt.Sprintf("| %s | `%s` |", release.Number, release.Commit)
}

func TestCompatibilityPageListsEveryRelease(t *testing.T) {
	for _, release := range releases.All(t) {
		if row := releaseRow(release); !strings.Contains(read(t, compatibilityPage), row) {
			t.Errorf("%s lacks the row %s", compatibilityPage, row)
		}
	}
}
