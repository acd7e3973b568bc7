package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rescind/bench/internal/report"
)

// TestQuickFlagsAreKnown: bench all runs each part with flags that it has.
func TestQuickFlagsAreKnown(t *testing.T) {
	names := parts(true)
	if slices.Contains(names, "regions") || !slices.Contains(parts(false), "regions") {
		t.Error("regions takes a minute: it is for the long page")
	}
	if !slices.Contains(parts(false), "fleet") {
		t.Error("the full bench all leaves fleet out")
	}
	for _, name := range []string{"propagation", "check", "memory", "verify", "simulate"} {
		if !slices.Contains(names, name) {
			t.Errorf("bench all leaves %s out", name)
		}
	}
	if names[0] != "replicas" {
		t.Errorf("the page begins with %s", names[0])
	}
	for _, name := range parts(false) {
		c, _ := find([]string{name})
		err := c.run(t.Context(), []string{"--quick", "stray"}, report.New(name))
		if err == nil || !strings.Contains(err.Error(), "unexpected argument") {
			t.Errorf("bench %s --quick: %v", name, err)
		}
	}
}

// TestOnePageFromSeveralFiles: figures and settings of parts are found in the
// whole, and a page is made from files.
func TestOnePageFromSeveralFiles(t *testing.T) {
	dir := t.TempDir()
	whole := report.New("all")
	var files []string
	for _, name := range []string{"propagation", "check"} {
		r := report.New(name)
		r.Title = "The part " + name
		r.Settings("rate", 200)
		r.Rounds(name+".p50_ms", []float64{1, 2, 3})
		file := filepath.Join(dir, name+".json")
		if err := (report.Output{JSON: file}).Write(r); err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
		whole.Include(r)
	}
	if whole.Figures["check.p50_ms"] != 2 || len(whole.Samples["propagation.p50_ms"]) != 3 ||
		whole.Setting["check.rate"] != 200 {
		t.Errorf("%v, %v", whole.Figures, whole.Setting)
	}
	fromWhole, fromFiles := filepath.Join(dir, "whole.html"), filepath.Join(dir, "files.html")
	if err := (report.Output{HTML: fromWhole, JSON: filepath.Join(dir, "whole.json")}).Write(whole); err != nil {
		t.Fatal(err)
	}
	if err := runPage(t.Context(), append([]string{"--out", fromFiles}, files...), report.New("page")); err != nil {
		t.Fatal(err)
	}
	a, _ := os.ReadFile(fromWhole)
	b, _ := os.ReadFile(fromFiles)
	for _, part := range []string{"The part propagation", "The part check"} {
		if !bytes.Contains(a, []byte(part)) || !bytes.Contains(b, []byte(part)) {
			t.Errorf("a page lacks %q", part)
		}
	}
	var doc struct{ Figures map[string]float64 }
	text, err := os.ReadFile(filepath.Join(dir, "whole.json"))
	if err == nil {
		err = json.Unmarshal(text, &doc)
	}
	if err != nil || len(doc.Figures) != 2 {
		t.Errorf("%v: %v", err, doc.Figures)
	}
}
