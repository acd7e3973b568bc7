package footprint_test

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestDemoStaysSmall(t *testing.T) {
	packages := packagesOf(t, "rescind/cmd/demo")

	// The standard library does not count. Both programs compile most of it, and it has over a quarter of the server's
	// lines.
	t.Run("a third of the server's lines", func(t *testing.T) {
		demo := linesOutsideStd(t, packages...)
		node := linesOutsideStd(t, packagesOf(t, "rescind/cmd/node")...)
		if 3*demo > node {
			t.Errorf("the demo compiles %d lines, which is more than a third of the %d of cmd/node", demo, node)
		}
	})

	// Every program that imports net gets the two exceptions. Only a flag or a variable of the go command avoids them.
	t.Run("no C but that of package net", func(t *testing.T) {
		for _, p := range packages {
			isException := p.ImportPath == "net" || p.ImportPath == "runtime/cgo"
			if len(p.CgoFiles) > 0 && !isException {
				t.Errorf("the demo needs %s, which compiles C", p.ImportPath)
			}
		}
	})

	t.Run("a short sample of public packages", func(t *testing.T) {
		demo := packages[len(packages)-1]
		if lines := linesOutsideStd(t, demo); lines > 150 {
			t.Errorf("the demo has %d lines, and the limit is 150", lines)
		}
		for _, imported := range demo.Imports {
			if strings.Contains(imported, "/internal") {
				t.Errorf("the demo imports %s, which a copy of it could not", imported)
			}
		}
	})
}

type listedPackage struct {
	ImportPath, Dir                   string
	Standard                          bool
	Imports                           []string
	GoFiles, CgoFiles, CFiles, SFiles []string
}

// packagesOf returns all that a first build of pkg compiles, with the standard library. The last package is pkg. The
// platform is fixed, so that every machine gets the same result, and cgo is on, as it is by default.
func packagesOf(t *testing.T, pkg string) (packages []listedPackage) {
	t.Helper()
	const fields = "ImportPath,Dir,Standard,Imports,GoFiles,CgoFiles,CFiles,SFiles"
	list := exec.Command("go", "list", "-deps", "-json="+fields, pkg)
	list.Env = append(list.Environ(), "CGO_ENABLED=1", "GOOS=linux", "GOARCH=amd64")
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatalf("list the imports of %s: %v", pkg, err)
	}

	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
	return packages
}

// linesOutsideStd counts the lines of Go, C and assembly in those packages that are not in the standard library.
func linesOutsideStd(t *testing.T, packages ...listedPackage) (lines int) {
	t.Helper()
	for _, p := range packages {
		if p.Standard {
			continue
		}
		for _, name := range slices.Concat(p.GoFiles, p.CgoFiles, p.CFiles, p.SFiles) {
			source, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			lines += bytes.Count(source, []byte("\n"))
		}
	}
	return lines
}
