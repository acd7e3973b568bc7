package leaks_test

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/leaks"
	"rescind/token/jwe"
)

// printAll prints v in every way that a program would.
func printAll(out io.Writer, v any) {
	fmt.Fprintf(out, "%v\n%+[1]v\n%#[1]v\n", v)
	slog.New(slog.NewTextHandler(out, nil)).Info("", "value", v)
	slog.New(slog.NewJSONHandler(out, nil)).Info("", "value", v)
	text, err := json.Marshal(v)
	fmt.Fprintln(out, string(text), err)
}

// formsOf returns a value by pointer and as a copy, and both also inside another value. It also accepts a non-pointer.
func formsOf(pointer any) []any {
	type holder struct{ Field any }
	value := reflect.Indirect(reflect.ValueOf(pointer)).Interface()
	return []any{pointer, value, []any{pointer}, holder{Field: value}}
}

func TestPrintingShowsNoSecret(t *testing.T) {
	b := &bed{t: t, secrets: map[string][]byte{}}
	pointers := b.values()

	for _, pointer := range pointers {
		var output strings.Builder
		for _, value := range formsOf(pointer) {
			printAll(&output, value)
		}
		for purpose, secret := range b.secrets {
			if form := leaks.Find(output.String(), secret); form != "" {
				t.Errorf("printing %T shows %s %s", pointer, purpose, form)
			}
		}
	}
	wantEveryTypeJudged(t, pointers)
}

const (
	root         = "../../.."
	harmlessFile = "testdata/harmless.txt"
)

// wantEveryTypeJudged fails for an exported struct with private fields that is neither printed nor listed as harmless.
func wantEveryTypeJudged(t *testing.T, printed []any) {
	comments := regexp.MustCompile(`#.*`)
	harmless := strings.Fields(comments.ReplaceAllString(fixtures.ReadText(t, harmlessFile), ""))
	judged := slices.Clone(harmless)
	for _, pointer := range printed {
		kind := reflect.Indirect(reflect.ValueOf(pointer)).Type()
		judged = append(judged, kind.PkgPath()+"."+kind.Name())
	}

	all := typesWithPrivateFields(t)
	for _, name := range all {
		if !slices.Contains(judged, name) {
			t.Errorf("%s has private fields; add it to bed.values, or to %s if it can hold no secret", name, harmlessFile)
		}
	}
	for _, name := range harmless {
		if !slices.Contains(all, name) {
			t.Errorf("%s is no exported struct with private fields; remove it from %s", name, harmlessFile)
		}
	}
}

// typesWithPrivateFields returns the structs of the API listing that have an unexported field.
func typesWithPrivateFields(t *testing.T) (names []string) {
	listing := fixtures.ReadText(t, root+"/docs/reference/api.txt")
	for _, section := range strings.Split(listing, "\n=== ")[1:] {
		importPath, declarations, _ := strings.Cut(section, "\n")
		for _, file := range sourcesOf(t, importPath) {
			for node := range ast.Preorder(file) {
				spec, isType := node.(*ast.TypeSpec)
				if isType && hasPrivateField(spec) && strings.Contains(declarations, "type "+spec.Name.Name+" struct") {
					names = append(names, importPath+"."+spec.Name.Name)
				}
			}
		}
	}
	return names
}

func sourcesOf(t *testing.T, importPath string) (files []*ast.File) {
	dir := root + strings.TrimPrefix(importPath, "rescind")
	for _, entry := range must(os.ReadDir(dir))(t) {
		if name := entry.Name(); strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			files = append(files, must(parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, 0))(t))
		}
	}
	return files
}

func hasPrivateField(spec *ast.TypeSpec) bool {
	fields, isStruct := spec.Type.(*ast.StructType)
	if !isStruct {
		return false
	}
	return slices.ContainsFunc(fields.Fields.List, func(field *ast.Field) bool {
		names := field.Names
		if embedded, isLocal := field.Type.(*ast.Ident); isLocal && names == nil {
			names = []*ast.Ident{embedded}
		}
		return slices.ContainsFunc(names, func(name *ast.Ident) bool { return !name.IsExported() })
	})
}

func TestAGuardAndItsNodePrintTheirTypes(t *testing.T) {
	for want, value := range map[string]any{
		"guard.Guard": new(guard.Guard), "cluster.Node": new(cluster.Node), "follower.Node": new(follower.Node),
	} {
		if got := fmt.Sprintf("%v %[1]s %#[1]v", value); got != want+" "+want+" "+want {
			t.Errorf("%s is printed as %s", want, got)
		}
	}
}

// application embeds a guard, and has its own way of being printed.
type application struct{ *guard.Guard }

func (application) String() string { return "the shop" }

func TestAnEmbedderKeepsItsString(t *testing.T) {
	if got := fmt.Sprint(application{Guard: new(guard.Guard)}); got != "the shop" {
		t.Errorf("the application is printed as %s", got)
	}
}

func TestJSONOfAJWEKeyLosesOnlyTheKey(t *testing.T) {
	const text = `{"KeyID":"a","Algorithm":"dir","Encryption":"A256GCM","Key":"given","DecryptOnly":true}`
	var key jwe.Key
	if err := json.Unmarshal([]byte(text), &key); err != nil || key.Key != "given" {
		t.Fatalf("unmarshalling gives the key %v and the error %v", key.Key, err)
	}

	want := strings.Replace(text, `"given"`, "null", 1)
	if got := must(json.Marshal(key))(t); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
	want = strings.TrimSuffix(want, "}") + `,"Issuer":"app"}`
	if got := must(json.Marshal(jwe.IssuerKey{Key: key, Issuer: "app"}))(t); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
