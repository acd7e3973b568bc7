package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"rescind/internal/base/userfile"
	"rescind/internal/wiring/settingtext"
)

// document reads the file that v, the value of the setting key, names. It returns the root of the file's one YAML
// document, or nil if the file is empty. A problem carries the line where it can.
func document(key string, v value, read func(string) ([]byte, error)) (*yaml.Node, *Problem) {
	path := v.text
	problem := func(want string) *Problem {
		return &Problem{Key: key, Value: settingtext.Repeatable(path), Source: v.source, Want: want}
	}

	b, err := read(path)
	if err == nil && len(b) > maxFile {
		return nil, problem("use a file of at most 1 MiB")
	}
	if err == nil {
		b, err = userfile.Text(b)
	}
	if err != nil && userfile.MayBeSecret(path) {
		return nil, problem("use the path of a file that can be read, not the file's content: " + cause(path, err))
	}
	if err != nil {
		return nil, problem("use a file that can be read: " + cause(path, err))
	}

	root, line, err := parse(b)
	switch {
	case err == nil:
		return root, nil
	case line == 0:
		return nil, problem("use " + err.Error())
	}
	return nil, &Problem{Key: key, Source: at(path, line), Want: "use " + err.Error()}
}

// cause returns why the file at path cannot be read, with the absolute path if path is relative.
func cause(path string, err error) string {
	failed, ok := errors.AsType[*fs.PathError](err)
	switch {
	case !ok:
		return err.Error()
	case failed.Path == path, failed.Path == userfile.Hidden:
		return failed.Err.Error()
	}
	return fmt.Sprintf("%v (tried %s)", failed.Err, failed.Path)
}

// maxItems bounds the lines and list items of a document. The parser needs several hundred bytes for each value,
// which can be as short as two bytes.
const maxItems = 150_000

// items returns an estimate of the values in a document, without parsing it.
func items(b []byte) (n int) {
	for _, separator := range []string{"\n", ",", "[", "{", "- ", "? "} {
		n += bytes.Count(b, []byte(separator))
	}
	return n
}

var errFancy = errors.New("plain YAML, without anchors, aliases and tags")

func parse(b []byte) (root *yaml.Node, line int, err error) {
	switch {
	case items(b) > maxItems:
		return nil, 0, fmt.Errorf("a file with at most %d lines and list items", maxItems)
	case !utf8.Valid(b):
		valid := bytes.IndexRune(b, utf8.RuneError)
		return nil, 1 + bytes.Count(b[:valid], []byte("\n")), errors.New("UTF-8; this line has another encoding")
	case json.Valid(b):
		if root, err = parseJSON(b); err != nil || isNull(root) {
			return nil, 0, err
		}
		return root, 0, nil
	}
	dec := yaml.NewDecoder(bytes.NewReader(b))
	var doc, more yaml.Node
	if err := dec.Decode(&doc); errors.Is(err, io.EOF) {
		return nil, 0, nil
	} else if err != nil {
		if line, want := pastingMistake(b); want != "" {
			return nil, line, errors.New(want)
		}
		line, err := syntaxError(err)
		return nil, line, err
	}
	if err := dec.Decode(&more); !errors.Is(err, io.EOF) {
		return nil, more.Line, errors.New("one YAML document, not several")
	}
	if len(doc.Content) == 0 || isNull(doc.Content[0]) {
		return nil, 0, nil
	}
	if n := fancy(doc.Content[0]); n != nil {
		return nil, n.Line, errFancy
	}
	return doc.Content[0], 0, nil
}

// pastingMistakes are causes of syntax errors that the parser's own messages do not name.
var pastingMistakes = []struct {
	pattern *regexp.Regexp
	want    string
}{
	{regexp.MustCompile("(?m)^ *```"), "the text without the ``` lines of Markdown"},
	{regexp.MustCompile(`(?m)^ *\t\s*[\w-]`), "spaces to indent YAML, not tabs"},
	{regexp.MustCompile(`(?m)(^ *-?|:)\x{A0}`), "ordinary spaces; this line has a no-break space"},
	{regexp.MustCompile(`(?m)^[ \t]*//`), "# to start a comment, not //"},
}

// pastingMistake returns the line of a likely cause why b is not valid YAML, and what would be right.
func pastingMistake(b []byte) (line int, want string) {
	for _, mistake := range pastingMistakes {
		if at := mistake.pattern.FindIndex(b); at != nil {
			return 1 + bytes.Count(b[:at[0]], []byte("\n")), mistake.want
		}
	}
	return 0, ""
}

// fancy returns the first node with an anchor, alias or tag. Settings don't
// need them; aliases can make a small file a huge one, and a tag can change
// what a value means.
func fancy(n *yaml.Node) *yaml.Node {
	if n.Anchor != "" || n.Kind == yaml.AliasNode || n.Style&yaml.TaggedStyle != 0 {
		return n
	}
	for _, c := range n.Content {
		if f := fancy(c); f != nil {
			return f
		}
	}
	return nil
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// syntaxError returns the line to correct, or 0, and what would be right, for an error of package yaml.
func syntaxError(err error) (line int, _ error) {
	found, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return 0, errors.New("valid YAML")
	}

	line = found.Mark.Line
	if unfinished.MatchString(found.ContextMsg) {
		line = found.ContextMark.Line
	}
	if strings.Contains(found.Message, "unknown anchor") { // The parser quotes the text after a *, perhaps a secret.
		return line, errFancy
	}
	return line, fmt.Errorf("valid YAML: %s", found.Message)
}

// unfinished matches the constructs in which the parser notices a missing quote, bracket or colon only on a later line.
var unfinished = regexp.MustCompile(`quoted scalar|flow sequence|flow mapping|simple key`)

// at returns "path:line", or path alone where the line is not known.
func at(path string, line int) string {
	if line == 0 {
		return path
	}
	return fmt.Sprintf("%s:%d", path, line)
}

// strs returns the scalars of a sequence, and false if it holds anything else.
func strs(n *yaml.Node) ([]string, bool) {
	var all []string
	for _, m := range n.Content {
		if m.Kind != yaml.ScalarNode || isNull(m) {
			return nil, false
		}
		all = append(all, m.Value)
	}
	return all, true
}
