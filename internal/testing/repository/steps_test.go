package repository_test

// This file checks the steps that .ci/run does not run. A nightly step would otherwise stay broken until its night, and
// one whose tests were renamed would even pass.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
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

	testFunction   = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`)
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
	known := knownTests{}
	for _, script := range append(stepFiles(t), ".ci/nightly", "Makefile") {
		for _, command := range goCommand.FindAllString(readScript(t, script), -1) {
			if err := checkCommand(command, known); err != nil {
				t.Errorf("%s: %s: %v", script, command, err)
			}
		}
	}
}

func TestBrokenStepsAreNoticed(t *testing.T) {
	t.Chdir(root)
	for _, line := range []string{
		"go test ./missing",
		"go test ./e2e/proxies", // The package exists, but in another workspace.
		"(cd e2e && race_test ./filter)",
		"go test ./filter -run TestNightlyPartsExist",
		"go test ./internal/testing/repository -v -run '^Test(NightlyPartsExist|Missing)$' | tee out",
	} {
		if checkCommand(goCommand.FindString(line), knownTests{}) == nil {
			t.Errorf("this line passes: %s", line)
		}
	}
}

// knownTests holds the results of testsOf by its arguments, because many steps name the same packages.
type knownTests map[string][]string

// checkCommand returns an error unless the command's packages load, and each alternative of its -run matches a test.
func checkCommand(command string, known knownTests) error {
	dir := filepath.Join(submatches(workingDir, command)...)
	packages := submatches(packageArgument, command)
	isOutsideTheTree := strings.Contains(dir, "$")
	if isOutsideTheTree || len(packages) == 0 {
		return nil
	}

	tags := strings.Join(submatches(tagsArgument, command), ",")
	key := fmt.Sprintln(dir, tags, packages)
	if _, isKnown := known[key]; !isKnown {
		tests, err := testsOf(dir, tags, packages)
		if err != nil {
			return err
		}
		known[key] = tests
	}

	for _, quoted := range submatches(runArgument, command) {
		for _, pattern := range alternatives(strings.Trim(quoted, `'"`)) {
			topLevel, _, _ := strings.Cut(pattern, "/")
			if topLevel != "^$" && !slices.ContainsFunc(known[key], regexp.MustCompile(topLevel).MatchString) {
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

// testsOf returns the tests of some packages, which the go command must find from dir. It compiles nothing.
func testsOf(dir, tags string, packages []string) (tests []string, err error) {
	var complaint bytes.Buffer
	list := exec.Command("go", "list", "-find", "-json=Dir,TestGoFiles,XTestGoFiles", "-tags="+tags)
	list.Args = append(list.Args, packages...)
	list.Dir = dir
	list.Env = append(list.Environ(), "GOOS=linux")
	list.Stderr = &complaint
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, &complaint)
	}

	for listed := json.NewDecoder(bytes.NewReader(out)); listed.More(); {
		var p struct {
			Dir                       string
			TestGoFiles, XTestGoFiles []string
		}
		if err := listed.Decode(&p); err != nil {
			return nil, err
		}
		for _, file := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
			source, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				return nil, err
			}
			tests = append(tests, submatches(testFunction, string(source))...)
		}
	}
	return tests, nil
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
