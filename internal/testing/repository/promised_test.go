package repository_test

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

// promisedNames has a line for each Go name that the manual of the last release shows: an import path, and then a name
// such as Config or Config.Secret.
const promisedNames = "docs/reference/promised-names.txt"

func TestPromisedNamesExist(t *testing.T) {
	t.Chdir(root)
	namesByPackage := map[string][]string{}
	for line := range strings.Lines(fixtures.ReadText(t, promisedNames)) {
		if path, name, _ := strings.Cut(strings.TrimSpace(line), " "); path != "#" {
			namesByPackage[path] = append(namesByPackage[path], name)
		}
	}

	compiled := compile(t, slices.Collect(maps.Keys(namesByPackage)))
	for path, names := range namesByPackage {
		pkg, err := compiled.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if !declares(pkg, name) {
				t.Errorf("%s has no %s; keep it, or give an upgrade step and delete its line in %s", path, name, promisedNames)
			}
		}
	}
}

// compile returns an importer for the given packages.
func compile(t *testing.T, paths []string) types.Importer {
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.ImportPath}} {{.Export}}")
	list.Args = append(list.Args, paths...)
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}

	exportFiles := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exportFiles[path] = file
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exportFiles[path])
	})
}

// declares reports whether a program can use a name of pkg, or a field or method in the form Type.Member.
func declares(pkg *types.Package, name string) bool {
	name, member, hasMember := strings.Cut(name, ".")
	object := pkg.Scope().Lookup(name)
	if object == nil || !hasMember {
		return object != nil
	}
	found, _, _ := types.LookupFieldOrMethod(object.Type(), true, nil, member)
	return found != nil
}
