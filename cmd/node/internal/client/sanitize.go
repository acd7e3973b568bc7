package client

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// decodeResponse decodes a node's JSON response into view, and sanitizes the strings in its structs and slices. A token
// or another node may have chosen those strings, and they must not control the terminal.
func decodeResponse(answer []byte, view any) error {
	if err := json.Unmarshal(answer, view); err != nil {
		return err
	}
	sanitizeStrings(reflect.ValueOf(view))
	return nil
}

// sanitizeStrings sanitizes the strings that are reachable from v, except those in maps.
func sanitizeStrings(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			sanitizeStrings(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				sanitizeStrings(v.Field(i))
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			sanitizeStrings(v.Index(i))
		}
	case reflect.String:
		if v.CanSet() {
			v.SetString(Sanitize(v.String()))
		}
	}
}

// Sanitize makes s safe for a terminal and for a cell of a table. It replaces tabs and line ends with spaces. It
// escapes everything else that is not printable: control characters, bidirectional marks and invalid UTF-8.
func Sanitize(s string) string {
	if strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) || r == utf8.RuneError }) < 0 {
		return s
	}
	var b strings.Builder
	for i, r := range s {
		switch {
		case r == '\t' || r == '\n' || r == '\r':
			b.WriteByte(' ')
		case r == utf8.RuneError && !strings.HasPrefix(s[i:], "\uFFFD"):
			fmt.Fprintf(&b, `\x%02x`, s[i])
		case !unicode.IsPrint(r):
			b.WriteString(escaped(r))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// sanitizeJSON escapes the unprintable characters in a JSON text. The value stays the same, because valid JSON has such
// characters only in strings.
func sanitizeJSON(text []byte) []byte {
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			b.WriteRune(utf8.RuneError)
		case unicode.IsPrint(r) || strings.ContainsRune("\n\r\t", r):
			b.Write(text[:size])
		default:
			b.WriteString(escaped(r))
		}
		text = text[size:]
	}
	return []byte(b.String())
}

// escaped returns the JSON escape of r.
func escaped(r rune) string {
	if r > 0xFFFF {
		high, low := utf16.EncodeRune(r)
		return fmt.Sprintf(`\u%04x\u%04x`, high, low)
	}
	return fmt.Sprintf(`\u%04x`, r)
}

// SanitizeLines is like [Sanitize], but keeps line ends.
func SanitizeLines(s string) string {
	lines := strings.Split(s, "\n")
	for i, line := range lines {
		lines[i] = Sanitize(line)
	}
	return strings.Join(lines, "\n")
}
