package repository_test

import (
	"errors"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// isClosed reports whether importPath is a package of the library that is not for applications: a component of a node,
// or an internal package.
func isClosed(importPath string) bool {
	forApplications := slices.Concat(mostProgramsImport, embeddersImport, []string{behindCluster})
	return within(importPath, "rescind") && !slices.Contains(forApplications, importPath)
}

// closedNames returns the names that a program can reach in the closed packages of the module in dir. They have the
// forms "gossip", "gossip.Config" and "gossip.Config.Name". An internal package, and an unexported type, contribute
// only what an importable package exposes.
func closedNames(t *testing.T, dir string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	for _, target := range [][]string{{"linux"}, {"darwin", "rescind_nodisk", "purego"}, {"windows"}} {
		l := &sourceLoader{t: t, dir: dir, positions: token.NewFileSet(), checked: map[string]*types.Package{}}
		l.build = build.Default
		l.build.GOOS, l.build.GOARCH, l.build.BuildTags = target[0], "amd64", target[1:]
		l.addClosedNames(names)
	}
	return names
}

// addClosedNames is closedNames for one operating system and set of build tags.
func (l *sourceLoader) addClosedNames(names map[string]bool) {
	w := &nameWalker{names: names, visited: map[*types.TypeName]bool{}}
	for _, importPath := range l.importable() {
		p, _ := l.Import(importPath)
		if isClosed(importPath) {
			w.names[shortPath(p)] = true
		}
		for _, name := range p.Scope().Names() {
			if object := p.Scope().Lookup(name); object.Exported() {
				w.walk(object.Type(), w.declare(object))
			}
		}
	}
}

func shortPath(p *types.Package) string { return strings.TrimPrefix(p.Path(), "rescind/") }

// sourceLoader type-checks the declarations of a module from source. It needs no other module and compiles none of the
// module's packages, because it leaves the types of other modules undefined.
type sourceLoader struct {
	t         *testing.T
	dir       string
	build     build.Context
	positions *token.FileSet
	checked   map[string]*types.Package
}

// withGenericTypes lists the standard packages that the loader imports. An undefined generic type would hide its type
// arguments, such as the T in iter.Seq[T].
var withGenericTypes = []string{"iter", "sync/atomic", "unique", "weak"}

var standardLibrary = importer.ForCompiler(token.NewFileSet(), "gc", func(importPath string) (io.ReadCloser, error) {
	file, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", importPath).Output()
	if err != nil {
		return nil, err
	}
	return os.Open(strings.TrimSpace(string(file)))
})

// importable returns the paths of the packages that programs can import.
func (l *sourceLoader) importable() (paths []string) {
	tree := os.DirFS(l.dir)
	err := fs.WalkDir(tree, ".", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		importPath := path.Join("rescind", dir)
		_, noModule := fs.Stat(tree, dir+"/go.mod")
		isIgnored := entry.Name() == "testdata" || strings.ContainsAny(entry.Name()[:1], "._")
		if dir != "." && (isIgnored || noModule == nil || notPromised.MatchString(importPath)) {
			return fs.SkipDir
		}
		if found, _ := l.build.ImportDir(filepath.Join(l.dir, dir), 0); len(found.GoFiles) > 0 && !found.IsCommand() {
			paths = append(paths, importPath)
		}
		return nil
	})
	if err != nil {
		l.t.Fatal(err)
	}
	return paths
}

// Import implements types.Importer.
func (l *sourceLoader) Import(importPath string) (*types.Package, error) {
	if slices.Contains(withGenericTypes, importPath) {
		p, err := standardLibrary.Import(importPath)
		if err != nil {
			l.t.Errorf("import %s: %v", importPath, err)
		}
		return p, err
	}
	if !within(importPath, "rescind") {
		return nil, errors.New("the package belongs to another module")
	}
	if l.checked[importPath] == nil {
		config := types.Config{Importer: l, IgnoreFuncBodies: true, Error: func(error) {}}
		files := parseDir(l.t, l.build, l.positions, filepath.Join(l.dir, strings.TrimPrefix(importPath, "rescind")))
		l.checked[importPath], _ = config.Check(importPath, l.positions, files, nil)
	}
	return l.checked[importPath], nil
}

// parseDir parses the package in dir, without its tests.
func parseDir(t *testing.T, target build.Context, positions *token.FileSet, dir string) (files []*ast.File) {
	t.Helper()
	found, err := target.ImportDir(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range found.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(dir, name), nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// nameWalker collects the closed names that are reachable from some declarations.
type nameWalker struct {
	names   map[string]bool
	visited map[*types.TypeName]bool
}

// declare records object if its package is closed, and returns its qualified name.
func (w *nameWalker) declare(object types.Object) string {
	name := shortPath(object.Pkg()) + "." + object.Name()
	if isClosed(object.Pkg().Path()) {
		w.names[name] = true
	}
	return name
}

// walk visits every type that a program can reach from a value of type t. The members of an anonymous struct or
// interface count as members of owner, the declaration in which that type appears.
func (w *nameWalker) walk(t types.Type, owner string) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		for argument := range t.TypeArgs().Types() {
			w.walk(argument, owner)
		}
		object := t.Obj()
		if w.visited[object] || object.Pkg() == nil || !within(object.Pkg().Path(), "rescind") {
			return
		}
		w.visited[object] = true
		name := w.declare(object)
		w.constraints(t.Origin().TypeParams(), name)
		w.members(t.Origin(), name)
		switch underlying := t.Origin().Underlying().(type) {
		case *types.Struct, *types.Interface:
		default:
			w.walk(underlying, name)
		}
	case *types.Struct, *types.Interface:
		w.members(t, owner)
	case *types.Signature:
		w.constraints(t.TypeParams(), owner)
		w.walk(t.Params(), owner)
		w.walk(t.Results(), owner)
	case *types.Tuple:
		for v := range t.Variables() {
			w.walk(v.Type(), owner)
		}
	case *types.Map:
		w.walk(t.Key(), owner)
		w.walk(t.Elem(), owner)
	case interface{ Elem() types.Type }: // This case covers pointers, slices, arrays and channels.
		w.walk(t.Elem(), owner)
	}
}

func (w *nameWalker) constraints(parameters *types.TypeParamList, owner string) {
	for parameter := range parameters.TypeParams() {
		w.walk(parameter.Constraint(), owner)
	}
}

// members visits the exported fields and methods of t, including the promoted ones. It records those that a closed
// package declares. A member that t inherits from a package for applications is no addition to the internals.
func (w *nameWalker) members(t types.Type, owner string) {
	all := fieldsOf(t, map[*types.Struct]bool{})
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	for method := range types.NewMethodSet(t).Methods() {
		all = append(all, method.Obj())
	}
	for _, member := range all {
		// The members of another module's type are unknown here, so the field that embeds it stands for them.
		field, _ := member.(*types.Var)
		embedsForeign := field != nil && field.Embedded() && types.Unalias(field.Type()) == types.Typ[types.Invalid]
		if !member.Exported() && !embedsForeign || member.Pkg() == nil || !within(member.Pkg().Path(), "rescind") {
			continue
		}
		name := owner + "." + member.Name()
		if isClosed(member.Pkg().Path()) {
			w.names[name] = true
		}
		w.walk(member.Type(), name)
	}
}

// fieldsOf returns the fields of t and of the structs that t embeds.
func fieldsOf(t types.Type, seen map[*types.Struct]bool) (fields []types.Object) {
	if pointer, ok := types.Unalias(t).(*types.Pointer); ok {
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok || seen[s] {
		return nil
	}
	seen[s] = true
	for field := range s.Fields() {
		if fields = append(fields, field); field.Embedded() {
			fields = append(fields, fieldsOf(field.Type(), seen)...)
		}
	}
	return fields
}
