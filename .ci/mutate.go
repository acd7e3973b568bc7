// Mutate checks that the tests of testdata/attacks.yaml fail when a defence is missing. It removes one defence at a
// time, as .ci/mutations describes, and runs the tests that must then fail. The working tree stays unchanged, because
// the compiler reads the changed files from an overlay. All mutations for one package's tests are compiled into one
// program, and a variable selects the active one. With no mutation active, the same tests must pass.
//
//	go run .ci/mutate.go [WORD]    all mutations, or those whose first two lines contain WORD
//	go run .ci/mutate.go -fit      none: only looks whether all of them still fit the code
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// mutation is one paragraph of .ci/mutations.
type mutation struct {
	what, dir, tests string
	edits            []edit
}

// edit replaces text that occurs once in a file. In changed, MUTATED is true while the mutation is active.
type edit struct{ file, old, changed string }

func main() {
	fit := flag.Bool("fit", false, "only look whether every mutation still fits the code")
	flag.Parse()
	chosen, err := read(".ci/mutations", strings.Join(flag.Args(), " "))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if *fit {
		return
	}
	missed := 0
	for _, dir := range dirs(chosen) {
		left := slices.DeleteFunc(slices.Clone(chosen), func(m mutation) bool { return m.dir != dir })
		for len(left) > 0 {
			var n int
			if left, n, err = runTogether(left); err != nil {
				fmt.Fprintln(os.Stderr, err)
				n++
			}
			missed += n
		}
	}
	fmt.Printf("%d mutations, %d not noticed\n", len(chosen), missed)
	if missed > 0 || len(chosen) == 0 {
		os.Exit(1)
	}
}

func dirs(all []mutation) []string {
	seen := make(map[string]bool)
	for _, m := range all {
		seen[m.dir] = true
	}
	return slices.Sorted(maps.Keys(seen))
}

// read returns the mutations of a file whose first two lines contain word. All of them must
// fit the code.
func read(file, word string) (chosen []mutation, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var stale error
	for paragraph := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		if strings.HasPrefix(paragraph, "#") {
			continue
		}
		m, err := parse(paragraph)
		if err == nil {
			err = m.apply(make(map[string]string), "x")
		}
		if err != nil {
			stale = errors.Join(stale, fmt.Errorf("%s: %w", m.what, err))
		}
		if strings.Contains(m.what+" "+m.dir+" "+m.tests, word) {
			chosen = append(chosen, m)
		}
	}
	return chosen, stale
}

func parse(paragraph string) (m mutation, err error) {
	lines := strings.Split(paragraph, "\n")
	if len(lines) < 5 {
		return m, fmt.Errorf("too few lines: %q", paragraph)
	}
	m.what = lines[0]
	m.dir, m.tests, _ = strings.Cut(lines[1], " ")
	file, last := "", ""
	for _, line := range lines[2:] {
		sign, text, _ := strings.Cut(line, " ")
		switch {
		case sign != "-" && sign != "+":
			file = line
		case sign == "-" && last != "-":
			m.edits = append(m.edits, edit{file: file, old: text})
		case len(m.edits) == 0:
			return m, errors.New("a line with + before any with -")
		case sign == "-":
			m.edits[len(m.edits)-1].old += "\n" + text
		case last == "-":
			m.edits[len(m.edits)-1].changed = text
		default:
			m.edits[len(m.edits)-1].changed += "\n" + text
		}
		last = sign
	}
	return m, nil
}

// errNotOnce means that the text to replace occurs several times, or is missing, perhaps because another mutation has
// changed it.
var errNotOnce = errors.New("not once in the file")

var errRegroups = errors.New("the new || stands beside an && outside the replaced text, and so changes the condition " +
	"while the mutation is off; replace the whole condition, or add brackets")

// regroups reports whether e turns a && b into a || MUTATED && b, or into a && MUTATED || b. That happens when a
// condition grows after its mutation was written, and it would spoil the other mutations of the same program.
func (e edit) regroups(text string) bool {
	before, after, _ := strings.Cut(text, e.old)
	endsOpen := strings.HasSuffix(e.changed, "|| MUTATED") && strings.HasPrefix(strings.TrimSpace(after), "&&")
	beginsOpen := strings.HasPrefix(e.changed, "MUTATED ||") && strings.HasSuffix(strings.TrimSpace(before), "&&")
	return endsOpen || beginsOpen
}

// apply puts m into the texts of files, or leaves them all as they were.
func (m mutation) apply(texts map[string]string, number string) error {
	changed := make(map[string]string)
	for _, e := range m.edits {
		text, ok := changed[e.file]
		if !ok {
			text, ok = texts[e.file]
		}
		if !ok {
			raw, err := os.ReadFile(e.file)
			if err != nil {
				return err
			}
			text = string(raw)
		}
		if strings.Count(text, e.old) != 1 {
			return fmt.Errorf("%s: %q: %w", e.file, e.old, errNotOnce)
		}
		if e.regroups(text) {
			return fmt.Errorf("%s: %q: %w", e.file, e.old, errRegroups)
		}
		mutated := strings.ReplaceAll(e.changed, "MUTATED", `mutated("`+number+`")`)
		changed[e.file] = strings.Replace(text, e.old, mutated, 1)
	}
	maps.Copy(texts, changed)
	return nil
}

// helper is a file that each changed package gets.
const helper = `package %s

import "os"

var mutation = os.Getenv("MUTATION")

func mutated(number string) bool { return mutation == number }
`

// runTogether runs the mutations of one directory that don't change the same places. It returns the others, and how
// many were not noticed.
func runTogether(all []mutation) (left []mutation, missed int, err error) {
	temp, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return nil, 0, err
	}
	defer os.RemoveAll(temp)
	texts, tests := make(map[string]string), make(map[string]bool)
	var chosen []mutation
	for _, m := range all {
		if m.apply(texts, fmt.Sprint(len(chosen))) != nil {
			left = append(left, m)
			continue
		}
		chosen = append(chosen, m)
		tests[m.tests] = true
	}

	program, err := buildTests(chosen[0].dir, temp, texts)
	if err != nil {
		return left, 0, err
	}
	out, err := program.run("", strings.Join(slices.Sorted(maps.Keys(tests)), "|"))
	if err != nil {
		return left, 0, fmt.Errorf("%s fails without a mutation: %w\n%s", program.dir, err, out)
	}

	for i, m := range chosen {
		began := time.Now()
		_, err := program.run(fmt.Sprint(i), m.tests)
		result := "noticed"
		if err == nil || err == errNoTests {
			missed++
			result = "NOT NOTICED by " + m.tests
		}
		fmt.Printf("%4.0f s  %s: %s\n", time.Since(began).Seconds(), m.what, result)
	}
	return left, missed, nil
}

// testProgram holds the compiled tests of the package in dir, with mutations that a variable switches on.
type testProgram struct {
	path, dir string
	flags     []string
}

// buildTests compiles the tests in dir into the directory temp. texts replaces the contents of the files that it names.
func buildTests(dir, temp string, texts map[string]string) (testProgram, error) {
	overlay, err := write(temp, texts)
	if err != nil {
		return testProgram{}, err
	}
	path := filepath.Join(temp, "test")
	build := exec.Command("go", "test", "-C", dir, "-c", "-vet=off", "-overlay", overlay, "-o", path)
	if out, err := build.CombinedOutput(); err != nil {
		return testProgram{}, fmt.Errorf("%s with mutations: %w\n%s", dir, err, out)
	}

	flags := []string{"-test.short", "-test.failfast", "-test.timeout=5m"}
	usage, _ := exec.Command(path, "-help").CombinedOutput()
	if strings.Contains(string(usage), "rapid.nofailfile") {
		flags = append(flags, "-rapid.nofailfile") // Otherwise rapid saves its failures in the working tree.
	}
	return testProgram{path: path, dir: dir, flags: flags}, nil
}

var errNoTests = errors.New("no test has such a name")

// run runs the tests that match the pattern, with the mutation of that number, or with none if number is "".
func (p testProgram) run(number, pattern string) (out string, _ error) {
	test := exec.Command(p.path, append(p.flags, "-test.run=^("+pattern+")$")...)
	test.Dir = p.dir
	test.Env = append(os.Environ(), "MUTATION="+number, "FULL_SAMPLES=1") // A small sample may miss a mutation.

	output, err := test.CombinedOutput()
	if strings.Contains(string(output), "no tests to run") {
		err = errNoTests
	}
	return string(output), err
}

// write puts the changed files into a directory and returns the compiler's overlay of them.
func write(dir string, texts map[string]string) (overlay string, err error) {
	replace := make(map[string]string)
	put := func(original, text string) error {
		path, err := filepath.Abs(original)
		if err != nil {
			return err
		}
		if replace[path] != "" {
			return nil // the helper of a package with another changed file
		}
		replace[path] = filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
		return os.WriteFile(replace[path], []byte(text), 0o600)
	}
	for file, text := range texts {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.PackageClauseOnly)
		if err != nil {
			return "", err
		}
		help := put(filepath.Join(filepath.Dir(file), "mutated.go"), fmt.Sprintf(helper, parsed.Name.Name))
		if err := errors.Join(put(file, text), help); err != nil {
			return "", err
		}
	}
	raw, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay = filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, raw, 0o600)
}
