package config

import (
	"bytes"
	"encoding/json"
	"fmt"

	"go.yaml.in/yaml/v4"
)

// parseJSON converts a valid JSON document to a YAML tree with line numbers, so that one decoder serves both formats.
//
// The YAML parser reads most JSON itself, but refuses an escaped surrogate pair such as "\ud83d\ude00". Python's
// json.dumps writes an emoji in that way.
func parseJSON(b []byte) (*yaml.Node, error) {
	p := jsonParser{decoder: json.NewDecoder(bytes.NewReader(b)), text: b, line: 1}
	p.decoder.UseNumber()
	root, err := p.value()
	if err != nil {
		return nil, fmt.Errorf("valid JSON: %w", err)
	}
	return root, nil
}

type jsonParser struct {
	decoder *json.Decoder
	text    []byte
	offset  int64 // the end of the last token
	line    int   // of offset
}

func (p *jsonParser) value() (*yaml.Node, error) {
	token, err := p.decoder.Token()
	if err != nil {
		return nil, err
	}
	end := p.decoder.InputOffset()
	p.line += bytes.Count(p.text[p.offset:end], []byte("\n"))
	p.offset = end
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: p.line}
	switch token {
	case nil:
		n.Tag, n.Value = "!!null", "null"
		return n, nil
	case json.Delim('['):
		n.Kind = yaml.SequenceNode
	case json.Delim('{'):
		n.Kind = yaml.MappingNode
	default:
		n.Value = fmt.Sprint(token)
		return n, nil
	}
	for p.decoder.More() {
		child, err := p.value()
		if err != nil {
			return nil, err
		}
		n.Content = append(n.Content, child)
	}
	_, err = p.decoder.Token() // the closing bracket
	return n, err
}
