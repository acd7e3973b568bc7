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
	"errors"
	"io"
	"strings"
	"unicode"

	utf "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const byteOrderMark = "\uFEFF"

var errEncoding = errors.New("the text has zero bytes, so it may be UTF-16 without a byte-order mark, or UTF-32; " +
	"save it again as UTF-8")

// NewReader returns the text of r as UTF-8 without a leading byte-order mark. Text is UTF-16 only if such a mark says
// so, and half a character of it becomes U+FFFD. Other bytes pass unchanged, but Read refuses a text if one of its
// first two bytes is 0.
//
// The reader streams in constant memory, and reads nothing before its first Read.
func NewReader(r io.Reader) io.Reader {
	return &reader{text: bufio.NewReader(transform.NewReader(r, utf.BOMOverride(transform.Nop)))}
}

type reader struct {
	text       *bufio.Reader
	hasStarted bool
}

func (r *reader) Read(p []byte) (int, error) {
	if !r.hasStarted {
		start, _ := r.text.Peek(2) // Read returns the same error again.
		if startsWithZero(start) {
			return 0, errEncoding
		}
		r.hasStarted = true
	}
	return r.text.Read(p)
}

// startsWithZero reports whether one of the first two bytes is 0, as in an ASCII character of UTF-16 or UTF-32.
func startsWithZero(text []byte) bool { return bytes.IndexByte(text[:min(len(text), 2)], 0) >= 0 }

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
