//go:build unix

package integration

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"rescind/internal/testing/fixtures"
)

// moduleDir is the temporary module in which the README's program is built.
var moduleDir string

func TestMain(m *testing.M) {
	fixtures.RunInParallel(8) // The tests mostly wait.
	var err error
	if moduleDir, err = os.MkdirTemp("", "rescind-readme"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(moduleDir)
	m.Run()
}

// buildProgram builds the README's program once, and returns its path.
var buildProgram = sync.OnceValues(func() (string, error) {
	checkout, err := filepath.Abs("../../..")
	if err != nil {
		return "", err
	}
	read := func(name string) string {
		text, readErr := os.ReadFile(filepath.Join(checkout, name))
		err = errors.Join(err, readErr)
		return string(text)
	}
	_, rest, _ := strings.Cut(read("README.md"), "```go\n")
	source, _, _ := strings.Cut(rest, "```")
	// The module starts from the checkout's requirements, because "go mod tidy" would need the network.
	for name, text := range map[string]string{
		"main.go":     source,
		"resolver.go": read("guard/auto/integration/testdata/resolver.go"),
		"go.mod":      read("go.mod"),
		"go.sum":      read("go.sum"),
	} {
		err = errors.Join(err, os.WriteFile(filepath.Join(moduleDir, name), []byte(text), 0o600))
	}
	if err != nil {
		return "", err
	}
	_, err = runGo("mod", "edit", "-module", "hello", "-require", "rescind@v0.0.0", "-replace", "rescind="+checkout)
	if err != nil {
		return "", err
	}
	if _, err := runGo("build", "-ldflags=-s -w"); err != nil {
		return "", err
	}
	return filepath.Join(moduleDir, "hello"), dependOnSources()
})

// dependOnSources opens the directories of the program's packages. "go test" caches a result until a file or directory
// that the test has opened changes, and does not see what the build has read.
func dependOnSources() error {
	dirs, err := runGo("list", "-deps", "-f", `{{if and .Module .Module.Replace}}{{.Dir}}{{end}}`)
	for dir := range strings.Lines(dirs) {
		_, readErr := os.ReadDir(strings.TrimSpace(dir))
		err = errors.Join(err, readErr)
	}
	return err
}

// runGo runs the go command in the temporary module, and returns its output.
func runGo(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Stderr = moduleDir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", args[0], err, &stderr)
	}
	return string(out), nil
}
