package config

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// unitEnvironment returns the variables that systemd gives to the shipped unit, with root in place of /var/lib.
func unitEnvironment(t *testing.T, root string) (environ []string) {
	unit, err := os.ReadFile("../../../deploy/systemd/rescind.service")
	if err != nil {
		t.Fatal(err)
	}
	setting := regexp.MustCompile(`(?m)^(Environment|StateDirectory)=(.*)$`)
	for _, m := range setting.FindAllStringSubmatch(string(unit), -1) {
		if m[1] == "StateDirectory" {
			m[2] = "STATE_DIRECTORY=/var/lib/" + m[2]
		}
		environ = append(environ, strings.ReplaceAll(m[2], "/var/lib", root))
	}
	return environ
}

func TestDataDirUnderSystemd(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("systemd's variables hold Unix paths")
	}
	root := t.TempDir()
	environ, state, other := unitEnvironment(t, root), filepath.Join(root, "rescind"), filepath.Join(root, "other")
	t.Chdir(root)
	expect := func(want string, environ []string, file string) {
		t.Helper()
		if got := mustLoad(t, nil, environ, file).Data.Dir; got != want {
			t.Errorf("%q with %q: data.dir is %q, want %q", file, environ, got, want)
		}
	}
	use := func(dir string) {
		t.Helper()
		if os.MkdirAll(dir, 0o700) != nil || os.WriteFile(filepath.Join(dir, "LOCK"), nil, 0o600) != nil {
			t.Fatal("cannot create", dir)
		}
	}
	moved := "data: {dir: " + other + "}"
	expect(state, environ, "")
	expect(other, environ, moved)
	expect("", environ, "store: {kind: memory}")
	expect(state, []string{"STATE_DIRECTORY=/var/lib/app:" + state}, "")
	expect("", []string{"STATE_DIRECTORY=/var/lib/app"}, "")

	use(state)
	expect(state, environ, "data: {dir: "+state+"}")
	if _, err := load(nil, environ, moved); err == nil || !strings.Contains(err.Error(), "move the files") {
		t.Errorf("a data.dir that leaves the revocations behind: %v", err)
	}
	use(other)
	expect(other, environ, moved)

	use("rescind-data")
	_, err := Loader{Environ: environ, StartsNode: true}.Load()
	if err == nil || !strings.Contains(err.Error(), filepath.Join(root, "rescind-data")) {
		t.Errorf("a unit whose working directory holds the revocations: %v", err)
	}
}
