package config

import (
	"encoding"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"
)

// TestFieldsOfEntries: whatever a table of fields names can be written, has a place
// of its own, is refused where it has another shape, and is shown as it was written.
func TestFieldsOfEntries(t *testing.T) {
	t.Run("tokens.issuers", func(t *testing.T) { checkFields(t, issuerFields) })
	t.Run("oauth.clients-file", func(t *testing.T) { checkFields(t, clientFields) })
	t.Run("admin.tokens-file", func(t *testing.T) { checkFields(t, adminFields) })
	t.Run("events.receivers-file", func(t *testing.T) { checkFields(t, receiverFields) })
}

func checkFields[T any](t *testing.T, fields []field[T]) {
	places := map[any]string{}
	var shared T
	for _, f := range fields {
		at := f.at(&shared)
		if other := places[at]; other != "" {
			t.Errorf("%s is kept where %s is", f.Name, other)
		}
		places[at] = f.Name
		if f.Doc == "" || strings.HasSuffix(f.Doc, ".") {
			t.Errorf("%s: describe it in one line without a full stop, not as %q", f.Name, f.Doc)
		}
		good, bad := "text", "[[x]]"
		switch at.(type) {
		case *bool:
			good, bad = "true", "maybe"
		case *[]string:
			good = "[a, b]"
		case *map[string]string:
			good, bad = "{a: b, c: d}", "[a, b]"
		case *time.Duration:
			good, bad = "1m", "1"
		case encoding.TextUnmarshaler: // what it reads is tested with its type
			continue
		}
		if len(f.words) > 0 {
			good, bad = f.words[0], "surprise"
		}
		var r entryReader
		list := readEntries(&r, "list", parsed(t, "- {"+f.Name+": "+good+"}"), fields, func(string, *T, *yaml.Node) {})
		if len(r.problems) > 0 || len(list) != 1 || reflect.ValueOf(list[0]).IsZero() {
			t.Errorf("%s: %s is %+v, with %v", f.Name, good, list, r.problems)
			continue
		}
		if got, want := written(shown(list[0], fields)), written(parsed(t, f.Name+": "+good)); got != want {
			t.Errorf("shown as %s, want %s", got, want)
		}
		readEntries(&r, "list", parsed(t, "- {"+f.Name+": "+bad+"}"), fields, func(string, *T, *yaml.Node) {})
		if len(r.problems) != 1 || r.problems[0].Key != "list[0]."+f.Name {
			t.Errorf("%s: %s has the problems %v", f.Name, bad, r.problems)
		}
	}
}

func parsed(t *testing.T, text string) *yaml.Node {
	t.Helper()
	n, _, err := parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestSecretsInListsAreNotRepeated: somebody may have written the secret itself where
// its hash belongs, or a file that is not YAML at all.
func TestSecretsInListsAreNotRepeated(t *testing.T) {
	for _, content := range []string{
		"hunter2", "- hunter2", "- {id: a, hunter2: b}", "- {id: a, introspect: hunter2}",
		"- {id: a, secret-hash: {hunter2: a}}",
		"- *hunter2", "hunter2: [", "- !hunter2 x", "- {id: a, secret-hash: [hunter2]}", "%hunter2\n---\n",
	} {
		c := Config{read: func(string) ([]byte, error) { return []byte(content), nil }}
		c.OAuth.ClientsFile = "clients.yaml"
		list, err := c.Clients()
		if err == nil || strings.Contains(err.Error(), "hunter2") || !strings.Contains(err.Error(), "clients.yaml") {
			t.Errorf("%q: %v, %v", content, list, err)
		}
	}
}
