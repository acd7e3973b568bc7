package proc

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
)

// Build writes the program of a main package to the path out, without debug information.
//
// Several test packages need the same program, and linking it takes seconds. The build cache keeps a linked program for
// "go run" but not for "go build", so Build has "go run" copy the program instead of starting it.
func Build(ctx context.Context, pkg, out string) error {
	args := []string{"run", "-exec", "cp", pkg, out}
	if runtime.GOOS == "windows" { // There is no cp.
		args = []string{"build", "-ldflags=-s -w", "-o", out, pkg}
	}
	if text, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", pkg, err, text)
	}
	return nil
}
