package report

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestCommitOfACheckout(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	git := func(args ...string) string {
		identity := []string{"-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"}
		out, err := output(dir, "git", append(identity, args...)...)
		if err != nil {
			t.Fatalf("git %v: %v", args, err)
		}
		return out
	}
	expect := func(what, want string) {
		t.Helper()
		if got := commitOf(dir); got != want {
			t.Errorf("%s has the commit %q, want %q", what, got, want)
		}
	}
	file := filepath.Join(dir, thisFile)
	write := func(text string) {
		if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	git("init")
	git("commit", "--allow-empty", "-m", "another project")
	expect("another project", "")

	write("first")
	git("add", ".")
	git("commit", "-m", "Rescind")
	revision := git("rev-parse", "HEAD")[:12]
	expect("a clean checkout", revision)

	write("second")
	expect("a changed checkout", revision+" with changes")
}

func TestOnlyGoRunTakesTheCheckoutsCommit(t *testing.T) {
	if _, err := os.Stat(filepath.Base(thisFile)); err != nil {
		t.Errorf("the constant thisFile is out of date: %v", err)
	}
	for program, want := range map[string]bool{
		"/tmp/go-build123/b001/exe/bench": true,
		"/cache/4f/4f2a-d/bench":          true,
		"/cache-of-builds/bench":          false,
		"/usr/local/bin/bench":            false,
	} {
		if got := isBuiltByGoRun(filepath.FromSlash(program), filepath.FromSlash("/cache")); got != want {
			t.Errorf("%s is built by go run: %v, want %v", program, got, want)
		}
	}
}
