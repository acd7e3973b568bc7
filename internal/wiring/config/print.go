package config

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"

	"rescind/internal/wiring/settingtext"
)

// Print writes every setting in effect as a settings file that loads to the same Config, with a comment on where each
// comes from. It shows the paths of secrets and never their content, and hides a URL's query, which may hold a key.
// With changed, it leaves out what is at its default.
func (c *Config) Print(w io.Writer, changed bool) error {
	root := &yaml.Node{Kind: yaml.MappingNode}
	sections := map[string]*yaml.Node{}
	for _, s := range c.settings() {
		if changed && !c.Given(s.Key) {
			continue
		}
		name, key, _ := strings.Cut(s.Key, ".")
		section := sections[name]
		if section == nil {
			section = &yaml.Node{Kind: yaml.MappingNode}
			sections[name] = section
			root.Content = append(root.Content, scalar(name), section)
		}
		k, v := scalar(key), printable(s)
		if v.Kind == yaml.SequenceNode && len(v.Content) > 0 && v.Style != yaml.FlowStyle {
			k.HeadComment = c.sources[s.Key] // a block has no line of its own
		} else {
			v.LineComment = c.sources[s.Key]
		}
		section.Content = append(section.Content, k, v)
	}
	enc := yaml.NewEncoder(w)
	enc.SetIndent(2)
	if err := enc.Encode(root); err != nil {
		return err
	}
	return enc.Close()
}

// PrintJSON writes what Print does for programs: an object with an entry for each
// setting. Its value is text, as a flag takes it, or a list.
func (c *Config) PrintJSON(w io.Writer, changed bool) error {
	type entry struct {
		Value  any    `json:"value"`
		Source string `json:"source"`
	}
	all := map[string]entry{}
	for _, s := range c.settings() {
		if !changed || c.Given(s.Key) {
			all[s.Key] = entry{plainValue(printable(s)), c.sources[s.Key]}
		}
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(all)
}

// printable returns the value of s without the queries of web addresses. The codec cannot hide them, because a reload
// compares what it shows, and must notice a new key.
func printable(s setting) *yaml.Node {
	value := node(s.show())
	hideQueries(s.Key, value)
	return value
}

// fetchedURL matches the names of settings, and of fields of issuers, with an address to which the node sends requests.
var fetchedURL = regexp.MustCompile(`(-url|-endpoint|status-lists)$`)

func hideQueries(key string, n *yaml.Node) {
	switch n.Kind {
	case yaml.ScalarNode:
		if address, _, hasQuery := strings.Cut(n.Value, "?"); hasQuery && fetchedURL.MatchString(key) {
			n.Value = address + settingtext.HiddenQuery
		}
	case yaml.SequenceNode:
		for _, item := range n.Content {
			hideQueries(key, item)
		}
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			hideQueries(n.Content[i].Value, n.Content[i+1])
		}
	}
}

// plainValue returns n with every scalar as text: a name such as 12 must not turn into a number.
func plainValue(n *yaml.Node) any {
	switch n.Kind {
	case yaml.SequenceNode:
		list := make([]any, 0, len(n.Content))
		for _, item := range n.Content {
			list = append(list, plainValue(item))
		}
		return list
	case yaml.MappingNode:
		fields := map[string]any{}
		for i := 0; i+1 < len(n.Content); i += 2 {
			fields[n.Content[i].Value] = plainValue(n.Content[i+1])
		}
		return fields
	default:
		return n.Value
	}
}

// SecretFiles returns the path of each file with a secret by the setting that names it.
func (c *Config) SecretFiles() map[string]string {
	files := map[string]string{}
	for _, s := range c.settings() {
		addSecretFiles(files, s.Key, node(s.show()))
	}
	return files
}

// secretFile matches the names of settings, and of fields of issuers, whose files hold secrets.
var secretFile = regexp.MustCompile(`(key|keys|token|secret|creds|password|url)-file$`)

func addSecretFiles(files map[string]string, key string, n *yaml.Node) {
	switch n.Kind {
	case yaml.ScalarNode:
		if n.Value != "" && secretFile.MatchString(key) {
			files[key] = n.Value
		}
	case yaml.SequenceNode:
		for i, item := range n.Content {
			addSecretFiles(files, fmt.Sprintf("%s[%d]", key, i), item)
		}
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			addSecretFiles(files, key+"."+n.Content[i].Value, n.Content[i+1])
		}
	}
}

// node returns what a codec's show returned as YAML.
func node(shown any) *yaml.Node {
	switch v := shown.(type) {
	case []string:
		return list(v)
	case *yaml.Node:
		return v
	default:
		s, _ := shown.(string)
		return scalar(s)
	}
}

// written returns what a codec's show returned as YAML text, by which values are
// compared.
func written(shown any) string {
	b, err := yaml.Marshal(node(shown))
	if err != nil {
		panic(err) // a node made of scalars, lists and maps can be written
	}
	return string(b)
}

func list(all []string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for _, s := range all {
		n.Content = append(n.Content, scalar(s))
	}
	return n
}

// scalar quotes only text that a YAML reader would take for null, so numbers and words appear as they were written.
func scalar(s string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: s}
	if s == "" || s == "~" || strings.EqualFold(s, "null") {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}
