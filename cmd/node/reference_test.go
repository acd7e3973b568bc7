package main

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/cmd/node/internal/client"
)

var updateReference = flag.Bool("update-reference", false, "write the pages of commands and exit codes anew")

const referenceDataDir = "../../docs/reference/"

const commandsIntroduction = `
Data goes to standard output, and messages go to standard error. Secrets are read from files or standard input, never
from arguments. The [exit codes](exit-codes.md) have a page of their own.

Commands that talk to a node take their defaults from these variables, if they are set: RESCIND_ADMIN_ADDR,
RESCIND_HTTP_ADDR, RESCIND_ADMIN_TOKEN_FILE, RESCIND_HTTP_TLS_CERT_FILE, RESCIND_CLIENT_CERT_FILE and
RESCIND_CLIENT_KEY_FILE.
`

// TestReferenceOfCommands generates the page of commands, from which a release also makes its man pages.
func TestReferenceOfCommands(t *testing.T) {
	var page strings.Builder
	root := commands()
	root.InitDefaultVersionFlag()
	for _, c := range root.Commands() {
		if c.Name() == "completion" {
			c.RemoveCommand(c.Commands()...) // cobra's instructions for each shell stay in --help
		}
	}
	describeCommand(&page, root)
	checkReference(t, "cli.md", "Commands", commandsIntroduction+page.String())
}

// describeCommand writes a section for c, and one for each command below it.
func describeCommand(page *strings.Builder, c *cobra.Command) {
	synopsis := c.UseLine()
	if c.Annotations["group"] != "" {
		synopsis = c.CommandPath() + " COMMAND"
	}
	fmt.Fprintf(page, "\n## %s\n\n%s.\n\n```text\n%s\n```\n", c.CommandPath(), c.Short, synopsis)
	if c.Long != "" {
		fmt.Fprintf(page, "\n%s\n", strings.TrimSpace(c.Long))
	}
	if c.DisableFlagParsing {
		page.WriteString("\nIt takes `--config FILE`, and every [setting](configuration.md) as a flag.\n")
	}
	if c.HasAvailableLocalFlags() {
		page.WriteString("\n| flag | default | meaning |\n|---|---|---|\n")
	}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		kind, meaning := pflag.UnquoteUsage(f)
		fmt.Fprintf(page, "| `--%s` | %s | %s |\n", strings.TrimSpace(f.Name+" "+kind), cmp.Or(f.DefValue, "none"),
			strings.ReplaceAll(meaning, "|", `\|`))
	})
	if c.HasAvailableSubCommands() {
		page.WriteString("\n| command | purpose |\n|---|---|\n")
	}
	var below strings.Builder
	for _, sub := range c.Commands() {
		if name := sub.CommandPath(); sub.IsAvailableCommand() {
			fmt.Fprintf(page, "| [`%s`](#%s) | %s |\n", name, strings.ReplaceAll(name, " ", "-"), sub.Short)
			describeCommand(&below, sub)
		}
	}
	page.WriteString(below.String())
}

// TestReferenceOfExitCodes generates the page of exit codes from the constants and their comments.
func TestReferenceOfExitCodes(t *testing.T) {
	source, err := parser.ParseFile(token.NewFileSet(), "internal/client/command.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	page := "\nAll [commands](cli.md) share these codes.\n\n| code | meaning |\n|---|---|\n"
	for node := range ast.Preorder(source) {
		if c, ok := node.(*ast.ValueSpec); ok && strings.HasPrefix(c.Names[0].Name, "Exit") {
			meaning := strings.Join(strings.Fields(c.Doc.Text()), " ")
			if meaning == "" {
				t.Errorf("%s needs a comment above it that says what it means", c.Names[0])
			}
			page += fmt.Sprintf("| %s | %s |\n", c.Values[0].(*ast.BasicLit).Value, meaning)
		}
	}
	checkReference(t, "exit-codes.md", "Exit codes", page)
}

// TestReferenceExampleIsValid has "config check" read the example node.yaml, with the files of "keys generate".
func TestReferenceExampleIsValid(t *testing.T) {
	example, err := os.ReadFile(referenceDataDir + "node.yaml")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "node.yaml")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(string(example), "/etc/rescind", dir)), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"keys", "generate", "--dir", dir},
		{"config", "check", "--config", file, "--node.name", "host1"},
	} {
		var out strings.Builder
		code := run(t.Context(), args, strings.NewReader(""), &out, &out)
		if code != client.ExitOK || strings.Contains(out.String(), "warning") {
			t.Fatalf("%v exits with %d:\n%s", args, code, &out)
		}
	}
}

func checkReference(t *testing.T, name, title, body string) {
	t.Helper()
	const command = "go test ./cmd/node -run TestReference -update-reference"
	want := fmt.Sprintf("# %s\n\n<!-- made by: %s -->\n%s", title, command, body)
	if *updateReference {
		if err := os.WriteFile(referenceDataDir+name, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(referenceDataDir + name); err != nil || string(got) != want {
		t.Errorf("docs/reference/%s is out of date (%v); run: %s", name, err, command)
	}
}
