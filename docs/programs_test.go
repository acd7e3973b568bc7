package docs_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestProgramsCompile builds the Go code that new users copy first. Each block must be a complete source file.
func TestProgramsCompile(t *testing.T) {
	for _, page := range []string{"README.md", "docs/migrate.md", "docs/tutorials/go.md"} {
		t.Run(page, func(t *testing.T) {
			sources := goBlocks(read(t, page))
			if len(sources) == 0 {
				t.Fatal("the page has no Go code")
			}
			for _, source := range sources {
				file := filepath.Join(t.TempDir(), "program.go")
				if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
					t.Fatal(err)
				}
				// The go command resolves the file's imports in the module of its working directory.
				build := exec.CommandContext(t.Context(), "go", "build", "-o", os.DevNull, file)
				if out, err := build.CombinedOutput(); err != nil {
					t.Errorf("the code does not compile: %v\n%s", err, out)
				}
			}
		})
	}
}

func goBlocks(text string) (sources []string) {
	for _, m := range codeBlock.FindAllStringSubmatch(text, -1) {
		if m[1] == "go" {
			sources = append(sources, m[2])
		}
	}
	return sources
}
