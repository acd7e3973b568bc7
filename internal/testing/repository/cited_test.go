package repository_test

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// testsOfModule returns the names of all tests of all packages.
func testsOfModule(t *testing.T) map[string]bool {
	t.Helper()
	module := os.DirFS(".")
	tests := make(map[string]bool)
	err := fs.WalkDir(module, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(module, path)
		for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)\(`).FindAllSubmatch(source, -1) {
			tests[string(m[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tests
}

// TestCitedTestsExist checks the tests that the manual offers as evidence for its promises and defences. A citation of
// a deleted test would claim evidence that does not exist.
func TestCitedTestsExist(t *testing.T) {
	t.Chdir(root)
	exist := testsOfModule(t)
	for _, file := range []string{"testdata/attacks.yaml", "testdata/promises.yaml"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		cited := regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(string(text), -1)
		if len(cited) == 0 {
			t.Errorf("%s cites no test", file)
		}
		for _, name := range cited {
			if !exist[name] {
				t.Errorf("%s cites %s, which does not exist", file, name)
			}
		}
	}
}
