package diagnosis

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rescind/cluster"
)

var updateReference = flag.Bool("update-reference", false, "rewrite docs/reference/findings.md")

func (a advice) isComplete() bool {
	if _, exists := findings[a.reportedAs]; exists {
		return a.when != ""
	}
	return a.severity != 0 && a.when != "" && a.meaning != "" && a.do != ""
}

// TestRulesAndFindingsAgree reads the rules' source, because no test provokes every finding.
func TestRulesAndFindingsAgree(t *testing.T) {
	positions := token.NewFileSet()
	unused := maps.Clone(findings)
	files, _ := filepath.Glob("*.go")
	for _, name := range files {
		if name == "advice.go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(positions, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			if buildsProblem(n) {
				t.Errorf("%s: add a row to findings, and call finding instead", positions.Position(n.Pos()))
			}
			if call, ok := n.(*ast.CallExpr); ok && isIdent(call.Fun, "finding") {
				var named string
				if literal, ok := call.Args[0].(*ast.BasicLit); ok {
					named = strings.Trim(literal.Value, `"`)
				}
				if !findings[named].isComplete() {
					t.Errorf("%s: findings has no complete row for the literal %q", positions.Position(n.Pos()), named)
				}
				delete(unused, named)
			}
		}
	}
	for name := range unused {
		t.Errorf("no rule reports the finding %s", name)
	}
	for name := range findings {
		if _, clashes := reasonAdvice[cluster.ReasonKind(name)]; clashes {
			t.Errorf("%s names both a finding and a reason", name)
		}
	}
}

// buildsProblem reports whether n is a literal that fills a Problem, alone or as an element of a slice.
func buildsProblem(n ast.Node) bool {
	literal, ok := n.(*ast.CompositeLit)
	if !ok {
		return false
	}
	if slice, ok := literal.Type.(*ast.ArrayType); ok && isIdent(slice.Elt, "Problem") {
		return slices.ContainsFunc(literal.Elts, func(e ast.Expr) bool { _, is := e.(*ast.CompositeLit); return is })
	}
	return isIdent(literal.Type, "Problem") && len(literal.Elts) > 0
}

func isIdent(e ast.Expr, name string) bool {
	ident, ok := e.(*ast.Ident)
	return ok && ident.Name == name
}

const (
	renewReference = "go test ./internal/server/diagnosis -update-reference"

	referenceIntroduction = "# Findings and reasons\n\n<!-- made by: " + renewReference + " -->\n" + `
A finding is a problem that a node sees in its own state. 'rescind status', the dashboard and GET /v1/cluster list the
findings, each with the details of that node. A reason is a condition that the node reports about itself, for example in
GET /readyz. A ready node lists a reason as a finding of the same name. A node that is not ready quotes its reasons in
the finding [not-ready](#not-ready).

| Severity | Meaning |
|---|---|
| notice | All guarantees hold. The problem can wait for working hours. |
| warning | All guarantees hold, but with less margin. |
| critical | Checks or revocations are being refused, or checks may be out of date. |
`
)

// variants lists the variants of each finding for the reference page.
var variants = map[string][]advice{
	"member-silent":  {silentNamedMember, silentReplicas},
	"nats-login":     {noTransport},
	"stale":          {staleFollower},
	"transport-down": {natsDown, noTransport},
}

func TestReferencePage(t *testing.T) {
	page := markdown(referenceIntroduction) + "\n## Findings\n"
	for _, name := range slices.Sorted(maps.Keys(findings)) {
		page += section(name, findings[name])
	}
	page += "\n## Reasons\n"
	for _, kind := range slices.Sorted(maps.Keys(reasonAdvice)) {
		page += section(string(kind), reasonAdvice[kind])
	}
	const path = "../../../docs/reference/findings.md"
	if *updateReference {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if stored, err := os.ReadFile(path); string(stored) != page {
		t.Errorf("docs/reference/findings.md is out of date (%v); run: %s", err, renewReference)
	}
}

// section returns the part of the page about one finding or reason.
func section(name string, a advice) string {
	if a.reportedAs != "" {
		return fmt.Sprintf("\n### %s\n\n%s See [%s](#%[3]s).\n", name, markdown(a.when), a.reportedAs)
	}
	text := fmt.Sprintf("\n### %s\n\nSeverity: %s. %s %s\n\n**Fix.** %s\n",
		name, a.severity, a.when, strings.TrimSpace(a.meaning), a.do)
	cases := variants[name]
	if replica, differs := replicaAdvice[name]; differs {
		replica.when = silentReplicas.when
		cases = append(slices.Clip(cases), replica)
	}
	if database, differs := databaseAdvice[name]; differs {
		database.when = "With a database:"
		cases = append(slices.Clip(cases), database)
	}
	if len(cases) > 0 {
		text += "\n"
	}
	for _, c := range cases {
		parts := []string{"- **" + c.when + "**", c.meaning, c.do}
		if c.severity != 0 {
			parts = slices.Insert(parts, 1, "Severity: "+c.severity.String()+".")
		}
		text += strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ") + "\n"
	}
	return markdown(text)
}

var (
	pagePath      = regexp.MustCompile(`docs/([a-z/-]+)\.md`)
	quotedCommand = regexp.MustCompile(`'(rescind [^']+)'`)
	codeWords     = regexp.MustCompile(`GET /[\w/]+|\b(admin|checks|cluster|data|follow|gossip|guard|memory|nats|` +
		`node|one-time|revocations|store|tokens)\.(\*|[\w.-]*\w)`)
)

// markdown marks up the commands, settings and pages that the plain text of the advice names.
func markdown(text string) string {
	text = codeWords.ReplaceAllStringFunc(text, func(word string) string {
		if strings.HasSuffix(word, ".md") { // A page's name can look like a setting.
			return word
		}
		return "`" + word + "`"
	})
	text = quotedCommand.ReplaceAllString(text, "`$1`")
	return pagePath.ReplaceAllString(text, "[$1](../$1.md)")
}
