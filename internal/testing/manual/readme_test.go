//go:build unix

package manual_test

import (
	"slices"
	"strings"
	"testing"
)

// e2e/samples, examples/replicas and the Go tutorial run this program.
func TestReadmeShowsTheExampleService(t *testing.T) {
	_, program, _ := strings.Cut(read(t, "examples/quickstart/main.go"), "\n") // without the package comment
	if !slices.Contains(goBlocks(read(t, "README.md")), program) {
		t.Error("the Go program in README.md differs from examples/quickstart/main.go")
	}
}

// TestTutorialsWithinPages pastes the commands of single sections.
func TestTutorialsWithinPages(t *testing.T) {
	t.Run("in-memory", func(t *testing.T) {
		text := section(t, "docs/library/in-memory.md", "Try it")
		tryOut(t, tutorialPort.FindAllString(text, -1), stepsOf(t, text))
	})
	t.Run("followers", func(t *testing.T) {
		steps := stepsOf(t, section(t, "docs/server/go-nodes.md", "Follow a cluster"))
		tryOut(t, []string{"7947", "8080", "8081", "8082", "9001"}, steps)
	})
}
