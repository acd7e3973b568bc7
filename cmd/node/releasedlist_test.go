package main

// This file lists what one version of Rescind offers to programs. Each entry is a line whose first word is its kind.

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/releases"
)

var releasedDir = flag.String("released.dir", "",
	"directory named after a released commit, with its source and its binary; .ci/compat/lists sets it")

const releasedNames = "testdata/released/names.txt"

// kindsOfNames are the words with which the released names begin. Every release has names of each kind.
const kindsOfNames = "command flag setting value key variable helm route parameter status header body json cluster " +
	"member finding metric label series"

// publicSources are the directories and files whose JSON members, variables and findings reach users.
var publicSources = []string{
	"cluster/status.go", "cmd/node", "internal/base/problem", "internal/logout/receipt.go", "internal/server",
	"internal/wiring/config/print.go", "token/issuer/login.go",
}

// TestWriteReleasedList is the part of .ci/compat/lists that inspects a released commit.
func TestWriteReleasedList(t *testing.T) {
	if *releasedDir == "" {
		t.Skip("run .ci/compat/lists")
	}
	s := newSurface(t, *releasedDir, func(ctx context.Context, out io.Writer, args ...string) int {
		cmd := exec.CommandContext(ctx, filepath.Join(*releasedDir, "rescind"), args...)
		cmd.Stdout, cmd.Stderr, cmd.Env = out, out, []string{}
		cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
		if err := cmd.Run(); cmd.ProcessState == nil {
			t.Error(err)
		}
		return cmd.ProcessState.ExitCode()
	})
	s.listCommands(nil, "")
	s.listSettingValues()
	s.listEntryKeys()
	s.listDeclared(publicSources...)

	names := slices.Collect(maps.Keys(s.entries))
	for kind := range strings.FieldsSeq(kindsOfNames) {
		isOfKind := func(name string) bool { return strings.HasPrefix(name, kind) }
		if !slices.ContainsFunc(names, isOfKind) {
			t.Errorf("the test has found no name of the kind %q in the release", kind)
		}
	}
	if !t.Failed() {
		releases.WriteNames(t, releasedNames, names)
	}
}

// program runs one version of the command until it exits or ctx ends, and returns its exit code.
type program func(ctx context.Context, out io.Writer, args ...string) int

// surface collects the entries of one version.
type surface struct {
	t       *testing.T
	source  string // the root of its source tree
	program program
	entries map[string]bool
}

func newSurface(t *testing.T, source string, p program) *surface {
	return &surface{t, source, p, map[string]bool{}}
}

func (s *surface) add(words ...string) {
	s.entries[strings.Join(strings.Fields(strings.Join(words, " ")), " ")] = true
}

func (s *surface) output(args ...string) string {
	var out lockedBuffer
	s.program(s.t.Context(), &out, args...)
	return out.String()
}

func (s *surface) read(path string) []byte {
	return []byte(fixtures.ReadText(s.t, filepath.Join(s.source, path)))
}

// matches returns the groups of every match of pattern in text, in which ^ and $ stand for the ends of a line.
func matches(pattern, text string) [][]string {
	return regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1)
}

// listCommands lists the command at path, the commands below it and their flags, as the help prints them.
func (s *surface) listCommands(path []string, parentHelp string) {
	help, name := s.output(append(slices.Clone(path), "-h")...), strings.Join(path, " ")
	s.add("command", name)
	if help == parentHelp {
		return
	}
	for _, m := range matches(`^ +(?:-\w, )?(--?[a-z][\w-]*)(?: (\w+))?(?:$|\s\s)`, help) {
		s.add("flag", name, m[1], m[2])
	}
	for _, m := range matches(`^  ([a-z][a-z-]*) +\S`, help) {
		if sub := m[1]; sub != "rescind" && sub != "help" && !slices.Contains(path, sub) {
			s.listCommands(append(slices.Clone(path), sub), help)
		}
	}
}

// settings returns each setting's key, environment variable, default and description.
func (s *surface) settings() [][]string {
	return matches(`^  --([\w.-]+) \((RESCIND_\w+)(?:, default (.*))?\)\n +(.*)`, s.output("serve", "-h"))
}

// listSettingValues lists the words that a setting takes, which the error about a wrong value names.
func (s *surface) listSettingValues() {
	args := []string{"config", "check"}
	for _, m := range s.settings() {
		if m[1] != "config" {
			args = append(args, "--"+m[1], "?")
		}
	}
	for _, m := range matches(`^ +(\S+) is "\?" .*: use ((?:[\w-]+(?:, | or ))*[\w-]+ or [\w-]+)$`, s.output(args...)) {
		for _, value := range regexp.MustCompile(`, | or `).Split(m[2], -1) {
			s.add("value", m[1], value)
		}
	}
}

// entryLists are the settings that name a YAML list of entries.
var entryLists = []string{"tokens.issuers", "admin.tokens-file", "oauth.clients-file", "events.receivers-file"}

// listEntryKeys lists the keys of those entries. The error about an unknown key names them. Where it does not, the
// keys are the words of the setting's description that the program takes.
func (s *surface) listEntryKeys() {
	for _, setting := range s.settings() {
		if !slices.Contains(entryLists, setting[1]) {
			continue
		}
		candidates, refusal := setting[4], s.checkEntry(setting[1], "zzzzzzzz")
		if m := matches(`(?:no such field; use|use only the fields) (.*)`, refusal); m != nil {
			candidates = m[0][1]
		}
		if s.takesEntryKey(setting[1], "zzzzzzzz") {
			s.t.Fatalf("%s: the refusal of an unknown key is not recognised: %s", setting[1], refusal)
		}
		for _, word := range matches(`[a-z][\w-]+`, candidates) {
			if s.takesEntryKey(setting[1], word[0]) {
				s.add("key", setting[1], word[0])
			}
		}
	}
}

func (s *surface) checkEntry(setting, key string) string {
	file, value := filepath.Join(s.t.TempDir(), "list.yaml"), "null" // null fits a key of any type
	if setting == "tokens.issuers" {
		value = "x" // this list skips keys that are null
	}
	if err := os.WriteFile(file, []byte("- "+key+": "+value), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return s.output("config", "check", "--"+setting, file, "--data.dir", s.t.TempDir(), alone)
}

func (s *surface) takesEntryKey(setting, key string) bool {
	return matches(`no such field|use only the fields|entries have the fields`, s.checkEntry(setting, key)) == nil
}

// listDeclared lists everything that is compared by name. It searches the Go files at and below paths.
func (s *surface) listDeclared(paths ...string) {
	for _, m := range s.settings() {
		s.add("setting", m[1], m[2], m[3])
	}
	for _, path := range paths {
		s.listSource(path)
	}
	s.listRoutes()
	s.listMetrics()
	s.listRunningNode()
	var values map[string]any
	if err := yaml.Unmarshal(s.read("deploy/helm/rescind/values.yaml"), &values); err != nil {
		s.t.Fatal(err)
	}
	s.listHelmValues("", values)
}

func (s *surface) listHelmValues(prefix string, values map[string]any) {
	for key, value := range values {
		s.add("helm", prefix+key)
		below, _ := value.(map[string]any)
		s.listHelmValues(prefix+key+".", below)
	}
}

// listSource lists what the OpenAPI document leaves out: the members of --json output, the routes of 'dev', the
// environment variables of the client commands, and the names of findings.
func (s *surface) listSource(top string) {
	comment := regexp.MustCompile(`// .*`)
	patterns := map[string]*regexp.Regexp{
		"member":   regexp.MustCompile(`json:"(\w+)`),
		"pattern":  regexp.MustCompile(`"([A-Z]+ /demo/\w+)"`),
		"variable": regexp.MustCompile(`"(RESCIND_\w+)"`),
		"finding": regexp.MustCompile(
			`"([a-z-]+)",\s+(?:Notice|Warning|Critical)|down\("([a-z-]+)"|` +
				`"([a-z-]+)": \{\s+severity:`), // The last form is a row in the tables of package diagnosis.
	}
	err := filepath.WalkDir(filepath.Join(s.source, top), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && slices.Contains([]string{".git", ".ci", "bench", "examples", "testdata"}, d.Name()) {
			return filepath.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		code := comment.ReplaceAllString(string(text), "")
		for kind, pattern := range patterns {
			for _, m := range pattern.FindAllStringSubmatch(code, -1) {
				s.add(kind, strings.Join(m[1:], ""))
			}
		}
		return err
	})
	if err != nil {
		s.t.Fatal(err)
	}
}

// listMetrics lists the names, types and labels of the generated reference, which another test holds against the
// node's registry.
func (s *surface) listMetrics() {
	page := s.read("docs/reference/metrics.md")
	for _, m := range matches("^\\| `(rescind_\\w+)` \\| (\\w+) \\| (.*?) \\|", string(page)) {
		s.add("metric", m[1], m[2])
		for _, label := range matches(`\w+`, m[3]) {
			s.add("label", m[1], label[0])
		}
	}
}

// listRunningNode lists what a node of 'rescind dev' shows: the members of GET /v1/cluster, which the OpenAPI document
// describes only in part, and the label values of its metrics, except those that name a node, a build or a bucket.
func (s *surface) listRunningNode() {
	url, admin := startDev(s.t, s.program, "--nodes", "2")
	var view map[string]any
	fixtures.Eventually(s.t, "the node lists its peer", func() bool {
		_, body := request(s.t, "GET", url+"/v1/cluster", admin)
		return json.Unmarshal([]byte(body), &view) == nil && strings.Contains(body, `"members":[{`)
	})
	delete(view, "problems") // they come and go
	s.listValue("cluster $", view)

	_, page := request(s.t, "GET", url+"/metrics", "")
	for _, series := range matches(`^(rescind_\w+)\{(.*)\} `, page) {
		for _, label := range matches(`(\w+)="(.*?)"`, series[2]) {
			if !slices.Contains([]string{"peer", "node", "version", "goversion", "le"}, label[1]) {
				s.add("series", series[1], label[0])
			}
		}
	}
}

func (s *surface) listValue(name string, value any) {
	s.add(name)
	switch value := value.(type) {
	case map[string]any:
		for key, member := range value {
			s.listValue(name+"."+key, member)
		}
	case []any:
		for _, item := range value {
			if _, isObject := item.(map[string]any); isObject {
				s.listValue(name+"[]", item)
			}
		}
	}
}

// startDev runs 'rescind dev' until the test ends, and returns the URL of its first node and the admin token.
func startDev(t *testing.T, p program, flags ...string) (url, admin string) {
	var out lockedBuffer
	done := make(chan struct{})
	go func() {
		defer close(done)
		p(t.Context(), &out, append([]string{"dev", "--http", "127.0.0.1:0"}, flags...)...)
	}()
	t.Cleanup(func() { <-done })
	fixtures.Eventually(t, "dev prints its guide", func() bool { return strings.Contains(out.String(), "admin token") })
	return matches(`node1 +(http://\S+)`, out.String())[0][1], matches(`admin token (\w+)`, out.String())[0][1]
}

// openAPI is a node of the OpenAPI document, together with the document in which its references are resolved.
type openAPI struct{ document, node any }

// at returns the member key of the node, which may be absent.
func (o openAPI) at(key string) openAPI {
	object, _ := o.node.(map[string]any)
	return o.resolve(object[key])
}

func (o openAPI) resolve(node any) openAPI {
	object, _ := node.(map[string]any)
	ref, isRef := object["$ref"].(string)
	if !isRef {
		return openAPI{o.document, node}
	}
	target := openAPI{o.document, o.document}
	for _, key := range strings.Split(ref, "/")[1:] {
		target = target.at(key)
	}
	return target
}

func (o openAPI) keys() []string {
	object, _ := o.node.(map[string]any)
	return slices.Collect(maps.Keys(object))
}

func (o openAPI) items() (items []openAPI) {
	list, _ := o.node.([]any)
	for _, item := range list {
		items = append(items, o.resolve(item))
	}
	return items
}

// listRoutes lists every route with its parameters, status codes, headers, JSON members and enumerated values.
func (s *surface) listRoutes() {
	var document any
	if err := json.Unmarshal(s.read("internal/server/httpapi/openapi.json"), &document); err != nil {
		s.t.Fatal(err)
	}
	paths := openAPI{document, document}.at("paths")
	for _, path := range paths.keys() {
		for _, method := range paths.at(path).keys() {
			if operation := paths.at(path).at(method); operation.at("responses").node != nil {
				s.listRoute(strings.ToUpper(method)+" "+path, operation, paths.at(path).at("parameters").items())
			}
		}
	}
}

func (s *surface) listRoute(route string, operation openAPI, shared []openAPI) {
	s.add("route", route)
	for _, p := range append(shared, operation.at("parameters").items()...) {
		s.listSchema(fmt.Sprint("parameter ", route, " ", p.at("in").node, " ", p.at("name").node), p.at("schema"), 0)
	}
	s.listBody(route+" request", operation.at("requestBody"))
	for _, status := range operation.at("responses").keys() {
		response := operation.at("responses").at(status)
		s.add("status", route, status)
		for _, header := range response.at("headers").keys() {
			s.add("header", route, status, header)
		}
		s.listBody(route+" "+status, response)
	}
}

func (s *surface) listBody(where string, body openAPI) {
	for _, mediaType := range body.at("content").keys() {
		s.add("body", where, mediaType)
		name := "json " + where + " $"
		if mediaType == "application/problem+json" {
			name = "json problem $" // all routes share one schema
		}
		s.listSchema(name, body.at("content").at(mediaType).at("schema"), 0)
	}
}

func (s *surface) listSchema(name string, schema openAPI, depth int) {
	const maxDepth = 8 // a schema may contain itself
	if schema.node == nil || depth > maxDepth {
		return
	}
	s.add(name)
	for _, value := range schema.at("enum").items() {
		s.add(name, "=", fmt.Sprint(value.node))
	}
	for _, key := range schema.at("properties").keys() {
		s.listSchema(name+"."+key, schema.at("properties").at(key), depth+1)
	}
	s.listSchema(name+"[]", schema.at("items"), depth+1)
	s.listSchema(name+".*", schema.at("additionalProperties"), depth+1)
	for _, combination := range []string{"allOf", "anyOf", "oneOf"} {
		for _, part := range schema.at(combination).items() {
			s.listSchema(name, part, depth+1)
		}
	}
}
