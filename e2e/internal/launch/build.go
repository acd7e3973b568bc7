package launch

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

// programs holds the programs of one test binary.
var programs struct {
	dir    string   // Main creates this directory.
	builds sync.Map // The key is a program's name, and the value a func() error that builds the program once.
}

// Main runs the tests of a package, and then deletes their programs and databases. A package that builds programs
// must call it from TestMain. The tests mostly wait, so perProcessor parallel tests run at once for each
// processor.
func Main(m *testing.M, perProcessor int) {
	fixtures.RunInParallel(perProcessor)
	dir, err := os.MkdirTemp("", "rescind-e2e")
	if err != nil {
		panic(err)
	}
	programs.dir = dir
	defer os.RemoveAll(dir)
	defer sqltest.StopShared()
	m.Run()
}

// Rescind returns the path of the command rescind.
func Rescind(t testing.TB) string {
	t.Helper()
	return Build(t, "rescind", "rescind/cmd/node")
}

// NATSServer returns the path of the NATS server, in the version that the library requires.
func NATSServer(t testing.TB) string {
	t.Helper()
	return Build(t, "nats-server", "github.com/nats-io/nats-server/v2")
}

// Build returns the path of a main package's program, which gets the given name. The first call builds the program.
func Build(t testing.TB, name, pkg string) string {
	t.Helper()
	return buildOnce(t, name, func(out string) error { return proc.Build(context.Background(), pkg, out) })
}

// BuildWith is like Build, with flags for "go build".
func BuildWith(t testing.TB, name, pkg string, flags ...string) string {
	t.Helper()
	return buildOnce(t, name, func(out string) error { return goBuild(out, flags, pkg) })
}

// BuildFiles is like Build, for a program that consists of Go files from several directories.
func BuildFiles(t testing.TB, name string, files ...string) string {
	t.Helper()
	return buildOnce(t, name, func(out string) error {
		copies, err := copyInto(out+".source", files)
		if err != nil {
			return err
		}
		return goBuild(out, []string{"-ldflags=-s -w"}, copies...)
	})
}

func goBuild(out string, flags []string, sources ...string) error {
	args := slices.Concat([]string{"build"}, flags, []string{"-o", out}, sources)
	if text, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", filepath.Base(out), err, text)
	}
	return nil
}

func buildOnce(t testing.TB, name string, build func(out string) error) string {
	t.Helper()
	if programs.dir == "" {
		t.Fatal("the package's TestMain must call launch.Main")
	}
	path := filepath.Join(programs.dir, name)
	once, _ := programs.builds.LoadOrStore(name, sync.OnceValue(func() error { return build(path) }))
	Must(t, once.(func() error)())
	return path
}

func copyInto(dir string, files []string) (copies []string, err error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		path := filepath.Join(dir, filepath.Base(file))
		// #nosec G703 -- a test names the files
		if err := os.WriteFile(path, source, 0o600); err != nil {
			return nil, err
		}
		copies = append(copies, path)
	}
	return copies, nil
}
