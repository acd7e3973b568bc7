package repository_test

import (
	"os/exec"
	"strings"
	"testing"
)

// layers lists the folders from the top down. A package may import its own folder, and any folder in a later row. It
// belongs to the longest folder that it lies in. The folder "." is the root package alone.
var layers = [][]string{
	{"cmd", "bench"},
	{"guard", "rescindtest"},
	{"internal/wiring"},
	{"internal/server"},
	{"internal/logout", "cluster"},
	{"token", "gossip", "follow"},
	{"internal/tokens", "internal/storage", "internal/replica"},
	{"filter", "internal/network"},
	{"internal/protocol"},
	{"internal/base"},
	{"."},
}

// layerOf returns the folder and the row of the package in dir. The folder is empty if no row has the package.
func layerOf(dir string) (folder string, row int) {
	for i, folders := range layers {
		for _, candidate := range folders {
			if within(dir, candidate) && len(candidate) > len(folder) {
				folder, row = candidate, i
			}
		}
	}
	return folder, row
}

// mayImport reports whether the layers let the package in dir import the one in imported.
func mayImport(dir, imported string) bool {
	if within(dir, "internal/testing") || within(dir, "bench") && within(imported, "internal/testing") {
		return true
	}
	from, fromRow := layerOf(dir)
	to, toRow := layerOf(imported)
	return from != "" && to != "" && (from == to || fromRow < toRow)
}

// dirOf returns the directory of one of our packages.
func dirOf(importPath string) string {
	if importPath == "rescind" {
		return "."
	}
	return strings.TrimPrefix(importPath, "rescind/")
}

func TestImportsPointOneWay(t *testing.T) {
	t.Chdir(root)
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "work").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		for _, imported := range fields[1:] {
			if within(imported, "rescind") && !mayImport(dirOf(fields[0]), dirOf(imported)) {
				t.Errorf("%s imports %s, which is not in a lower layer", fields[0], imported)
			}
		}
	}
}

func TestWrongImportsAreNoticed(t *testing.T) {
	for dir, imported := range map[string]string{
		"cluster":                "guard",
		"token":                  "gossip",
		".":                      "internal/base/defaults",
		"guard":                  "internal/testing/fixtures",
		"internal/new":           "internal/base/defaults",
		"internal/base/defaults": "internal/new",
	} {
		if mayImport(dir, imported) {
			t.Errorf("%s may import %s", dir, imported)
		}
	}
}
