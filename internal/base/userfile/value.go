package userfile

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

var errBrokenUTF16 = errors.New("the text is UTF-16 but has an incomplete character; save it again as UTF-8")

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Text returns content as UTF-8 whose lines end in \n. It also removes the byte-order marks that joining two files
// leaves at the start of a line.
func Text(content []byte) ([]byte, error) {
	decoded, err := io.ReadAll(NewReader(bytes.NewReader(content)))
	if err != nil {
		return nil, err
	}
	if IsUTF16(content) && bytes.ContainsRune(decoded, utf8.RuneError) { // That would silently change a name or a secret.
		return nil, errBrokenUTF16
	}
	text := strings.TrimLeft(lineEnds.Replace(string(decoded)), byteOrderMark)
	return []byte(strings.ReplaceAll(text, "\n"+byteOrderMark, "\n")), nil
}

// Value returns text without outer blanks, invisible characters and one pair of quotes.
func Value(text string) string {
	inner, _ := unquote(strings.TrimFunc(text, isBlank))
	return strings.TrimFunc(inner, isBlank)
}

func isBlank(c rune) bool { return unicode.IsSpace(c) || c == '\uFEFF' || c == '\u200B' }

func unquote(text string) (inner string, quoted bool) {
	for _, pair := range [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}} {
		if rest, ok := strings.CutPrefix(text, pair[0]); ok {
			if inner, ok = strings.CutSuffix(rest, pair[1]); ok {
				return inner, true
			}
		}
	}
	return text, false
}

// Credential returns the opaque bearer token in text. It is Token, except that it keeps ASCII quotes around an
// otherwise clean token: they may be part of it.
func Credential(text string) string {
	text = strings.TrimFunc(text, isBlank)
	if !strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' }) || strings.Contains(text, "\n") {
		return text // Several lines may be several tokens, so the caller has to refuse them.
	}
	return Token(text)
}

// Secret returns what a person probably meant by the content of a file with a secret: its text, without outer blanks
// and quotes. Content that is not text is returned unchanged.
//
// Another program may use the same file byte for byte. So never use the result in place of a secret that works.
func Secret(content []byte) []byte {
	text, err := Text(content)
	if err != nil || !utf8.Valid(text) {
		return content
	}
	secret := Value(string(text))
	if strings.ContainsFunc(secret, func(c rune) bool { return !unicode.IsGraphic(c) && c != '\n' }) {
		return content
	}
	return []byte(secret)
}

// CheckSecret returns an error if the content of a file with a secret is text in an encoding that [Text] refuses. A
// random secret may start like such text, but does not have as many zero bytes.
func CheckSecret(content []byte) error {
	if 3*bytes.Count(content, []byte{0}) <= len(content) {
		return nil
	}
	_, err := Text(content)
	return err
}

// assignment matches a line that sets a variable. The name must look like one, because a random secret may contain "=",
// and a value must follow, because base64 ends with "=".
var assignment = regexp.MustCompile(
	`(?m)^[ \t]*(export[ \t]+\w+|[A-Z][A-Z\d_]{2,}|(?i:[\w.-]*(secret|key|jwt)[\w.-]*))[ \t]*=[ \t]*[^=\s]`)

// HasAssignment reports whether the content of a file with a secret has a line of an env file, such as NAME=value.
func HasAssignment(content []byte) bool { return assignment.Match(Secret(content)) }

// comment matches a comment on a line of its own, or after a value. A random secret may begin with "#", so a comment's
// line counts only beside another line.
var comment = regexp.MustCompile(`\n[ \t]*(#|// |; )|^(#|// |; ).*\n|\S[ \t]+# `)

// HasComment reports whether the content of a file with a secret is text with a comment.
func HasComment(content []byte) bool {
	secret := Secret(content)
	return utf8.Valid(secret) && comment.Match(secret)
}

// IsUTF16 reports whether content starts like UTF-16 text, with or without the mark that [Text] requires.
func IsUTF16(content []byte) bool {
	marked := bytes.HasPrefix(content, []byte{0xFF, 0xFE}) || bytes.HasPrefix(content, []byte{0xFE, 0xFF})
	return marked || startsWithZero(content)
}

// Accident names what an editor or a shell has probably added to a value. The result completes the sentence "the
// value has ...", and repeats nothing of the value. It is "" if the value looks clean.
func Accident(value string) string {
	_, quoted := unquote(strings.TrimFunc(value, isBlank))
	switch {
	case IsUTF16([]byte(value)):
		return "the encoding UTF-16"
	case strings.Contains(value, byteOrderMark):
		return "a byte-order mark"
	case quoted:
		return "quotes around it"
	case strings.Contains(value, "\r"):
		return "a carriage return"
	case strings.Trim(value, "\n") != value:
		return "an extra line break"
	case strings.TrimFunc(value, isBlank) != value:
		return "a blank at its start or end"
	}
	return ""
}
