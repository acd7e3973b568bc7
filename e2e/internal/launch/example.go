package launch

import (
	"path/filepath"
	"testing"
)

// Example is like Build, for a directory of the module examples. It names the program's files, as the Dockerfile does.
// The program then gets this workspace's packages, which have been compiled already.
func Example(t testing.TB, name string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join("..", "..", "examples", name, "*.go"))
	Must(t, err)
	return buildOnce(t, "example-"+name, func(out string) error {
		return goBuild(out, []string{"-ldflags=-s -w"}, files...)
	})
}

// Service is like Build, for a program of examples/services.
func Service(t testing.TB, name string) string {
	t.Helper()
	return BuildWith(t, name, "./services/"+name, "-C", "../../examples", "-tags=rescind_nodisk", "-ldflags=-s -w")
}
