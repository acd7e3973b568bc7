package repository_test

import (
	"flag"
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
	"rescind/internal/testing/releases"
)

const (
	// promisedNames has a line for each Go name that the manual of the last release shows: an import path, and then a
	// name such as Config or Config.Secret.
	promisedNames = "docs/reference/promised-names.txt"

	// releasedSignatures repeats those lines, each followed by a colon and the name's signature in the last release.
	releasedSignatures = "internal/testing/repository/testdata/released-signatures.txt"
)

var releasedDir = flag.String("released.dir", "", "the source of the last release, for TestWriteReleasedSignatures")

func TestPromisedNamesKeepTheirSignatures(t *testing.T) {
	t.Chdir(root)
	released := map[string]string{}
	for _, line := range releases.Names(t, releasedSignatures) {
		name, signature, _ := strings.Cut(line, ": ")
		released[name] = signature
	}

	const advice = "keep it, or give an upgrade step and delete its line in " + promisedNames
	for name, signature := range promisedSignatures(t, ".") {
		switch {
		case signature == "":
			t.Errorf("%s is gone; %s", name, advice)
		case released[name] == "":
			t.Errorf("%s has no recorded signature; run .ci/compat/lists", name)
		case signature != released[name]:
			t.Errorf("%s is %q, but the last release has %q; %s", name, signature, released[name], advice)
		}
	}
}

// TestWriteReleasedSignatures is the part of .ci/compat/lists that records the signatures of a release.
func TestWriteReleasedSignatures(t *testing.T) {
	if *releasedDir == "" {
		t.Skip("run .ci/compat/lists")
	}
	t.Chdir(root)

	var lines []string
	for name, signature := range promisedSignatures(t, *releasedDir) {
		if signature == "" {
			t.Fatalf("the release has no %s", name)
		}
		lines = append(lines, name+": "+signature)
	}
	releases.WriteNames(t, releasedSignatures, lines)
}

// promisedSignatures maps each line of promisedNames to its signature in the source at dir, or to "" if it is missing.
func promisedSignatures(t *testing.T, dir string) map[string]string {
	namesByPackage := map[string][]string{}
	for line := range strings.Lines(fixtures.ReadText(t, promisedNames)) {
		if path, name, _ := strings.Cut(strings.TrimSpace(line), " "); path != "#" {
			namesByPackage[path] = append(namesByPackage[path], name)
		}
	}

	signatures := map[string]string{}
	compiled := compile(t, dir, slices.Collect(maps.Keys(namesByPackage)))
	for path, names := range namesByPackage {
		pkg, err := compiled.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			signatures[path+" "+name] = signatureOf(lookUp(pkg, name))
		}
	}
	return signatures
}

// compile returns an importer for the given packages of the source at dir.
func compile(t *testing.T, dir string, paths []string) types.Importer {
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.ImportPath}} {{.Export}}")
	list.Args = append(list.Args, paths...)
	list.Dir = dir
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

// lookUp returns a name of pkg, or a field or method in the form Type.Member. It returns nil if there is none.
func lookUp(pkg *types.Package, name string) types.Object {
	name, member, hasMember := strings.Cut(name, ".")
	object := pkg.Scope().Lookup(name)
	if object == nil || !hasMember {
		return object
	}
	found, _, _ := types.LookupFieldOrMethod(object.Type(), true, nil, member)
	return found
}

// signatureOf describes what a program relies on when it uses object. It returns "" for nil.
func signatureOf(object types.Object) string {
	switch object := object.(type) {
	case *types.TypeName:
		return "type " + spell(object.Type().Underlying())
	case *types.Const:
		return "const " + spell(object.Type())
	case *types.Var:
		return "var " + spell(object.Type())
	case *types.Func:
		return spell(object.Type())
	}
	return ""
}

// spell writes a type without what may change freely: the names of parameters, and the packages of our own types, which
// may move behind an alias. The members of structs and interfaces have their own lines in promisedNames.
func spell(kind types.Type) string {
	switch kind := kind.(type) {
	case *types.Struct:
		return "struct"
	case *types.Interface:
		return "interface"
	case *types.Signature:
		parameters := spellEach(kind.Params())
		if kind.Variadic() {
			parameters += "..."
		}
		return "func(" + parameters + ") (" + spellEach(kind.Results()) + ")"
	}
	return types.TypeString(kind, func(pkg *types.Package) string {
		if within(pkg.Path(), "rescind") {
			return ""
		}
		return pkg.Path()
	})
}

func spellEach(tuple *types.Tuple) string {
	var spelt []string
	for variable := range tuple.Variables() {
		spelt = append(spelt, spell(variable.Type()))
	}
	return strings.Join(spelt, ", ")
}
