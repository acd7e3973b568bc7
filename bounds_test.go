package rescind_test

import (
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// boundRow is a row of the table of bounds: the figure, the constant by package and name, and the test.
var boundRow = regexp.MustCompile("(?m)^\\| (.+) \\| ([0-9,]+) \\| `(\\w+)\\.(\\w+)` \\| (.+) \\| (Test\\w+) \\|$")

// TestEveryBoundIsSaid checks that each figure in the table of bounds in docs/protocol.md equals its constant.
func TestEveryBoundIsSaid(t *testing.T) {
	doc, err := os.ReadFile("docs/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	_, bounds, _ := strings.Cut(string(doc), "## Bounds\n")
	table, _, _ := strings.Cut(bounds, "\n\nQueues")
	rows := boundRow.FindAllStringSubmatch(table, -1)
	if lines := strings.Count(table, "\n| ") - 1; len(rows) != lines || lines < 12 {
		t.Errorf("%d of %d rows can be read", len(rows), lines)
	}
	folders := map[string]string{
		"gossip": "gossip", "wire": "gossip/internal/wire", "transport": "gossip/transport",
		"replica": "internal/replica", "dashboard": "httpapi/dashboard",
	}
	for _, row := range rows {
		what, says, folder, name := row[1], strings.ReplaceAll(row[2], ",", ""), folders[row[3]], row[4]
		if is := constantOf(t, folder, name); is != says {
			t.Errorf("%s: the table says %s, and %s in %s is %q", what, says, name, folder, is)
		}
	}
}

// constantOf returns the value of a constant that the source of a package defines by numbers.
func constantOf(t *testing.T, folder, name string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(folder, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	defined := regexp.MustCompile(`(?m)^\s*(?:const )?` + name + `\s+= ([^/\n]+)`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if m := defined.FindSubmatch(source); m != nil && !strings.HasSuffix(file, "_test.go") {
			v, err := types.Eval(token.NewFileSet(), nil, token.NoPos, strings.TrimSpace(string(m[1])))
			if err == nil && v.Value != nil {
				return constant.ToInt(v.Value).ExactString()
			}
		}
	}
	return ""
}
