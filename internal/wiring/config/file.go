package config

import (
	"cmp"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"

	"rescind/internal/wiring/settingtext"
)

// file reads the settings file that v names.
func (r *reading) file(v value) {
	root, p := document(configKey, v, r.readSettings)
	if p != nil {
		r.problems = append(r.problems, *p)
		return
	}
	if root == nil {
		return
	}
	path := v.text
	r.mapping(path, "", root, func(name, content *yaml.Node) {
		switch {
		case !r.isSection(name.Value):
			r.notASection(path, name)
		case !isNull(content):
			r.section(path, name.Value, content)
		}
	})
}

// mapping calls each for every key of n. prefix is "" or "section.".
func (r *reading) mapping(path, prefix string, n *yaml.Node, each func(name, content *yaml.Node)) {
	if n.Kind != yaml.MappingNode {
		where := cmp.Or(strings.TrimSuffix(prefix, "."), configKey)
		r.bad(where, value{source: at(path, n.Line)}, "use keys with values, each on a line of its own")
		return
	}
	first := map[string]int{}
	for i := 0; i+1 < len(n.Content) && !settingtext.TooMany(r.problems); i += 2 {
		name, content := n.Content[i], n.Content[i+1]
		if line, again := first[name.Value]; again {
			r.bad(prefix+settingtext.RepeatableName(name.Value), value{source: at(path, name.Line)},
				fmt.Sprintf("use each key once; it is already on line %d", line))
			continue
		}
		first[name.Value] = name.Line
		each(name, content)
	}
}

func (r *reading) section(path, section string, n *yaml.Node) {
	r.mapping(path, section+".", n, func(name, content *yaml.Node) {
		key := section + "." + name.Value
		switch {
		case !r.knows(key):
			r.unknown(key, at(path, name.Line), key, func(k string) string { return k })
		case isNull(content):
			r.noteEmpty(key, at(path, name.Line))
		default:
			r.setting(key, path, content)
		}
	})
}

func (r *reading) setting(key, path string, n *yaml.Node) {
	v := value{text: n.Value, source: at(path, n.Line)}
	switch {
	case n.Kind == yaml.ScalarNode:
	case key == "tokens.issuers" && n.Kind == yaml.SequenceNode:
		v.list = n
	case r.known[key].elements != "" && n.Kind == yaml.SequenceNode:
		all, plain := strs(n)
		if !plain {
			r.bad(key, v, "use a list of "+r.known[key].elements)
			return
		}
		v.text = strings.Join(all, ",")
	default:
		r.bad(key, v, "use a single value, not a list or a mapping")
		return
	}
	v.file = path
	r.values[key] = v
}

func (r *reading) isSection(name string) bool {
	for k := range r.known {
		if strings.HasPrefix(k, name+".") {
			return true
		}
	}
	return false
}

// notASection explains a key at the top level. Writing a setting there in one
// word is the likeliest mistake.
func (r *reading) notASection(path string, name *yaml.Node) {
	source := at(path, name.Line)
	if r.knows(name.Value) {
		section, key, _ := strings.Cut(name.Value, ".")
		r.bad(name.Value, value{source: source}, fmt.Sprintf("nest it: %q below %q", key+":", section+":"))
		return
	}
	var sections []string
	for _, s := range r.settings {
		section, _, _ := strings.Cut(s.Key, ".")
		sections = append(sections, section)
	}
	if near := Nearest(name.Value, sections); near != "" {
		r.bad(name.Value, value{source: source}, "there is no such section; did you mean "+near+"?")
		return
	}
	r.unknown(name.Value, source, name.Value, func(k string) string { return k })
}
