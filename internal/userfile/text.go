// Package userfile reads text that people saved or pasted. Editors, shells and spreadsheets add
// byte-order marks, write UTF-16, wrap lines and add quotes; this package gives the result of the
// clean input.
//
// It also replaces such files atomically, with [WriteAtomic] and [UpdateAtomic].
//
// Never use it on a token that a check or a verifier judges: the backend would see other bytes
// than the ones that were verified.
package userfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

const byteOrderMark = "\uFEFF"

// ErrBrokenUTF16 reports UTF-16 text with half a character. Replacing that character would
// silently change an identifier or a secret.
var ErrBrokenUTF16 = errors.New("the text is UTF-16 but has an incomplete character; save it again as UTF-8")

// NewReader returns the text of r as UTF-8 without a leading byte-order mark. The text may be UTF-8
// or UTF-16 of either byte order, with or without a mark. Other bytes pass unchanged.
//
// The reader streams in constant memory, and reads nothing before its first Read. It is for text
// only: binary data with many zero bytes can be taken for UTF-16.
func NewReader(r io.Reader) io.Reader {
	return &reader{in: bufio.NewReader(r)}
}

type reader struct {
	in      *bufio.Reader
	started bool
	order   binary.ByteOrder // of UTF-16; nil for UTF-8
	decoded bytes.Buffer     // UTF-8 that Read has not returned yet
	err     error            // follows the decoded text
}

func (r *reader) Read(p []byte) (int, error) {
	if !r.started {
		r.started = true
		r.err = r.detectEncoding()
	}
	if r.order == nil && (r.err == nil || r.in.Buffered() > 0) {
		return r.in.Read(p)
	}
	// Wait for input only while there is nothing to return.
	for r.err == nil && r.decoded.Len() < len(p) && (r.decoded.Len() == 0 || r.in.Buffered() >= 4) {
		r.err = r.decodeRune()
	}
	if r.decoded.Len() == 0 {
		return 0, r.err
	}
	return r.decoded.Read(p)
}

// detectEncoding sets the byte order and skips a byte-order mark.
func (r *reader) detectEncoding() error {
	_, err := r.in.Peek(len(byteOrderMark))
	start, _ := r.in.Peek(r.in.Buffered())
	mark := 0
	switch {
	case bytes.HasPrefix(start, []byte(byteOrderMark)):
		mark = len(byteOrderMark)
	case bytes.HasPrefix(start, []byte{0xFF, 0xFE}):
		r.order, mark = binary.LittleEndian, 2
	case bytes.HasPrefix(start, []byte{0xFE, 0xFF}):
		r.order, mark = binary.BigEndian, 2
	default:
		r.order = unmarkedOrder(start)
	}
	_, _ = r.in.Discard(mark) // The mark is buffered, so this cannot fail.
	if err == io.EOF {
		return nil // A later read finds the end again.
	}
	return err
}

// unmarkedOrder recognizes UTF-16 without a mark by its ASCII characters, which have a zero byte,
// always on the same side. It returns nil for other text.
func unmarkedOrder(start []byte) binary.ByteOrder {
	var zeros [2]int
	units := len(start) / 2
	for i, b := range start[:2*units] {
		if b == 0 {
			zeros[i%2]++
		}
	}
	switch {
	case 2*(zeros[1]-zeros[0]) > units:
		return binary.LittleEndian
	case 2*(zeros[0]-zeros[1]) > units:
		return binary.BigEndian
	}
	return nil
}

func (r *reader) decodeRune() error {
	c, err := r.readUnit()
	if err != nil {
		return err
	}
	if utf16.IsSurrogate(c) {
		low, err := r.readUnit()
		if err != nil && err != io.EOF {
			return err
		}
		if c = utf16.DecodeRune(c, low); c == utf8.RuneError {
			return ErrBrokenUTF16
		}
	}
	r.decoded.WriteRune(c)
	return nil
}

func (r *reader) readUnit() (rune, error) {
	unit, err := r.in.Peek(2)
	if err == io.EOF && len(unit) == 1 {
		return 0, ErrBrokenUTF16
	}
	if err != nil {
		return 0, err
	}
	c := rune(r.order.Uint16(unit))
	_, err = r.in.Discard(2)
	return c, err
}

// Token returns the token in pasted text. It removes byte-order marks, outer blanks and quotes, a
// prefix "Bearer " or "Authorization: Bearer " in any letter case, and the line breaks of a wrapped
// token with their indentation. Other blanks inside stay, so that verifying the result fails.
func Token(pasted string) string {
	token := strings.TrimFunc(pasted, isWrapping)
	if rest, ok := cutPrefixFold(token, "Authorization"); ok {
		if rest, ok = strings.CutPrefix(strings.TrimLeftFunc(rest, isWrapping), ":"); ok {
			token = strings.TrimLeftFunc(rest, isWrapping)
		}
	}
	if rest, ok := cutPrefixFold(token, "Bearer"); ok && strings.IndexFunc(rest, unicode.IsSpace) == 0 {
		token = strings.TrimLeftFunc(rest, isWrapping)
	}
	if !strings.ContainsAny(token, "\r\n") {
		return token
	}
	var joined strings.Builder
	for line := range strings.FieldsFuncSeq(token, func(c rune) bool { return c == '\r' || c == '\n' }) {
		joined.WriteString(strings.TrimSpace(line))
	}
	return joined.String()
}

// isWrapping reports whether c is a blank, a quote or an invisible character that comes with a paste.
func isWrapping(c rune) bool {
	return unicode.IsSpace(c) || strings.ContainsRune("\"'`“”‘’\u200B"+byteOrderMark, c)
}

func cutPrefixFold(s, prefix string) (rest string, ok bool) {
	if len(s) < len(prefix) || !strings.EqualFold(s[:len(prefix)], prefix) {
		return s, false
	}
	return s[len(prefix):], true
}
