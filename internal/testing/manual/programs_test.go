package manual_test

import (
	"bytes"
	"encoding/json"
	"fmt"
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
	var programs []program
	for _, page := range append(files(t, "docs/library", ".md"), "README.md") {
		t.Run(page, func(t *testing.T) {
			text := read(t, page)
			for _, source := range slices.Concat(goBlocks(text), blocksOf(text, "golang")) {
				switch {
				case isSourceFile(source):
					programs = append(programs, program{page, source})
				case !strings.Contains(compiled, withoutSpacing(source)):
					t.Errorf("no compiled file has this fragment; correct it, or put the same lines into "+
						"internal/testing/manual/shown_fragments_test.go:\n%s", source)
				}
			}
		})
	}
	for _, problem := range compile(t, programs) {
		t.Error(problem)
	}
}

func TestBrokenProgramsAreNoticed(t *testing.T) {
	broken := []program{
		{"types.md", "package api\n\nvar n int = \"one\"\n"},
		{"main.md", "package main\n"},
		{"internal.md", "package api\n\nimport _ \"rescind/internal/base/defaults\"\n"},
	}
	problems := compile(t, append(broken, program{"good.md", "package api\n"}))
	if len(problems) != len(broken) {
		t.Fatalf("the problems are %q", problems)
	}
	for _, p := range broken {
		if !slices.ContainsFunc(problems, func(problem string) bool { return strings.HasPrefix(problem, p.page) }) {
			t.Errorf("no problem names %s: %q", p.page, problems)
		}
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

// program is a block of Go that is a whole source file.
type program struct{ page, source string }

// compile returns the problems of the programs. One go command compiles them all, because each call takes a second to
// load their imports. An overlay makes each program a package below the working directory.
func compile(t *testing.T, programs []program) (problems []string) {
	t.Helper()
	if len(programs) == 0 {
		return nil
	}
	pageOf := map[string]string{} // by the name of the package's directory
	contents := map[string]string{}
	var packages []string
	for i, p := range programs {
		dir := fmt.Sprint("program", i)
		pageOf[dir] = p.page
		contents[filepath.Join(dir, "program.go")] = writeTemporary(t, []byte(p.source))
		packages = append(packages, "./"+dir)
		if strings.Contains(p.source, "package main\n") && !strings.Contains(p.source, "\nfunc main() {") {
			problems = append(problems, p.page+": the program has no function main")
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": contents})
	if err != nil {
		t.Fatal(err)
	}

	// "list -export" compiles without linking, which takes seconds and would only find a missing main.
	build := exec.CommandContext(t.Context(), "go", "list", "-e", "-export", "-buildvcs=false",
		"-json=Dir,Imports,Export,Error,DepsErrors", "-overlay", writeTemporary(t, overlay))
	build.Args = append(build.Args, packages...)
	build.Stderr = t.Output()
	out, err := build.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}

	listed := json.NewDecoder(bytes.NewReader(out))
	for range programs {
		var p builtPackage
		if err := listed.Decode(&p); err != nil {
			t.Fatal(err)
		}
		if problem := p.problem(); problem != "" {
			problems = append(problems, pageOf[filepath.Base(p.Dir)]+": "+problem)
		}
	}
	return problems
}

// builtPackage is what "go list -export" reports about a program.
type builtPackage struct {
	Dir, Export string
	Imports     []string
	Error       struct{ Err string }
	DepsErrors  []struct{ Err string }
}

// problem returns why a user could not compile the program, or "".
func (p builtPackage) problem() string {
	if p.Export == "" || p.Error.Err != "" || len(p.DepsErrors) > 0 {
		return fmt.Sprint("the code does not compile: ", p.Error.Err, p.DepsErrors)
	}
	for _, imported := range p.Imports {
		if strings.Contains(imported+"/", "/internal/") { // The compiler allows this only inside the repository.
			return "the code imports the internal package " + imported
		}
	}
	return ""
}

// writeTemporary returns the path of a new file with this content.
func writeTemporary(t *testing.T, content []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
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
