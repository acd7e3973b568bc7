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

	"rescind/bench/internal/cli"
	"rescind/bench/internal/report"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/releases"
)

var releasedDir = flag.String("released.dir", "",
	"directory named after a released commit, with its program rescind-bench; .ci/compat/lists sets it")

var flagInHelp = regexp.MustCompile(`(?m)^  (-[\w.-]+)( \S)?`)

// releasedNames lists each promised command, alone and with each result of flagsIn.
const releasedNames = "testdata/released.txt"

// promisedCommands are the commands that the manual shows to users. The others may change.
var promisedCommands = []string{"propagation", "load"}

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

// TestWriteReleasedList is the part of .ci/compat/lists that asks a release's bench for its flags.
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
	for _, commandName := range promisedCommands {
		names = append(names, commandName)
		for _, flagName := range flagsIn(output(commandName, "-h")) {
			names = append(names, commandName+" "+flagName)
		}
	}
	if !slices.Contains(names, "propagation -json=") {
		t.Fatalf("the test cannot read the release's help; it has found only %v", names)
	}
	releases.WriteNames(t, releasedNames, names)
}

func TestReleasedCommandsAndFlagsStillExist(t *testing.T) {
	for _, name := range releases.Names(t, releasedNames) {
		commandName, flagName, isFlag := strings.Cut(name, " ")
		i := slices.IndexFunc(program.Commands, func(c cli.Command) bool { return c.Name == commandName })
		exists := i >= 0
		if exists && isFlag {
			exists = slices.Contains(flagsIn(helpOf(t, program.Commands[i])), flagName)
		}
		if !exists {
			t.Errorf("bench %s is gone; keep it, or give an upgrade step and delete its line in %s", name, releasedNames)
		}
	}
}

// helpOf returns what a command prints for -h. It replaces os.Stderr, so the test must not be parallel.
func helpOf(t *testing.T, c cli.Command) string {
	file, err := os.Create(filepath.Join(t.TempDir(), "help"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	defer func(original *os.File) { os.Stderr = original }(os.Stderr)
	os.Stderr = file

	_ = c.Run(t.Context(), []string{"-h"}, report.New(c.Name)) // The error only says that it has printed the help.
	return fixtures.ReadText(t, file.Name())
}
