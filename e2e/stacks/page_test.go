package stacks

// This file reads the manual's page, and runs its commands.

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

const pageFile = "../../docs/performance/your-logout.md"

var (
	// tableRow matches a row of findings: the heading that has the command, the set-up, and the finding in bold.
	tableRow     = regexp.MustCompile(`(?m)^\| \[(.+?)\]\(#.+?\) \| (.+?) \| .+? \| \*\*(.+?)\*\*`)
	commandBlock = regexp.MustCompile("(?s)```sh\n(.*?)\n```")
	anyOrigin    = regexp.MustCompile(`https?://[\w.:-]+`)
)

// claim is what the page says about one set-up.
type claim struct {
	command string
	finding string
}

// readClaims returns the page's claims by "STACK: SET-UP", as its table names them.
func readClaims(t *testing.T) map[string]claim {
	page := fixtures.ReadText(t, pageFile)
	claims := map[string]claim{}
	for _, row := range tableRow.FindAllStringSubmatch(page, -1) {
		stack, setup, finding := row[1], row[2], row[3]
		_, section, _ := strings.Cut(page, "\n### "+stack+"\n")
		block := commandBlock.FindStringSubmatch(section)
		if block == nil {
			t.Fatalf("the page has no command under the heading %q", stack)
		}
		claims[stack+": "+setup] = claim{command: block[1], finding: finding}
	}
	return claims
}

func TestEachRowAndCommandOfThePageHasASetup(t *testing.T) {
	claims := readClaims(t)
	isRun := map[string]bool{}
	for _, s := range setups {
		c, found := claims[s.row]
		if !found {
			t.Errorf("the page lacks the row %q", s.row)
		}
		isRun[c.command] = true
		delete(claims, s.row)
	}

	for row := range claims {
		t.Errorf("no set-up tests the row %q", row)
	}
	for _, block := range commandBlock.FindAllStringSubmatch(fixtures.ReadText(t, pageFile), -1) {
		if !isRun[block[1]] {
			t.Errorf("no set-up runs this command:\n%s", block[1])
		}
	}
}

// aimAt replaces each origin in a command, so that the command calls only the test's servers.
func aimAt(t *testing.T, command string, urls []string) string {
	var origins []string
	return anyOrigin.ReplaceAllStringFunc(command, func(origin string) string {
		if !slices.Contains(origins, origin) {
			origins = append(origins, origin)
		}
		if len(origins) > len(urls) {
			t.Fatalf("the command names %v, but the set-up has %d servers", origins, len(urls))
		}
		return urls[slices.Index(origins, origin)]
	})
}

// outcome is the result of a command.
type outcome struct {
	launch.Result
	Figures map[string]float64 `json:"figures"`
}

// run gives a command to a shell, with the compiled bench in place of "go run ./bench".
func run(t *testing.T, command string) outcome {
	args, isBench := strings.CutPrefix(command, "go run ./bench ")
	if !isBench {
		t.Fatalf("this is no command of the bench: %s", command)
	}
	file := filepath.Join(t.TempDir(), "figures.json")
	shell := exec.Command("/bin/sh", "-c", `exec "$BENCH" `+args+` --json "$FIGURES"`)
	shell.Env = []string{"BENCH=" + launch.Build(t, "bench", "rescind/bench"), "FIGURES=" + file}

	got := outcome{Result: launch.Try(t, shell)}
	t.Logf("%s\n%s%s", command, got.Stderr, got.Stdout)

	figures, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("the bench has ended with %d, and has measured nothing", got.Code)
	}
	launch.Must(t, json.Unmarshal(figures, &got))
	return got
}
