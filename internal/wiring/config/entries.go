package config

import (
	"encoding"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	userduration "rescind/internal/base/duration"
	"rescind/internal/wiring/settingtext"
)

// Field describes one field of the entries of a list, such as tokens.issuers.
type Field struct {
	Name string
	Doc  string // one line
}

// field is a Field of entries of type T, and where it goes.
type field[T any] struct {
	Field

	// at returns a pointer to the value: a *string, *bool, *[]string, *time.Duration, *map[string]string or an
	// encoding.TextUnmarshaler.
	at func(*T) any

	words []string // that a string may be; none: any
}

// in returns a row of a table of fields. It is all that a new field needs beside
// its use: the reader, the help, Print and the reference page follow the table.
func in[T any](name string, at func(*T) any, doc string, words ...string) field[T] {
	return field[T]{Field{name, doc}, at, words}
}

// described returns what a table tells its readers.
func described[T any](fields []field[T]) []Field {
	all := make([]Field, len(fields))
	for k, f := range fields {
		all[k] = f.Field
	}
	return all
}

func names[T any](fields []field[T]) []string {
	all := make([]string, len(fields))
	for k, f := range fields {
		all[k] = f.Name
	}
	return all
}

// entryReader collects what is wrong with the entries of one list.
type entryReader struct {
	file     string
	secret   bool // entries hold what no problem may repeat
	problems []Problem
}

func (r *entryReader) bad(key, text string, n *yaml.Node, want string) {
	if settingtext.TooMany(r.problems) {
		return
	}
	if r.secret {
		text = ""
	}
	r.problems = append(r.problems, Problem{
		Key: key, Value: settingtext.Repeatable(text), Source: at(r.file, n.Line), Want: want,
	})
}

// badField is bad for the field name of the entry n, which has the given key.
func (r *entryReader) badField(key, name, text string, n *yaml.Node, want string) {
	r.bad(key+"."+name, text, fieldOf(n, name), want)
}

// fieldOf returns the value of a field of n, or n itself where it has none.
func fieldOf(n *yaml.Node, name string) *yaml.Node {
	for k := 0; k+1 < len(n.Content); k += 2 {
		if n.Content[k].Value == name {
			return n.Content[k+1]
		}
	}
	return n
}

// readEntries reads the list root of the setting key. check may complete an entry
// and report what does not fit together; it sees only those that could be read.
func readEntries[T any](r *entryReader, key string, root *yaml.Node, fields []field[T],
	check func(key string, entry *T, n *yaml.Node)) []T {
	if root.Kind != yaml.SequenceNode {
		r.bad(key, "", root, "use a list whose entries have "+strings.Join(names(fields), ", "))
		return nil
	}
	var all []T
	for k, n := range root.Content {
		if settingtext.TooMany(r.problems) {
			break
		}
		var entry T
		key := fmt.Sprintf("%s[%d]", key, k)
		if readEntry(r, key, n, fields, &entry) {
			check(key, &entry, n)
			all = append(all, entry)
		}
	}
	return all
}

// readEntry returns false where further checks would only repeat what it reported.
func readEntry[T any](r *entryReader, key string, n *yaml.Node, fields []field[T], entry *T) bool {
	known := names(fields)
	if n.Kind != yaml.MappingNode {
		r.bad(key, "", n, "use an entry with "+strings.Join(known, ", "))
		return false
	}
	before := len(r.problems)
	seen := map[string]bool{}
	for k := 0; k+1 < len(n.Content) && !settingtext.TooMany(r.problems); k += 2 {
		name, v := n.Content[k], n.Content[k+1]
		row := slices.Index(known, name.Value)
		switch {
		case seen[name.Value]:
			r.bad(key+"."+settingtext.RepeatableName(name.Value), "", name, "use each key once")
		case row < 0:
			where := key + "." + settingtext.RepeatableName(name.Value)
			want := "there is no such field; use " + strings.Join(known, ", ")
			if near := Nearest(name.Value, known); near != "" {
				want = "there is no such field; did you mean " + near + "?"
			} else if r.secret {
				where, want = key, "use only the fields "+strings.Join(known, ", ")
			}
			r.bad(where, "", name, want)
		case !isNull(v):
			if namesFile(name.Value) {
				locateAll(v, r.file)
			}
			if want := fields[row].read(entry, v); want != "" {
				r.bad(key+"."+name.Value, v.Value, v, want)
			}
		}
		seen[name.Value] = true
	}
	return len(r.problems) == before
}

// read stores v in entry. If v is invalid, the result describes the expected form.
func (f field[T]) read(entry *T, v *yaml.Node) (want string) {
	plain := v.Kind == yaml.ScalarNode
	switch to := f.at(entry).(type) {
	case *[]string:
		if plain {
			*to = []string{v.Value}
			return ""
		}
		all, ok := strs(v)
		if v.Kind != yaml.SequenceNode || !ok {
			return "use a list of plain values"
		}
		*to = all
	case *map[string]string:
		all, ok := strs(v)
		if v.Kind != yaml.MappingNode || !ok {
			return "use names with one plain value each, such as {department: X-Auth-Department}"
		}
		*to = map[string]string{}
		for k := 0; k < len(all); k += 2 {
			if _, again := (*to)[all[k]]; again {
				return "use each name once"
			}
			(*to)[all[k]] = all[k+1]
		}
	case *bool:
		var ok bool
		if *to, ok = parseBool(v.Value); !plain || !ok {
			return "use true or false"
		}
	case *time.Duration:
		d, err := userduration.Parse(v.Value)
		if !plain || err != nil || d < 0 {
			return "use " + userduration.Form
		}
		*to = d
	case encoding.TextUnmarshaler:
		if !plain {
			return "use a single value"
		}
		if err := to.UnmarshalText([]byte(v.Value)); err != nil {
			return "use " + err.Error()
		}
	case *string:
		text := settingtext.Spell(v.Value, f.words)
		switch {
		case !plain:
			return "use a single value"
		case len(f.words) > 0 && !slices.Contains(f.words, text):
			return "use " + strings.Join(f.words, " or ")
		}
		*to = text
	}
	return ""
}

// shown returns entry as it would be written, without the fields that are not set.
func shown[T any](entry T, fields []field[T]) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode}
	for _, f := range fields {
		if v := f.show(&entry); v != nil {
			n.Content = append(n.Content, scalar(f.Name), v)
		}
	}
	return n
}

// show returns nil for a field that is not set.
func (f field[T]) show(entry *T) *yaml.Node {
	text := ""
	switch from := f.at(entry).(type) {
	case *[]string:
		if len(*from) == 0 {
			return nil
		}
		return list(*from)
	case *map[string]string:
		if len(*from) == 0 {
			return nil
		}
		n := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
		for _, name := range slices.Sorted(maps.Keys(*from)) {
			n.Content = append(n.Content, scalar(name), scalar((*from)[name]))
		}
		return n
	case *bool:
		if *from {
			text = "true"
		}
	case *time.Duration:
		if *from != 0 {
			text = settingtext.Short(*from)
		}
	case encoding.TextMarshaler:
		b, _ := from.MarshalText()
		text = string(b)
	case *string:
		text = *from
	}
	if text == "" {
		return nil
	}
	return scalar(text)
}
