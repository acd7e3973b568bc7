package config

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var updateReference = flag.Bool("update-reference", false, "regenerate the page of settings and the list of keys")

// TestReferencePage: the page of settings is made from their tables.
func TestReferencePage(t *testing.T) {
	expectGenerated(t, "../../../docs/reference/configuration.md", referencePage())
}

// Package settingtext cannot import the settings, so it has a list of their keys.
func TestReferenceListOfKeys(t *testing.T) {
	var keys strings.Builder
	for _, s := range Settings() {
		fmt.Fprintln(&keys, s.Key)
	}
	expectGenerated(t, "../settingtext/keys.txt", keys.String())
}

func expectGenerated(t *testing.T, path, want string) {
	t.Helper()
	if *updateReference {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s is not what the settings are (%v); run: "+
			"go test ./internal/wiring/config -run TestReference -update-reference", path, err)
	}
}

func referencePage() string {
	var b strings.Builder
	b.WriteString(`# Settings of ` + "`rescind serve`" + `

<!-- made by: go test ./internal/wiring/config -run TestReferencePage -update-reference -->

Each setting is a key in the YAML file, nested below its section, an environment variable and a flag: ` +
		"`http.addr`" + ` is
` + "`--http.addr`" + ` and ` + "`RESCIND_HTTP_ADDR`" +
		`. Flags override environment variables, which override the file.
` + "`--config`" + ` or ` + "`RESCIND_CONFIG`" + ` names the file. An empty environment variable counts as not set,
except that an empty ` + "`store.url`" + ` or ` + "`store.url-file`" + ` is an error unless another store is named.
` + "`rescind config check`" + ` lists every mistake. There is a commented [example file](node.yaml).

A duration has a unit: ms, s, m, h, or d for a day of 24 hours. Examples are 500ms, 30d and 1d12h.
A choice among words, such as a log level, ignores letter case.

*Reload* says what a running node does about a new value: it applies it, or a restart is required.

*Auto* marks the settings that a Go program takes from its environment with ` + "`auto.Open`" + `. It reads them once,
and fails if any other is set. ` + "`gossipguard.Open`" + ` takes the same, except those of the admin API,
of a follower, and of a store on disk or in JetStream.

` + "`RESCIND_CLUSTER_KEY`" + ` holds the cluster key itself, for platforms without secret files. It is never a flag or a
key of the file, and is never printed.
`)
	section := ""
	var lists []Setting
	for _, s := range bySection() {
		if name, _, _ := strings.Cut(s.Key, "."); name != section {
			section = name
			fmt.Fprintf(&b, "\n## %s\n\n", name)
			b.WriteString("| setting, variable, flag | default | reload | auto | meaning |\n|---|---|---|---|---|\n")
		}
		reload, standard, doc := "restart", "", cell(s.Doc)
		if s.Live {
			reload = "applied"
		}
		if s.Default != "" {
			standard = "`" + s.Default + "`"
		}
		if s.Entry != nil {
			lists = append(lists, s)
			doc += fmt.Sprintf("; [its fields](#%s)", anchor(s.Key))
		}
		auto := ""
		if s.Auto {
			auto = "yes"
		}
		fmt.Fprintf(&b, "| `%s`<br>`%s`<br>`--%[1]s` | %[3]s | %s | %s | %s |\n", s.Key, s.Env, standard, reload, auto, doc)
	}
	for _, s := range lists {
		fmt.Fprintf(&b, "\n## Entries of `%s`\n\n| field | meaning |\n|---|---|\n", s.Key)
		for _, f := range s.Entry {
			fmt.Fprintf(&b, "| `%s` | %s |\n", f.Name, cell(f.Doc))
		}
	}
	return b.String()
}

// bySection returns the settings with those of each section together.
func bySection() []Setting {
	all := Settings()
	place := func(s Setting) int {
		section, _, _ := strings.Cut(s.Key, ".")
		return slices.IndexFunc(all, func(first Setting) bool { return strings.HasPrefix(first.Key, section+".") })
	}
	return slices.SortedStableFunc(slices.Values(all), func(a, b Setting) int { return place(a) - place(b) })
}

// cell escapes what ends a cell of a table.
func cell(s string) string { return strings.ReplaceAll(s, "|", `\|`) }

// anchor is how readers of Markdown name the heading of a list.
func anchor(key string) string { return "entries-of-" + strings.ReplaceAll(key, ".", "") }
