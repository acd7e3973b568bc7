// Package footprint_test limits the modules that Rescind adds to a program. It is in this module because the programs
// need a database driver.
package footprint_test

import (
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"rescind/guard/followguard"
	"rescind/guard/sqlguard"
)

func TestSQLGuardAddsFewModules(t *testing.T) {
	runtime.KeepAlive(sqlguard.Open) // Otherwise 'go test' would reuse this test's result after the package has grown.

	expectFewModules(t, "./testdata/guarded", 10)
}

func TestFollowGuardAddsFewModules(t *testing.T) {
	runtime.KeepAlive(followguard.Open)

	const pkg = "rescind/guard/followguard"
	expectFewModules(t, pkg, 10)
	imports, err := exec.Command("go", "list", "-deps", pkg).Output()
	if err != nil || strings.Contains(string(imports), "rescind/internal/storage/sql") {
		t.Errorf("%s imports the SQL store, or its imports are unknown: %v", pkg, err)
	}
}

// expectFewModules fails if pkg needs a large library, or adds more than limit modules to an API that has pgx and
// golang-jwt. Rescind itself counts as one.
func expectFewModules(t *testing.T, pkg string, limit int) {
	t.Helper()
	plain := modulesOf(t, "./testdata/plain")

	var added []string
	for _, module := range modulesOf(t, pkg) {
		if !slices.Contains(plain, module) {
			added = append(added, module)
		}
		for _, large := range []string{"pebble", "memberlist", "nats", "prometheus", "yaml"} {
			if strings.Contains(module, large) {
				t.Errorf("%s needs %s", pkg, module)
			}
		}
	}

	if len(added) > limit {
		t.Errorf("%s adds %d modules, and the limit is %d: %v", pkg, len(added), limit, added)
	}
}

// modulesOf returns the modules that a build of pkg compiles.
func modulesOf(t *testing.T, pkg string) []string {
	t.Helper()
	list := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", pkg)
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatalf("list the imports of %s: %v", pkg, err)
	}

	modules := strings.Fields(string(out))
	slices.Sort(modules)
	return slices.Compact(modules)
}
