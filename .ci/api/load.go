package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// notImportable matches the packages whose API may change.
var notImportable = regexp.MustCompile(`^rescind/(bench|cmd)(/|$)|/internal(/|$)`)

// These prefixes start the names in a merged package. The first letter decides whether a name is exported.
const (
	public = "Public·"
	hidden = "hidden·"
)

// module is the API of one tree.
type module struct {
	importable []string       // the paths of the packages that programs can import
	merged     *types.Package // the names of all packages; see merge
}

// listing is what go list says about a package.
type listing struct {
	ImportPath, Name, Dir, Export string
	GoFiles, Imports, Deps        []string
}

// loader type-checks the module's packages from source, without function bodies, which is much quicker than compiling
// them. It reads other packages from Go's build cache.
type loader struct {
	positions *token.FileSet
	own       map[string]listing
	checked   map[string]*types.Package
	others    types.Importer
}

func load(dir string) (*module, error) {
	own, err := list(dir, "./...")
	if err != nil {
		return nil, err
	}
	m := new(module)
	var imports []string
	for _, path := range slices.Sorted(maps.Keys(own)) {
		p := own[path]
		if p.Name == "main" || len(p.GoFiles) == 0 || notImportable.MatchString(path) {
			continue
		}
		m.importable = append(m.importable, path)
		for _, dep := range append(p.Deps, path) {
			imports = append(imports, own[dep].Imports...)
		}
	}
	slices.Sort(imports)
	imports = slices.DeleteFunc(slices.Compact(imports), func(path string) bool { return own[path].Dir != "" })
	others, err := list(dir, append([]string{"-export"}, imports...)...)
	if err != nil {
		return nil, err
	}

	l := &loader{positions: token.NewFileSet(), own: own, checked: make(map[string]*types.Package)}
	l.others = importer.ForCompiler(l.positions, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(others[path].Export)
	})
	for _, path := range m.importable {
		if _, err := l.Import(path); err != nil {
			return nil, err
		}
	}
	m.merged = merge(l.checked)
	return m, nil
}

// list runs go list in dir, and returns the packages by their paths.
func list(dir string, args ...string) (map[string]listing, error) {
	const fields = "-json=ImportPath,Name,Dir,Export,GoFiles,Imports,Deps"
	cmd := exec.Command("go", append([]string{"list", fields}, args...)...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out, err := cmd.Output()
	packages := make(map[string]listing)
	for dec := json.NewDecoder(bytes.NewReader(out)); err == nil && dec.More(); {
		var p listing
		err = dec.Decode(&p)
		packages[p.ImportPath] = p
	}
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	return packages, nil
}

// Import implements types.Importer.
func (l *loader) Import(path string) (*types.Package, error) {
	p, own := l.own[path]
	if !own {
		return l.others.Import(path)
	}
	if checked := l.checked[path]; checked != nil {
		return checked, nil
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(l.positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	checked, err := (&types.Config{Importer: l, IgnoreFuncBodies: true}).Check(path, l.positions, files, nil)
	l.checked[path] = checked
	return checked, err
}

// merge moves the names of all packages into one package, and prefixes each name with its package's path.
//
// apidiff follows a type only within one package. Without merging, it would report each type that has moved to another
// package behind an alias, and would then not compare the fields and methods of that type. It would also overlook
// changes of an internal type that an importable package exposes.
func merge(packages map[string]*types.Package) *types.Package {
	merged := types.NewPackage("rescind", "rescind")
	for path, p := range packages {
		for _, name := range p.Scope().Names() {
			object, prefix := p.Scope().Lookup(name), public
			if !object.Exported() || notImportable.MatchString(path) {
				prefix = hidden
			}
			if generic := forwardedGeneric(object.Type()); generic != nil {
				set(object, "typ", generic)
			}
			set(object, "name", prefix+strings.TrimPrefix(path, "rescind/")+"."+name)
			set(object, "pkg", merged)
			merged.Scope().Insert(object)
		}
	}
	return merged
}

// forwardedGeneric returns G if t is declared as "type A[T any] = G[T]", with the parameters and constraints of G, and
// otherwise nil. Programs cannot tell such an alias from G, but apidiff would compare the instance G[T] with a generic
// type, and report a change.
func forwardedGeneric(t types.Type) *types.Named {
	alias, isAlias := t.(*types.Alias)
	instance, isNamed := types.Unalias(t).(*types.Named)
	if !isAlias || !isNamed {
		return nil
	}
	parameters := alias.TypeParams()
	if parameters.Len() == 0 || parameters.Len() != instance.TypeArgs().Len() {
		return nil
	}
	for i := range parameters.Len() {
		isForwarded := instance.TypeArgs().At(i) == parameters.At(i)
		hasSameConstraint := types.Identical(instance.TypeParams().At(i).Constraint(), parameters.At(i).Constraint())
		if !isForwarded || !hasSameConstraint {
			return nil
		}
	}
	return instance.Origin()
}

// set changes an unexported field, since go/types cannot rename an object. It panics if the field does not exist.
func set(object types.Object, field string, value any) {
	f := reflect.ValueOf(object).Elem().FieldByName(field)
	reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(value))
}
