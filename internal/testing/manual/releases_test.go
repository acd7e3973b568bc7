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

func TestPagesNameReleasesByNumber(t *testing.T) {
	const shortestHash = 7
	all := releases.All(t)
	for _, page := range files(t, ".", ".md") {
		text := read(t, page)
		for _, release := range all {
			if page == compatibilityPage {
				text = strings.Replace(text, releaseRow(release), "", 1)
			}
			if strings.Contains(text, release.Commit[:shortestHash]) {
				t.Errorf("%s names the commit %s; write \"release %s\"", page, release.Commit, release.Number)
			}
		}
	}
}
