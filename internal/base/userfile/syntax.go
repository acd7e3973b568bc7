package userfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// ExplainJSON adds to err where text stops being valid JSON, if it does. It repeats nothing of text.
func ExplainJSON(err error, text []byte) error {
	if len(bytes.TrimSpace(text)) == 0 {
		return fmt.Errorf("%w; the text is empty", err)
	}
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(struct{})))
	if !ok {
		return err
	}
	if errors.Is(json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage)), io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w; the JSON ends too early, as in a half-written file", err)
	}
	line := 1 + bytes.Count(text[:max(syntax.Offset-1, 0)], []byte("\n"))
	return fmt.Errorf("%w; line %d is not valid JSON, which allows no comments and no trailing commas", err, line)
}
