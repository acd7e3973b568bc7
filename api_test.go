package rescind_test

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/build"
	"go/doc"
	"go/parser"
	"go/printer"
	"go/token"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

var updateAPI = flag.Bool("update-api", false, "write docs/reference/api.txt anew")

// embeddersImport are the packages whose API is held. The others are parts of a node.
var embeddersImport = []string{
	".", "cluster", "follow/follower", "gossip/transport/embedded", "httpapi", "httpapi/extauthz", "httpapi/metrics",
	"rescindtest", "token", "token/issuer", "token/jwe", "token/jwks", "token/signing", "token/statuslist",
	"token/tokengrpc", "token/tokenmetrics", "follow/followermetrics", "guard", "guard/auto",
}

// TestAPI makes each change of what embedders use show in a diff, and wants a comment on every
// package, function and type.
func TestAPI(t *testing.T) {
	const golden = "docs/reference/api.txt"
	var api bytes.Buffer
	for _, dir := range embeddersImport {
		writeAPI(t, &api, dir)
	}
	got := regexp.MustCompile(`\n\s*\n`).ReplaceAll(api.Bytes(), []byte("\n"))
	if *updateAPI {
		os.WriteFile(golden, got, 0o644)
	}
	if want, _ := os.ReadFile(golden); !bytes.Equal(got, want) {
		t.Errorf("the API differs from %s; run go test . -run TestAPI -update-api, and read the diff", golden)
	}
}

func writeAPI(t *testing.T, w io.Writer, dir string) {
	found, err := build.ImportDir(dir, 0)
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range found.GoFiles {
		file, bad := parser.ParseFile(positions, filepath.Join(dir, name), nil, parser.ParseComments)
		files, err = append(files, file), cmp.Or(err, bad)
	}
	p, bad := doc.NewFromFiles(positions, files, path.Join("rescind", dir))
	if err = cmp.Or(err, bad); err != nil || p.Doc == "" {
		t.Fatalf("%s can't be read, or has no comment: %v", dir, err)
	}
	fmt.Fprintf(w, "=== %s\n", p.ImportPath)
	write := func(decl ast.Node) {
		var text bytes.Buffer
		(&printer.Config{Mode: printer.RawFormat}).Fprint(&text, positions, decl)
		fmt.Fprintf(w, "%s\n", comments.ReplaceAll(text.Bytes(), nil))
	}
	for _, kind := range slices.Insert(p.Types, 0, &doc.Type{Consts: p.Consts, Vars: p.Vars, Funcs: p.Funcs}) {
		if kind.Decl != nil {
			if write(kind.Decl); kind.Doc == "" {
				t.Errorf("%s.%s has no comment", p.Name, kind.Name)
			}
		}
		for _, v := range slices.Concat(kind.Consts, kind.Vars) {
			write(v.Decl)
		}
		for _, f := range slices.Concat(kind.Funcs, kind.Methods) {
			if write(f.Decl); f.Doc == "" && f.Name != "Error" && f.Name != "String" {
				t.Errorf("%s.%s has no comment", p.Name, f.Name)
			}
		}
	}
}

var comments = regexp.MustCompile(`[ \t]+//.*`)
