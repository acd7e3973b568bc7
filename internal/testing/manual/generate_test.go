package manual_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update-reference", false, "write the generated pages anew")

// checkGenerated compares a page of the reference with what it should say.
func checkGenerated(t *testing.T, name, title, body string) {
	t.Helper()
	const command = "make generate"
	want := fmt.Sprintf("# %s\n\n<!-- made by: %s -->\n%s", title, command, body)
	if *update {
		if err := os.WriteFile(root+"/docs/reference/"+name, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, "docs/reference/"+name) != want {
		t.Errorf("docs/reference/%s is out of date; run: %s", name, command)
	}
}

func code(text string) string { return "`" + text + "`" }

// list joins the distinct items in sorted order.
func list(items []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(items))), ", ")
}

// header begins a table.
func header(cells ...string) string {
	return "\n" + row(cells...) + strings.Repeat("|---", len(cells)) + "|\n"
}

func row(cells ...string) string {
	var b strings.Builder
	for _, cell := range cells {
		b.WriteString("| " + strings.ReplaceAll(cell, "|", `\|`) + " ")
	}
	return b.String() + "|\n"
}
