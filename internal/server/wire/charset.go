package wire

import (
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"rescind/internal/base/problem"
)

// charset is an encoding that a request may name in Content-Type. All of them agree on ASCII.
type charset int

const (
	charsetUTF8 charset = iota
	charsetASCII
	charsetLatin1 // the default of Apache HttpClient 4
)

func parseCharset(name string) (charset, error) {
	switch strings.ToLower(name) {
	case "", "utf-8", "utf8":
		return charsetUTF8, nil
	case "us-ascii", "ascii":
		return charsetASCII, nil
	case "iso-8859-1", "iso_8859-1", "iso8859-1", "latin1":
		return charsetLatin1, nil
	}
	return 0, errCharset()
}

func errCharset() error {
	return &problem.Error{Kind: problem.MediaType, Detail: "the charset in Content-Type is not supported; send UTF-8"}
}

func errNotASCII() error {
	return &problem.Error{Kind: problem.MediaType, Detail: "the body has characters outside ASCII, but Content-Type " +
		"names another charset than UTF-8; send UTF-8 with charset=utf-8"}
}

// ReadForm is like [Read] for a URL-encoded form. It returns the values in UTF-8, even if the form is labelled
// ISO-8859-1.
func ReadForm(w http.ResponseWriter, r *http.Request) (url.Values, error) {
	body, label, err := readLabelled(w, r, "application/x-www-form-urlencoded")
	if err != nil {
		return nil, err
	}
	form, err := url.ParseQuery(string(body))
	if err != nil {
		return nil, &problem.Error{Kind: problem.Malformed, Detail: "the body is not form-encoded"}
	}
	for _, values := range form {
		for i, value := range values {
			switch {
			case label == charsetUTF8 || isASCII(value):
			case label == charsetLatin1:
				values[i] = fromLatin1(value)
			default:
				return nil, errNotASCII()
			}
		}
	}
	return form, nil
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf })
}

// fromLatin1 decodes ISO-8859-1, in which each byte is its own code point.
func fromLatin1(s string) string {
	var b strings.Builder
	for _, c := range []byte(s) {
		b.WriteRune(rune(c))
	}
	return b.String()
}
