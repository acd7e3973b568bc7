package report

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
)

// thisFile is this file's path in the repository. A checkout without it belongs to another project.
const thisFile = "bench/internal/report/commit.go"

// describeCommit returns the text that a result has for a commit.
func describeCommit(revision string, isModified bool) string {
	revision = revision[:min(12, len(revision))]
	if isModified {
		return revision + " with changes"
	}
	return revision
}

// stampedCommit returns the commit that 'go build' has recorded in the program, or "".
func stampedCommit(info *debug.BuildInfo) string {
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	return describeCommit(settings["vcs.revision"], settings["vcs.modified"] == "true")
}

// commitOfGoRun returns the commit of the working directory if 'go run' has started the program, and otherwise "". 'go
// run' records no commit, but has just compiled the checkout. Any other program may be older than the checkout.
var commitOfGoRun = sync.OnceValue(func() string {
	program, err := os.Executable()
	if err != nil {
		return ""
	}
	cache, _ := output(".", "go", "env", "GOCACHE") // Without Go, the cache is "".
	if !isBuiltByGoRun(program, cache) {
		return ""
	}
	return commitOf(".")
})

// isBuiltByGoRun reports whether program lies in the go command's temporary directory or in its cache.
func isBuiltByGoRun(program, cache string) bool {
	const separator = string(filepath.Separator)
	isCached := cache != "" && strings.HasPrefix(program, filepath.Clean(cache)+separator)
	return isCached || strings.Contains(program, separator+"go-build")
}

// commitOf returns the commit of the checkout of Rescind that contains dir, or "" if there is none.
func commitOf(dir string) string {
	if _, err := output(dir, "git", "cat-file", "-e", "HEAD:"+thisFile); err != nil {
		return ""
	}
	revision, err := output(dir, "git", "rev-parse", "HEAD")
	if err != nil {
		return ""
	}
	changes, err := output(dir, "git", "--no-optional-locks", "status", "--porcelain")
	if err != nil {
		return ""
	}
	return describeCommit(revision, changes != "")
}

func output(dir, program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	return strings.TrimSpace(string(out)), err
}
