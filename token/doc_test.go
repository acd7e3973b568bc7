package token_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestThePackageCommentNamesEveryFile(t *testing.T) {
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}

	named := []string{"doc.go"}
	for _, row := range regexp.MustCompile(`(?m)^//\t[a-z]+(\*|\.go)  .*`).FindAllString(string(doc), -1) {
		for _, pattern := range regexp.MustCompile(`\w+(\*|\.go)`).FindAllString(row, -1) {
			files, _ := filepath.Glob(pattern)
			if len(files) == 0 {
				t.Errorf("doc.go names %s, which matches no file", pattern)
			}
			named = append(named, files...)
		}
	}

	files, _ := filepath.Glob("*.go")
	for _, name := range files {
		if !strings.HasSuffix(name, "_test.go") && !slices.Contains(named, name) {
			t.Errorf("doc.go does not name %s", name)
		}
	}
}
