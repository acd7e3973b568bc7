package main

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rescind/bench/internal/report"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/releases"
)

var releasedDir = flag.String("released.dir", "",
	"directory named after a released commit, with its program rescind-bench; .ci/compat/lists sets it")

var (
	commandInUsage = regexp.MustCompile(`(?m)^  ([a-z-]+) `)
	flagInHelp     = regexp.MustCompile(`(?m)^  (-[\w.-]+)( \S)?`)
)

// releasedNames lists each command, alone and with each result of flagsIn.
const releasedNames = "testdata/released.txt"

// flagsIn returns the flags that a command's help shows. A flag that needs a value ends with "=".
func flagsIn(help string) (flags []string) {
	for _, match := range flagInHelp.FindAllStringSubmatch(help, -1) {
		name := match[1]
		if match[2] != "" {
			name += "="
		}
		flags = append(flags, name)
	}
	return flags
}

// TestWriteReleasedList is the part of .ci/compat/lists that asks a release's bench for its commands and flags.
func TestWriteReleasedList(t *testing.T) {
	if *releasedDir == "" {
		t.Skip("run .ci/compat/lists")
	}
	output := func(args ...string) string {
		text, err := exec.Command(filepath.Join(*releasedDir, "rescind-bench"), args...).CombinedOutput()
		if len(text) == 0 { // The exit code after a help varies.
			t.Fatalf("bench %v has printed nothing: %v", args, err)
		}
		return string(text)
	}

	var names []string
	for _, match := range commandInUsage.FindAllStringSubmatch(output(), -1) {
		commandName := match[1]
		names = append(names, commandName)
		for _, flagName := range flagsIn(output(commandName, "-h")) {
			names = append(names, commandName+" "+flagName)
		}
	}
	if !slices.Contains(names, "propagation -json=") {
		t.Fatalf("the test cannot read the release's help; it has found only %v", names)
	}
	releases.AddNames(t, releasedNames, names)
}

func TestReleasedCommandsAndFlagsStillExist(t *testing.T) {
	for name, release := range releases.Names(t, releasedNames) {
		commandName, flagName, isFlag := strings.Cut(name, " ")
		c, exists := find([]string{commandName})
		if exists && isFlag {
			exists = slices.Contains(flagsIn(helpOf(t, c)), flagName)
		}
		if !exists {
			t.Errorf("release %s has bench %s, which is gone; keep it, and deprecate it", release, name)
		}
	}
}

// helpOf returns what a command prints for -h. It replaces os.Stderr, so the test must not be parallel.
func helpOf(t *testing.T, c command) string {
	file, err := os.Create(filepath.Join(t.TempDir(), "help"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	defer func(original *os.File) { os.Stderr = original }(os.Stderr)
	os.Stderr = file

	_ = c.run(t.Context(), []string{"-h"}, report.New(c.name)) // The error only says that it has printed the help.
	return fixtures.ReadText(t, file.Name())
}

func TestSessionsRefusesFlagsOfBothMeanings(t *testing.T) {
	c, _ := find([]string{"sessions"})
	err := c.run(t.Context(), []string{"-callers", "2", "-server", "mariadb"}, report.New(c.name))
	if err == nil || !strings.Contains(err.Error(), "--callers selects bench issuer, which has no --server") {
		t.Errorf("the error is %v", err)
	}
}
