package manual_test

import (
	"strings"
	"testing"
)

func TestWebFrameworksPageShowsTheTestedCode(t *testing.T) {
	files := []string{
		"gin/guard.go", "gin/version3_test.go", "echo/guard.go", "fiber/guard.go", "chi/guard.go", "huma/guard.go",
		"interop/openapi_test.go",
	}
	blocks := goBlocks(read(t, "docs/library/web-frameworks.md"))
	if len(blocks) != len(files) {
		t.Fatalf("the page has %d blocks of Go, want one for each of %v", len(blocks), files)
	}

	for i, file := range files {
		source := read(t, "examples/"+file)
		for function := range strings.SplitAfterSeq(blocks[i], "\n}\n") {
			if !strings.Contains(source, strings.TrimSpace(function)) {
				t.Errorf("docs/library/web-frameworks.md has code that examples/%s lacks:\n%s", file, function)
			}
		}
	}
}
