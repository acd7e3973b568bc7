package repository_test

import (
	"os"
	"os/exec"
	"path"
	"strings"
	"testing"
)

// A package has its own row in the page's tables, or a row of a directory above it names the package.
func TestDesignPagePlacesEveryPackage(t *testing.T) {
	t.Chdir(root)
	const file = "docs/internals/design.md"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	const withCode = "{{if .GoFiles}}{{.ImportPath}}{{end}}"
	out, err := exec.Command("go", "list", "-find", "-f", withCode, "work").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}

	for importPath := range strings.FieldsSeq(string(out)) {
		if dir := strings.TrimPrefix(importPath, "rescind/"); !within(dir, "bench") && !isPlaced(string(page), dir) {
			t.Errorf("%s does not say where %s belongs", file, dir)
		}
	}
}

func isPlaced(page, dir string) bool {
	for above := path.Dir(dir); above != "."; above = path.Dir(above) {
		_, rest, _ := strings.Cut(page, "\n| `"+above+"` |")
		row, _, _ := strings.Cut(rest, "\n")
		if strings.Contains(row, "`"+path.Base(dir)+"`") {
			return true
		}
	}
	return strings.Contains(page, "`"+dir+"`")
}
