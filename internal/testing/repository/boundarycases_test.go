package repository_test

import (
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// releasedSample is a small module, by directory. Package guard is for applications, and package gossip is a component.
var releasedSample = map[string]string{
	"guard": `import ("iter"; "rescind/internal/x")
		type Alias = x.ByAlias
		type Config struct{ Field map[string][]*x.ByField; private x.Hidden; embedded }
		type embedded = x.ByEmbedding
		func New(func(x.ByParameter)) iter.Seq[x.ByResult] { return nil }`,
	"gossip": `import ("example.com/other"; "rescind/token")
		type Core struct{ base; token.Claims; Options struct{ A int /*options*/ }; Other other.Type /*core*/ }
		type base struct{ A int /*base*/ }
		type Store interface{ Get() /*store*/ }
		func Open() *unexported { return nil }
		type unexported struct{}`,
	"token": `type Claims struct{}`,
	"internal/x": `type (ByAlias struct{}; ByField struct{ Next Indirect /*field*/ }; ByEmbedding struct{}
		ByParameter int; ByResult struct{}; Indirect struct{}; Hidden struct{})`,
}

// namesOfSample returns the closed names of releasedSample after an edit of one package. The edit replaces the comment
// /*at*/ with code, or appends the code if at is empty.
func namesOfSample(t *testing.T, dir, at, code string) map[string]bool {
	t.Helper()
	sources := maps.Clone(releasedSample)
	if at == "" {
		sources[dir] += "\n" + code
	} else {
		sources[dir] = strings.Replace(sources[dir], "/*"+at+"*/", "; "+code, 1)
	}
	tree := t.TempDir()
	for dir, source := range sources {
		if err := os.MkdirAll(filepath.Join(tree, dir), 0o755); err != nil {
			t.Fatal(err)
		}
		source = "package " + path.Base(dir) + "\n" + source
		if err := os.WriteFile(filepath.Join(tree, dir, "p.go"), []byte(source), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return closedNames(t, tree)
}

// subjects returns the names that the problems are about.
func subjects(problems []string) string {
	var names []string
	for _, problem := range problems {
		name, _, _ := strings.Cut(problem, ": ")
		names = append(names, name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestBoundaryFindsNewNames(t *testing.T) {
	released := slices.Collect(maps.Keys(namesOfSample(t, "gossip", "", "")))
	for _, c := range []struct{ change, dir, at, code, want string }{
		{"function", "gossip", "", "func New() {}", "gossip.New"},
		{"hidden embedding", "gossip", "", "type a = other.Type; type T struct{ a }", "gossip.T gossip.T.a"},
		{"leak by constraint", "guard", "", "func F[T interface{ Get() x.Hidden }]() {}", "internal/x.Hidden"},
		{"constant and variable", "gossip", "", "const C = 1; var V int", "gossip.C gossip.V"},
		{"type", "gossip", "", "type T struct{ F int }", "gossip.T gossip.T.F"},
		{"method", "gossip", "", "func (*Core) M() {}", "gossip.Core.M"},
		{"field", "gossip", "core", "F other.Type", "gossip.Core.F"},
		{"embedded type of another module", "gossip", "core", "other.Type", "gossip.Core.Type"},
		{"promoted field", "gossip", "base", "F int", "gossip.Core.F"},
		{"promoted method", "gossip", "", "func (base) M() {}", "gossip.Core.M"},
		{"field of an anonymous struct", "gossip", "options", "F int", "gossip.Core.Options.F"},
		{"method of an interface", "gossip", "store", "M()", "gossip.Store.M"},
		{"method of an unexported result", "gossip", "", "func (unexported) M() {}", "gossip.unexported.M"},
		{"package", "gossip/fresh", "", "", "gossip/fresh"},
		{"leak by alias", "internal/x", "", "func (ByAlias) M() {}", "internal/x.ByAlias.M"},
		{"leak by field", "internal/x", "field", "F int", "internal/x.ByField.F"},
		{"leak by parameter", "internal/x", "", "func (ByParameter) M() {}", "internal/x.ByParameter.M"},
		{"leak by generic result", "internal/x", "", "func (*ByResult) M() {}", "internal/x.ByResult.M"},
		{"leak by embedding", "internal/x", "", "func (ByEmbedding) M() {}", "guard.Config.M"},
		{"leak by a leaked type", "internal/x", "", "func (Indirect) M() {}", "internal/x.Indirect.M"},
		{"new leak", "guard", "", "func F() x.Hidden { panic(0) }", "internal/x.Hidden"},

		{"unexported names", "gossip", "", "func f() {}; func (Core) m() {}; type t struct{ F int }", ""},
		{"name for applications", "guard", "", "func (Config) M() {}", ""},
		{"promoted name for applications", "token", "", "func (Claims) M() {}", ""},
		{"internal names that do not leak", "internal/x", "", "func F() {}; func (Hidden) M() {}", ""},
		{"internal package", "gossip/internal/y", "", "func F() {}", ""},
	} {
		if got := subjects(boundaryProblems(released, namesOfSample(t, c.dir, c.at, c.code), nil, nil)); got != c.want {
			t.Errorf("%s: the problems are about %q, want %q", c.change, got, c.want)
		}
	}
}

func TestBoundaryReadsEveryBuild(t *testing.T) {
	for _, constraint := range []string{"rescind_nodisk", "windows"} {
		dir := filepath.Join(t.TempDir(), "gossip")
		err := os.CopyFS(dir, fstest.MapFS{
			"doc.go": {Data: []byte("package gossip")},
			"new.go": {Data: []byte("//go:build " + constraint + "\n\npackage gossip\nfunc New() {}")},
		})
		if err != nil || !closedNames(t, filepath.Dir(dir))["gossip.New"] {
			t.Errorf("a name behind the constraint %s goes unnoticed: %v", constraint, err)
		}
	}
}

func TestBoundaryExceptions(t *testing.T) {
	type list = map[string]string
	released := []string{"a.Old", "a.Old.F", "a.Older"}
	for _, c := range []struct {
		name, current    string
		allowed, renamed list
		want             string
	}{
		{"allowed", "a.New", list{"a.New": "a reason"}, nil, ""},
		{"no reason", "a.New", list{"a.New": " "}, nil, "a.New"},
		{"member of an allowed type", "a.New a.New.F", list{"a.New": "a reason"}, nil, "a.New.F"},
		{"allowed but absent", "a.Old", list{"a.New": "a reason"}, nil, "a.New"},
		{"allowed but released", "a.Old", list{"a.Old": "a reason"}, nil, "a.Old"},
		{"renamed type", "a.New a.New.F a.Older", nil, list{"a.Old": "a.New"}, ""},
		{"moved package", "b.Old b.Old.F", nil, list{"a": "b"}, ""},
		{"renamed and grown", "a.New a.New.G", nil, list{"a.Old": "a.New"}, "a.New.G"},
		{"moved behind an alias", "a.Old b.Old b.Old.F", nil, list{"a.Old": "b.Old"}, ""},
		{"not renamed", "a.Old a.Old.F", nil, list{"a.Old": "a.New"}, "a.Old"},
	} {
		current := map[string]bool{}
		for name := range strings.FieldsSeq(c.current) {
			current[name] = true
		}
		if got := subjects(boundaryProblems(released, current, c.allowed, c.renamed)); got != c.want {
			t.Errorf("%s: the problems are about %q, want %q", c.name, got, c.want)
		}
	}
}
