//go:build unix

package docs_test

import (
	"net"
	"slices"
	"strings"
	"testing"
)

func TestReadmeShowsTheExampleService(t *testing.T) {
	_, program, _ := strings.Cut(read(t, "examples/api/main.go"), "\n") // without the package comment
	if !slices.Contains(goBlocks(read(t, "README.md")), program) {
		t.Error("the Go program in README.md differs from examples/api/main.go")
	}
}

// TestTutorialsInTheReadme does the three steps of "Try it". Each terminal of the reader is a job of one shell.
func TestTutorialsInTheReadme(t *testing.T) {
	t.Run("readme", func(t *testing.T) {
		steps := []step{{commands: `set -m
go run ./cmd/node dev >"$TMPDIR/dev.log" &
DEV=$!
curl -fs --retry 600 --retry-delay 1 --retry-all-errors -o /dev/null localhost:8080/readyz
ADMIN=$(sed -n 's/.*with the admin token //p' "$TMPDIR/dev.log")
sh -c "$(grep -A1 '^Start three replicas' "$TMPDIR/dev.log" | tail -1)" &
REPLICAS=$!
for port in 9001 9002 9003; do
  curl -s --retry 120 --retry-delay 1 --retry-connrefused -o /dev/null localhost:$port
done
`}}
		for _, m := range codeBlock.FindAllStringSubmatch(read(t, "README.md"), -1) {
			if m[1] != "console" {
				continue
			}
			for _, pasted := range strings.Split("\n"+m[2], "\n$ ")[1:] {
				commands, want, _ := strings.Cut(pasted, "\n")
				steps = append(steps, step{commands + "\n", want})
			}
		}
		if len(steps) == 1 {
			t.Fatal("README.md has no console block")
		}
		if !*runTutorials {
			t.Skip("run .ci/step tutorials")
		}
		for _, port := range []string{"8080", "8081", "8082", "9001", "9002", "9003"} {
			l, err := net.Listen("tcp", "127.0.0.1:"+port)
			if err != nil {
				t.Skipf("the README needs port %s: %v", port, err)
			}
			l.Close()
		}
		steps = append(steps, step{commands: "kill -INT -- -$DEV ${REPLICAS:+-$REPLICAS}\n"}) // as Ctrl-C does
		for i, got := range paste(t, steps) {
			if s := steps[i]; s.want != "" && !matches(got, s.want) {
				t.Errorf("%s\nprinted\n%s\nbut the README shows\n%s", s.commands, got, s.want)
			}
		}
	})
}
