package manual_test

import (
	"fmt"
	"os/exec"
	"slices"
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

// Users still see the messages and comments of a release, so the pages and headings that those name must stay. The
// manual has had its present layout since release 0.12.
func TestReleasedLinksLeadSomewhere(t *testing.T) {
	all := releases.All(t)
	first := slices.IndexFunc(all, func(r releases.Release) bool { return r.Number == "0.12" })
	for _, release := range all[first:] {
		t.Run(release.Number, func(t *testing.T) {
			if err := exec.CommandContext(t.Context(), "git", "cat-file", "-e", release.Commit).Run(); err != nil {
				t.Skipf("this copy lacks the history of release %s: %v", release.Number, err)
			}
			grep := exec.CommandContext(t.Context(), "git", "-C", root, "grep", "-h", "-I", "docs/", release.Commit,
				"--", ":!*.md", ":!*_test.go", ":!*/testdata/*")
			lines, err := grep.Output()
			if err != nil {
				t.Fatalf("git grep: %v", err)
			}

			targets := pagePath.FindAllString(string(lines), -1)
			slices.Sort(targets)
			for _, target := range slices.Compact(targets) {
				checkTarget(t, "release "+release.Number, target)
			}
		})
	}
}
