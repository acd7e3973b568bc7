package rescind_test

import (
	"bytes"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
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

// attackMap is the content of testdata/attacks.yaml.
type attackMap struct {
	Attackers []struct {
		Attacker string
		Tests    []string
	}
	Attacks []struct {
		Attack, Outcome string
		Tests           []string
	}
}

// readYAML decodes a file, and fails the test if the file has a key that T lacks.
func readYAML[T any](t *testing.T, file string) (content T) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&content); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return content
}

// checkTests reports an entry of a map that names no test, or a test that does not exist.
func checkTests(t *testing.T, exist map[string]bool, entry string, names []string) {
	t.Helper()
	if len(names) == 0 {
		t.Errorf("%q names no test", entry)
	}
	for _, name := range names {
		if !exist[name] {
			t.Errorf("%q names %s, which does not exist", entry, name)
		}
	}
}

// TestEveryAttackHasItsTest checks that each attack in testdata/attacks.yaml has an outcome and existing tests.
func TestEveryAttackHasItsTest(t *testing.T) {
	exist := testsOfModule(t)
	attacks := readYAML[attackMap](t, "testdata/attacks.yaml").Attacks
	if len(attacks) < 40 {
		t.Errorf("only %d attacks are listed", len(attacks))
	}
	for _, a := range attacks {
		if a.Outcome == "" {
			t.Errorf("%q has no outcome", a.Attack)
		}
		checkTests(t, exist, a.Attack, a.Tests)
	}
}
