//go:build unix

package replicas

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

// programDir is the temporary directory in which the README's program is built.
var programDir string

func TestMain(m *testing.M) {
	if settings := os.Getenv(natsSettingsVariable); settings != "" {
		serveNATS(settings)
		return
	}
	fixtures.RunInParallel(8) // The tests mostly wait.
	var err error
	if programDir, err = os.MkdirTemp("", "rescind-readme"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(programDir)
	m.Run()
}

// buildProgram builds the README's program once, and returns its path. The program's imports resolve in this module,
// because a module of its own would compile every package again under -trimpath. .ci/consumers builds such modules.
var buildProgram = sync.OnceValues(func() (string, error) {
	readme, readmeErr := os.ReadFile("../../README.md")
	resolver, resolverErr := os.ReadFile("testdata/resolver.go")
	_, rest, _ := strings.Cut(string(readme), "```go\n")
	source, _, _ := strings.Cut(rest, "```")
	program := filepath.Join(programDir, "hello")
	mainFile, resolverFile := filepath.Join(programDir, "main.go"), filepath.Join(programDir, "resolver.go")
	err := errors.Join(readmeErr, resolverErr,
		os.WriteFile(mainFile, []byte(source), 0o600), os.WriteFile(resolverFile, resolver, 0o600))
	if err != nil {
		return "", err
	}
	if _, err := runGo("build", "-ldflags=-s -w", "-o", program, mainFile, resolverFile); err != nil {
		return "", err
	}
	return program, dependOnSources(mainFile)
})

// dependOnSources opens the directories of the program's packages. "go test" caches a result until a file or directory
// that the test has opened changes, and does not see what the build has read.
func dependOnSources(mainFile string) error {
	dirs, err := runGo("list", "-deps", "-f", `{{if and .Module .Module.Main}}{{.Dir}}{{end}}`, mainFile)
	for dir := range strings.Lines(dirs) {
		_, readErr := os.ReadDir(strings.TrimSpace(dir))
		err = errors.Join(err, readErr)
	}
	return err
}

// runGo runs the go command, and returns its output.
func runGo(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("go", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", args[0], err, &stderr)
	}
	return string(out), nil
}
