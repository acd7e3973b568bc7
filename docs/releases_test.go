package docs_test

import (
	"fmt"
	"strings"
	"testing"

	"rescind/internal/testing/releases"
)

func TestCompatibilityPageListsEveryRelease(t *testing.T) {
	const page = "docs/reference/compatibility.md"
	for _, release := range releases.All(t) {
		row := fmt.Sprintf("| %s | `%s` |", release.Number, release.Commit)
		if !strings.Contains(read(t, page), row) {
			t.Errorf("%s lacks the row %s", page, row)
		}
	}
}
