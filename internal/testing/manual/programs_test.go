package manual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestProgramsCompile builds the Go code that new users copy first. Each block must be a complete source file.
func TestProgramsCompile(t *testing.T) {
	pages := []string{
		"README.md", "docs/library/add-logout.md", "docs/library/sessions.md", "docs/library/bans.md",
		"docs/library/followers.md",
	}
	for _, page := range pages {
		t.Run(page, func(t *testing.T) {
			sources := goBlocks(read(t, page))
			if len(sources) == 0 {
				t.Fatal("the page has no Go code")
			}
			for _, source := range sources {
				compile(t, source)
				if strings.Contains(source, "package main\n") && !strings.Contains(source, "\nfunc main() {") {
					t.Error("the program has no function main")
				}
			}
		})
	}
}

// compile reports the errors in a Go source file.
func compile(t *testing.T, source string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "program.go")
	if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}

	// The go command resolves the file's imports in the module of its working directory.
	// "list -export" compiles without linking, which takes seconds and would only find a missing main.
	build := exec.CommandContext(t.Context(), "go", "list", "-export", file)
	if out, err := build.CombinedOutput(); err != nil {
		t.Errorf("the code does not compile: %v\n%s", err, out)
	}
}

func goBlocks(text string) []string { return blocksOf(text, "go") }

// blocksOf returns the blocks of code that a page has in one language.
func blocksOf(text, language string) (sources []string) {
	for _, m := range codeBlock.FindAllStringSubmatch(text, -1) {
		if m[1] == language {
			sources = append(sources, m[2])
		}
	}
	return sources
}
