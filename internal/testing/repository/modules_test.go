package repository_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestLibraryRequiresNoTools keeps the requirements of the other modules out of the library's go.mod. One
// import in a test of the library would be enough to raise that module in every application.
func TestLibraryRequiresNoTools(t *testing.T) {
	t.Chdir(root)
	goMod, err := os.ReadFile("go.mod")
	if err != nil {
		t.Fatal(err)
	}
	for _, module := range []string{
		"github.com/jackc/", "github.com/lib/pq", "github.com/go-sql-driver/", "sqlite", "github.com/redis/",
		"github.com/spf13/", "github.com/chromedp/", "go.opentelemetry.io/", "gonum.org/", "golang.org/x/perf",
		"google.golang.org/grpc", "github.com/envoyproxy/",
	} {
		if strings.Contains(string(goMod), module) {
			t.Errorf("go.mod requires %s; move the code that imports it to another module", module)
		}
	}
}

// TestApplicationKeepsItsVersions adds examples/hello to an application with old dependencies, and tidies the
// application's module. The test compiles nothing, but needs a module proxy or a module cache with these versions.
func TestApplicationKeepsItsVersions(t *testing.T) {
	t.Chdir(root)
	old := map[string]string{
		"github.com/jackc/pgx/v5":        "v5.7.1",
		"github.com/redis/go-redis/v9":   "v9.7.0",
		"github.com/go-sql-driver/mysql": "v1.7.1",
		"github.com/spf13/cobra":         "v1.8.0",
		"go.opentelemetry.io/otel":       "v1.31.0",
		"go.opentelemetry.io/otel/sdk":   "v1.31.0",
		"google.golang.org/grpc":         "v1.67.1",
	}
	app := application{t, t.TempDir()}
	goMod, imports := "module application\n\ngo 1.27.0\n", "package main\n"
	for module, version := range old {
		goMod += fmt.Sprintf("require %s %s\n", module, version)
		imports += fmt.Sprintf("import _ %q\n", module)
	}
	app.write("go.mod", goMod)
	app.write("imports.go", imports)
	if out, err := app.run("mod", "tidy"); err != nil {
		t.Skipf("the application's own dependencies cannot be downloaded: %v: %s", err, out)
	}

	hello, err := os.ReadFile("examples/hello/main.go")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	app.write("main.go", string(hello))
	app.mustRun("mod", "edit", "-require", "rescind@v0.0.0", "-replace", "rescind="+source)
	app.mustRun("mod", "tidy")
	modules := slices.Sorted(maps.Keys(old))
	versions := strings.Fields(app.mustRun(append([]string{"list", "-m", "-f", "{{.Version}}"}, modules...)...))
	for i, module := range modules {
		if versions[i] != old[module] {
			t.Errorf("Rescind raises %s from %s to %s", module, old[module], versions[i])
		}
	}
}

// application is a Go module outside the repository.
type application struct {
	t   *testing.T
	dir string
}

func (a application) write(name, text string) {
	a.t.Helper()
	if err := os.WriteFile(filepath.Join(a.dir, name), []byte(text), 0o600); err != nil {
		a.t.Fatal(err)
	}
}

// run runs the go command in the module. It returns the standard output, or the error output if the command fails.
func (a application) run(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(a.t.Context(), 3*time.Minute) // An unreachable proxy may never answer.
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = a.dir, &stderr
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	out, err := cmd.Output()
	if err != nil {
		return stderr.String(), err
	}
	return strings.TrimSpace(string(out)), nil
}

func (a application) mustRun(args ...string) string {
	a.t.Helper()
	out, err := a.run(args...)
	if err != nil {
		a.t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}
