package proc

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// BuildAgainst builds a program of one file with the packages of another commit. The file's path begins at the top of
// the repository, and out is absolute. If the clone lacks the commit, the error is *Missing.
func BuildAgainst(ctx context.Context, commit, file, out string) error {
	if exec.CommandContext(ctx, "git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		return &Missing{What: fmt.Sprintf("the working directory is in no clone with the commit %q", commit)}
	}
	top, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return err
	}
	root := strings.TrimSpace(string(top))

	source, err := os.MkdirTemp("", "rescind-release")
	if err != nil {
		return err
	}
	defer os.RemoveAll(source)
	archive := filepath.Join(source, "source.tar")

	for _, line := range [][]string{
		{"git", "-C", root, "archive", "--output", archive, commit},
		{"tar", "-C", source, "-xf", archive},
		{"go", "-C", source, "build", "-trimpath", "-ldflags=-s -w", "-o", out, filepath.Join(root, file)},
	} {
		if text, err := exec.CommandContext(ctx, line[0], line[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("build %s with the commit %s: %w\n%s", filepath.Base(out), commit, err, text)
		}
	}
	return nil
}
