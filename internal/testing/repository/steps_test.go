package repository_test

// This file checks the steps that .ci/run does not run. A nightly step would otherwise stay broken until its night, and
// one whose tests were renamed would even pass.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"rescind/internal/testing/fixtures"
)

var (
	shellComment = regexp.MustCompile(`(?m)^\s*#.*`)
	budgetedPart = regexp.MustCompile(` ([a-z]\w*):\d+\b`)
	calledStep   = regexp.MustCompile(`\.ci/step ([a-z_]+)`)
	stepOfRun    = regexp.MustCompile(`\bstep \d+ (\w+)`)
	listedStep   = regexp.MustCompile(`(?m)^  (\w+)`)

	// goCommand matches a command up to the next operator of the shell, together with a "cd" just before it.
	goCommand = regexp.MustCompile(
		`(cd \S+ && )?\b(go (-C \S+ )?(test|build|run)|race_test) ('[^'\n]*'|"[^"\n]*"|[^'"\n;&|()])*`)
	workingDir      = regexp.MustCompile(`(?:^cd| -C) (\S+)`)
	packageArgument = regexp.MustCompile(` (\./[\w./-]+)`)
	tagsArgument    = regexp.MustCompile(` -tags (\S+)`)
	runArgument     = regexp.MustCompile(` -run[ =]('[^']*'|\w+|"\w+)`)

	testFunction   = regexp.MustCompile(`\nfunc ((?:Test|Fuzz|Example)\w*)\(`)
	innermostGroup = regexp.MustCompile(`\(([^()]*)\)(\??)`)
)

func TestNightlyPartsExist(t *testing.T) {
	t.Chdir(root)
	steps := readSteps(t)
	nightly := readScript(t, ".ci/nightly")

	for _, part := range submatches(budgetedPart, nightly) {
		if !strings.Contains(steps+nightly, "\n"+part+"()") {
			t.Errorf("a nightly group has the part %s, which is no function of .ci/nightly or .ci/step", part)
		}
	}
	for _, step := range submatches(calledStep, steps+nightly) {
		if !strings.Contains(steps, "\n"+step+"()") {
			t.Errorf("a script calls .ci/step %s, which does not exist", step)
		}
	}
}

func TestUnknownStepListsTheSteps(t *testing.T) {
	fixtures.NeedShell(t, "bash")
	t.Chdir(root)
	steps := readSteps(t)
	nightly := readScript(t, ".ci/nightly")
	used := slices.Concat(submatches(stepOfRun, readScript(t, ".ci/run")), submatches(budgetedPart, nightly))

	for _, args := range [][]string{nil, {"missing"}, {"true"}, {"--help"}} {
		out, err := exec.Command("bash", append([]string{".ci/step"}, args...)...).CombinedOutput()
		if err == nil {
			t.Errorf(".ci/step %v succeeds", args)
		}
		for _, step := range submatches(listedStep, string(out)) {
			if !strings.Contains(steps, "\n"+step+"()") {
				t.Errorf(".ci/step lists %s, which does not exist", step)
			}
		}
		for _, step := range used {
			isListed := regexp.MustCompile(`\b` + step + `\b`).Match(out)
			if !isListed && !strings.Contains(nightly, "\n"+step+"()") {
				t.Errorf(".ci/step %v does not list %s", args, step)
			}
		}
	}
}

// The helper skip stands for a part whose program is missing.
func TestSkippedPartFailsOnlyInTheWorkflow(t *testing.T) {
	fixtures.NeedShell(t, "bash")
	t.Chdir(root)
	for noSkips, want := range map[string]string{"": "0 failed, 1 skipped", "1": "1 failed, 0 skipped"} {
		nightly := exec.Command("bash", ".ci/nightly", "skip")
		nightly.Env = append(nightly.Environ(), "CI_NO_SKIPS="+noSkips, "CI_WHY=")
		out, err := nightly.CombinedOutput()
		if (err != nil) != (noSkips == "1") || !bytes.Contains(out, []byte(want)) {
			t.Errorf("with CI_NO_SKIPS=%s the result is %v:\n%s", noSkips, err, out)
		}
	}
}

func TestStepsNameExistingPackagesAndTests(t *testing.T) {
	t.Chdir(root)
	scriptOf := map[string]string{}
	for _, script := range append(stepFiles(t), ".ci/nightly", "Makefile") {
		for _, command := range goCommand.FindAllString(readScript(t, script), -1) {
			scriptOf[command] = script
		}
	}

	commands := slices.Sorted(maps.Keys(scriptOf))
	known := listPackages(t, commands)
	for _, command := range commands {
		if err := checkCommand(t, command, known); err != nil {
			t.Errorf("%s: %s: %v", scriptOf[command], command, err)
		}
	}
}

func TestBrokenStepsAreNoticed(t *testing.T) {
	t.Chdir(root)
	var commands []string
	for _, line := range []string{
		"go test ./missing",
		"go test ./e2e/proxies", // The package exists, but in another workspace.
		"(cd e2e && race_test ./filter)",
		"go test ./filter -run TestNightlyPartsExist",
		"go test ./internal/testing/repository -v -run '^Test(NightlyPartsExist|Missing)$' | tee out",
	} {
		commands = append(commands, goCommand.FindString(line))
	}

	known := listPackages(t, commands)
	for _, command := range commands {
		if checkCommand(t, command, known) == nil {
			t.Errorf("this command passes: %s", command)
		}
	}
}

// buildContext is what decides how the go command resolves a package's name.
type buildContext struct{ dir, tags string }

// foundPackage is a package that a command names.
type foundPackage struct {
	Dir                       string
	Match                     []string // These are the arguments that name the package.
	TestGoFiles, XTestGoFiles []string
	Error                     *struct{ Err string }
}

// parseCommand returns the context of a command, and its package arguments. A command outside the tree has none.
func parseCommand(command string) (c buildContext, arguments []string) {
	c.dir = filepath.Join(submatches(workingDir, command)...)
	c.tags = strings.Join(submatches(tagsArgument, command), ",")
	if strings.Contains(c.dir, "$") {
		return c, nil
	}
	for _, argument := range submatches(packageArgument, command) {
		arguments = append(arguments, strings.TrimSuffix(argument, "/")) // The go command reports it in this form.
	}
	return c, arguments
}

// listPackages finds the packages that the commands name, with one call of the go command for each context.
func listPackages(t *testing.T, commands []string) map[buildContext][]foundPackage {
	named := map[buildContext][]string{}
	for _, command := range commands {
		if c, arguments := parseCommand(command); len(arguments) > 0 {
			named[c] = append(named[c], arguments...)
		}
	}

	known := map[buildContext][]foundPackage{}
	for c, arguments := range named {
		slices.Sort(arguments)
		list := exec.Command("go", "list", "-e", "-find", "-json=Dir,Match,TestGoFiles,XTestGoFiles,Error")
		list.Args = slices.Concat(list.Args, []string{"-tags=" + c.tags}, slices.Compact(arguments))
		list.Dir = c.dir
		list.Env = append(list.Environ(), "GOOS=linux")
		list.Stderr = t.Output()
		out, err := list.Output()
		if err != nil {
			t.Fatalf("go list in %q: %v", c.dir, err)
		}
		for listed := json.NewDecoder(bytes.NewReader(out)); listed.More(); {
			var p foundPackage
			if err := listed.Decode(&p); err != nil {
				t.Fatal(err)
			}
			known[c] = append(known[c], p)
		}
	}
	return known
}

// checkCommand returns an error unless the command's packages load, and each alternative of its -run matches a test.
func checkCommand(t *testing.T, command string, known map[buildContext][]foundPackage) error {
	c, arguments := parseCommand(command)
	if len(arguments) == 0 {
		return nil
	}

	var packages []foundPackage
	for _, argument := range arguments {
		before := len(packages)
		for _, p := range known[c] {
			if !slices.Contains(p.Match, argument) {
				continue
			}
			if p.Error != nil {
				return errors.New(p.Error.Err)
			}
			packages = append(packages, p)
		}
		if len(packages) == before {
			return fmt.Errorf("no package matches %s", argument)
		}
	}

	tests := sync.OnceValue(func() []string { return testsOf(t, packages) }) // Most commands select no tests.
	for _, quoted := range submatches(runArgument, command) {
		for _, pattern := range alternatives(strings.Trim(quoted, `'"`)) {
			topLevel, _, _ := strings.Cut(pattern, "/")
			if topLevel != "^$" && !slices.ContainsFunc(tests(), regexp.MustCompile(topLevel).MatchString) {
				return fmt.Errorf("no test matches %s", topLevel)
			}
		}
	}
	return nil
}

// alternatives expands a pattern such as "A(B|C)|D" to AB, AC and D. The result may have duplicates.
func alternatives(pattern string) (all []string) {
	group := innermostGroup.FindStringSubmatch(pattern)
	if group == nil {
		return strings.Split(pattern, "|")
	}
	for choice := range strings.SplitSeq(group[1], "|") {
		all = append(all, alternatives(strings.Replace(pattern, group[0], choice, 1))...)
	}
	return all
}

// testsOf returns the names of the packages' tests.
func testsOf(t *testing.T, packages []foundPackage) (tests []string) {
	for _, p := range packages {
		for _, file := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
			source := fixtures.ReadText(t, filepath.Join(p.Dir, file))
			tests = append(tests, submatches(testFunction, source)...)
		}
	}
	return tests
}

// stepFiles returns the scripts that define the steps.
func stepFiles(t *testing.T) []string {
	t.Helper()
	paths, err := filepath.Glob(".ci/steps/*.sh")
	if err != nil || len(paths) == 0 {
		t.Fatalf(".ci/steps has no scripts: %v", err)
	}
	return paths
}

// readSteps returns the definitions of all steps.
func readSteps(t *testing.T) (all string) {
	t.Helper()
	for _, path := range stepFiles(t) {
		all += readScript(t, path)
	}
	return all
}

// readScript returns a shell script without its comments, and with each continued command on one line.
func readScript(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(shellComment.ReplaceAllString(string(text), ""), "\\\n", " ")
}

// submatches returns the first group of each match.
func submatches(pattern *regexp.Regexp, text string) (all []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}
