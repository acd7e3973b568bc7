package manual_test

import (
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestGoBlocksCompile covers every block of Go in the README and in the library's manual. A block with a package clause
// is compiled as it stands.
//
// Any other block is a fragment, and must stand line for line in a file that is compiled anyway. The files
// shown_*_test.go are part of this test's binary. A fragment for a web framework stands in the module examples, because
// the workspace does not require the frameworks. The CI step vet compiles that module.
func TestGoBlocksCompile(t *testing.T) {
	compiled := compiledSources(t)
	for _, page := range append(files(t, "docs/library", ".md"), "README.md") {
		t.Run(page, func(t *testing.T) {
			text := read(t, page)
			for _, source := range slices.Concat(goBlocks(text), blocksOf(text, "golang")) {
				switch {
				case isSourceFile(source):
					compile(t, source)
				case !strings.Contains(compiled, withoutSpacing(source)):
					t.Errorf("no compiled file has this fragment; correct it, or put the same lines into "+
						"internal/testing/manual/shown_fragments_test.go:\n%s", source)
				}
			}
		})
	}
}

// TestExpressionsInTablesCompile requires each whole expression in a table to stand in a compiled file, as a fragment
// does. A whole expression is a call or a literal, with or without the name of a field before it.
func TestExpressionsInTablesCompile(t *testing.T) {
	span := regexp.MustCompile("`[^`]+`")
	expression := regexp.MustCompile(`^(\w+: )?[\w.]+[({].*[)}](\.\w+)*$`)

	// These belong to GORM and to pgx. The library's module must require neither of the two.
	notOurs := []string{"db.DB()", "stdlib.OpenDBFromPool(pool)"}

	compiled := compiledSources(t)
	for _, page := range files(t, "docs/library", ".md") {
		for line := range strings.Lines(read(t, page)) {
			if !strings.HasPrefix(line, "|") {
				continue
			}
			for _, code := range span.FindAllString(line, -1) {
				code = strings.Trim(code, "`")
				needsFile := expression.MatchString(code) && !slices.Contains(notOurs, code)
				if needsFile && !strings.Contains(compiled, code) {
					t.Errorf("no compiled file has %s of %s; correct it, or put it into "+
						"internal/testing/manual/shown_fragments_test.go", code, page)
				}
			}
		}
	}
}

// A block of Go would escape TestGoBlocksCompile without its language, or with a fence that codeBlock does not match.
func TestLibraryBlocksNameTheirLanguage(t *testing.T) {
	plainLanguage := regexp.MustCompile(`^[a-z0-9]+$`)
	fence := regexp.MustCompile("```|~~~")
	for _, page := range files(t, "docs/library", ".md") {
		text := read(t, page)
		blocks := codeBlock.FindAllStringSubmatch(text, -1)
		if len(fence.FindAllString(text, -1)) != 2*len(blocks) {
			t.Errorf("%s has an unusual fence; open each block with three backticks and only its language", page)
		}
		for _, block := range blocks {
			if !plainLanguage.MatchString(block[1]) {
				t.Errorf("%s has a block that does not name its language in lower case:\n%s", page, block[0])
			}
		}
	}
}

// compiledSources returns the text of all files in which a fragment may stand, as withoutSpacing writes it.
func compiledSources(t *testing.T) string {
	t.Helper()
	sources := append(files(t, "examples", ".go"), "token/tokengrpc/shown_test.go")
	for _, file := range files(t, "internal/testing/manual", ".go") {
		if strings.HasPrefix(path.Base(file), "shown_") {
			sources = append(sources, file)
		}
	}

	var all strings.Builder
	for _, file := range sources {
		all.WriteString(withoutSpacing(read(t, file)))
	}
	return all.String()
}

// withoutSpacing removes the indentation and the alignment from code. The result begins and ends with a line break, so
// it matches only whole lines.
func withoutSpacing(code string) string {
	var b strings.Builder
	b.WriteString("\n")
	for line := range strings.Lines(code) {
		b.WriteString(strings.Join(strings.Fields(line), " ") + "\n")
	}
	return b.String()
}

func isSourceFile(source string) bool {
	_, err := parser.ParseFile(token.NewFileSet(), "", source, parser.PackageClauseOnly)
	return err == nil
}

// compile reports the errors in a Go source file.
func compile(t *testing.T, source string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "program.go")
	if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}

	// The go command resolves the file's imports in the module of its working directory.
	// "list -export" compiles without linking, which takes seconds and would only find a missing main.
	build := exec.CommandContext(t.Context(), "go", "list", "-export", file)
	if out, err := build.CombinedOutput(); err != nil {
		t.Errorf("the code does not compile: %v\n%s", err, out)
	}
	if strings.Contains(source, "package main\n") && !strings.Contains(source, "\nfunc main() {") {
		t.Error("the program has no function main")
	}
}

func goBlocks(text string) []string { return blocksOf(text, "go") }

// blocksOf returns the blocks of code that a page has in one language.
func blocksOf(text, language string) (sources []string) {
	for _, m := range codeBlock.FindAllStringSubmatch(text, -1) {
		if m[1] == language {
			sources = append(sources, m[2])
		}
	}
	return sources
}
