package compare

// This file has lab size, which builds one small API with and without Rescind.

import (
	"bytes"
	"context"
	"debug/buildinfo"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
)

// sizeSources holds the programs, relative to the repository. A test beside them bounds what sqlguard may add.
const sizeSources = "cmd/internal/footprint/testdata"

// sizedProgram is one way to build the API.
type sizedProgram struct {
	key, name string
	source    string // This is a directory in sizeSources.
	flags     []string
}

// Size measures what each package that opens a guard adds to an API with pgx and golang-jwt. It needs the Go command,
// and must run inside the repository.
func Size(ctx context.Context, args []string, r *report.Result) error {
	if err := r.Parse(flag.NewFlagSet("size", flag.ContinueOnError), args); err != nil {
		return err
	}
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "rescind").Output()
	if err != nil {
		return fmt.Errorf("run this command inside the repository: %w", err)
	}
	sources := filepath.Join(strings.TrimSpace(string(root)), sizeSources)

	return fixture.With("", func(f *fixture.Fixture) error {
		guarded := filepath.Join(sources, "guarded", "main.go")
		withGossipGuard, err := overlayWith("gossipguard", guarded, f.Dir)
		if err != nil {
			return err
		}
		withAuto, err := overlayWith("auto", guarded, f.Dir)
		if err != nil {
			return err
		}
		programs := []sizedProgram{
			{key: "plain", name: "without Rescind", source: "plain"}, // The others are compared with the first.
			{key: "sqlguard", name: "sqlguard", source: "guarded"},
			{key: "gossipguard", name: "gossipguard", source: "guarded", flags: []string{"-overlay", withGossipGuard}},
			{
				key: "nodisk", name: "auto, with -tags rescind_nodisk", source: "guarded",
				flags: []string{"-overlay", withAuto, "-tags", "rescind_nodisk"},
			},
			{key: "auto", name: "auto", source: "guarded", flags: []string{"-overlay", withAuto}},
		}

		grid := report.Grid{
			Title:  "An API with pgx and golang-jwt, by the package that opens its guard",
			Prefix: "size.*.",
			Columns: []report.Label{
				{"MB", "mb"}, {"added", "added_mb"}, {"stripped, MB", "stripped_mb"}, {"added", "added_stripped_mb"},
				{"modules", "modules"}, {"added", "added_modules"},
			},
			Caption: "Programs are built with -trimpath and without cgo. Stripped ones also have -ldflags='-s -w'.",
		}
		var steps report.Steps
		for _, p := range programs {
			grid.Row(p.name, p.key)
			steps.Add(p.name, func() error { return p.measure(ctx, r, sources, filepath.Join(f.Dir, p.key)) })
		}
		err = steps.Run(ctx)
		r.Grid(grid)
		return err
	})
}

// overlayWith writes a file for "go build -overlay" into dir, and returns its path. With that overlay, the given
// source imports the package pkg in place of sqlguard.
func overlayWith(pkg, source, dir string) (string, error) {
	text, err := os.ReadFile(source)
	if err != nil {
		return "", err
	}
	changed := filepath.Join(dir, pkg+".go")
	// #nosec G703 -- the benchmark has created dir
	if err := os.WriteFile(changed, bytes.ReplaceAll(text, []byte("sqlguard"), []byte(pkg)), 0o600); err != nil {
		return "", err
	}

	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {source: changed}})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, pkg+".json")
	return path, os.WriteFile(path, overlay, 0o600)
}

// measure builds the program at the path out, and records its figures.
func (p sizedProgram) measure(ctx context.Context, r *report.Result, sources, out string) error {
	record := func(figure string, value float64) {
		r.Set("size."+p.key+"."+figure, value)
		r.Set("size."+p.key+".added_"+figure, value-r.Figures["size.plain."+figure])
	}

	for figure, ldflags := range map[string]string{"mb": "", "stripped_mb": "-s -w"} {
		cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-ldflags="+ldflags, "-o", out)
		cmd.Args = append(cmd.Args, p.flags...)
		cmd.Dir = filepath.Join(sources, p.source)
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
		if text, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build: %w\n%s", err, text)
		}
		file, err := os.Stat(out)
		if err != nil {
			return err
		}
		record(figure, float64(file.Size())/1e6)
	}

	info, err := buildinfo.ReadFile(out)
	if err != nil {
		return err
	}
	record("modules", float64(len(info.Deps)))
	return nil
}
