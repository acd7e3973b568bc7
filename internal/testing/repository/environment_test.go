package repository_test

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rescind/internal/testing/cleanenv"
)

const cleanenvPath = "rescind/internal/testing/cleanenv"

// usesOfEnvironment is code that reads variables, passes them to a program, or may ask them for a proxy.
var usesOfEnvironment = []string{
	"os.Getenv", "os.LookupEnv", "os.Environ", "exec.Command", "jackc/pgx", "grpc.NewClient",
	"http.DefaultClient", "http.DefaultTransport", "http.Get(", "http.Post", "http.Client{",
}

var readsVariable = regexp.MustCompile(`os\.(?:Getenv|LookupEnv)\("(\w+)"\)`)

// listedPackage is a package, one of its variants with tests, or a test binary.
type listedPackage struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	Deps       []string
}

// ownPackages lists our packages in the workspace of a module. It downloads none of their dependencies.
func ownPackages(t *testing.T, module string) (packages []listedPackage) {
	list := exec.CommandContext(t.Context(), "go", "list", "-C", module, "-e", "-test", "-deps",
		"-json=ImportPath,Dir,GoFiles,Deps", "work")
	list.Env = append(list.Environ(), "GOOS=linux", "GOPROXY=off")
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list in %s: %v", module, err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		if isOurs(p.ImportPath) {
			p.Deps = slices.DeleteFunc(p.Deps, func(dep string) bool { return !isOurs(dep) })
			packages = append(packages, p)
		}
	}
	return packages
}

func isOurs(importPath string) bool { return strings.HasPrefix(importPath, "rescind") }

// withDepsOf adds to each of packages what it imports through the library. The go command cannot find the library from
// another module until that module's dependencies have been downloaded.
func withDepsOf(library, packages []listedPackage) []listedPackage {
	depsOf := map[string][]string{}
	for _, p := range library {
		depsOf[p.ImportPath] = p.Deps
	}

	for i, p := range packages {
		all := slices.Clone(p.Deps)
		for _, dep := range p.Deps {
			all = append(all, depsOf[dep]...)
		}
		slices.Sort(all)
		packages[i].Deps = slices.Compact(all)
	}
	return packages
}

func (p listedPackage) isTestBinary() bool { return strings.HasSuffix(p.ImportPath, ".test") }

func TestNoVariableOfTheShellChangesATest(t *testing.T) {
	t.Chdir(root)
	library := ownPackages(t, ".")
	packages := slices.Concat(library, withDepsOf(library, ownPackages(t, "e2e")),
		withDepsOf(library, ownPackages(t, "examples")))

	isUser := map[string]bool{}
	isFileOfUser := map[string]bool{}
	for _, p := range packages {
		if p.isTestBinary() {
			continue
		}
		for _, name := range p.GoFiles {
			file := filepath.Join(p.Dir, name)
			if _, isKnown := isFileOfUser[file]; !isKnown {
				isFileOfUser[file] = checkVariables(t, file)
			}
			isUser[p.ImportPath] = isUser[p.ImportPath] || isFileOfUser[file]
		}
	}

	reported := map[string]bool{}
	for _, p := range packages {
		user := slices.IndexFunc(p.Deps, func(dep string) bool { return isUser[dep] })
		isClean := slices.ContainsFunc(p.Deps, func(dep string) bool { return strings.HasPrefix(dep, cleanenvPath) })
		if p.isTestBinary() && user >= 0 && !isClean && !reported[p.Dir] {
			reported[p.Dir] = true
			t.Errorf("%s uses the environment in %s; add to one of its tests: import _ %q",
				p.ImportPath, p.Deps[user], cleanenvPath)
		}
	}
}

// checkVariables fails the test if a program reads a variable that tests inherit. It reports whether the file uses the
// environment at all.
func checkVariables(t *testing.T, file string) bool {
	code, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	isOfTests := strings.HasSuffix(file, "_test.go") || strings.Contains(filepath.ToSlash(file), "/internal/testing/")
	for _, match := range readsVariable.FindAllSubmatch(code, -1) {
		if name := string(match[1]); !isOfTests && name != "PATH" && !cleanenv.IsCleared(name) {
			t.Errorf("%s reads %s; add that name to package cleanenv", file, name)
		}
	}
	return slices.ContainsFunc(usesOfEnvironment, func(use string) bool { return bytes.Contains(code, []byte(use)) })
}
