package userfile_test

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"rescind/internal/base/userfile"
)

func inUTF16(text string, order binary.AppendByteOrder) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return string(encoded)
}

func TestEveryEncodingGivesTheSameText(t *testing.T) {
	for _, text := range []string{"", "a", "jti\r\nZoë 😀 名\n", strings.Repeat("a😀bcd\n", 3000)} {
		for name, saved := range map[string]string{
			"UTF-8":            text,
			"UTF-8 with BOM":   "\uFEFF" + text,
			"UTF-16LE and BOM": inUTF16("\uFEFF"+text, binary.LittleEndian),
			"UTF-16BE and BOM": inUTF16("\uFEFF"+text, binary.BigEndian),
		} {
			if err := iotest.TestReader(userfile.NewReader(strings.NewReader(saved)), []byte(text)); err != nil {
				t.Errorf("%s of %.20q: %.200v", name, text, err)
			}
			got, err := io.ReadAll(userfile.NewReader(iotest.OneByteReader(strings.NewReader(saved))))
			if err != nil || string(got) != text {
				t.Errorf("%s of %.20q, byte by byte: got %.20q, %v", name, text, got, err)
			}
		}
	}
}

func TestOtherBytesPassUnchanged(t *testing.T) {
	for _, text := range []string{"Zo\xeb", "one\x00two\x00", "a\uFEFF"} {
		if got, err := io.ReadAll(userfile.NewReader(strings.NewReader(text))); err != nil || string(got) != text {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}

func TestErrorsFollowTheText(t *testing.T) {
	failure := errors.New("disk failure")
	for _, saved := range []string{"\uFEFFa", "\xff\xfea\x00"} {
		in := io.MultiReader(strings.NewReader(saved), iotest.ErrReader(failure))
		if got, err := io.ReadAll(userfile.NewReader(in)); string(got) != "a" || !errors.Is(err, failure) {
			t.Errorf("%q: got %q, %v; want \"a\", %v", saved, got, err, failure)
		}
	}
}

func TestRefusedEncodingsAreNamed(t *testing.T) {
	for saved, want := range map[string]string{
		inUTF16("jti\r\n", binary.LittleEndian): "UTF-16 without a byte-order mark",
		inUTF16("jti\r\n", binary.BigEndian):    "UTF-16 without a byte-order mark",
		"\xff\xfe\x00\x00a\x00\x00\x00":         "UTF-32",
		"\x00\x00\xfe\xff\x00\x00\x00a":         "UTF-32",
		"\xff\xfea\x00b":                        "incomplete character",
		"\xff\xfea\x00\x3d\xd8b\x00":            "incomplete character",
		"\xff\xfea\x00\x3d\xd8":                 "incomplete character",
	} {
		if _, err := userfile.Text([]byte(saved)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", saved, err, want)
		}
	}
}

func TestToken(t *testing.T) {
	for pasted, want := range map[string]string{
		"a.b.c":                             "a.b.c",
		"\uFEFF a.b.c\r\n":                  "a.b.c",
		`"a.b.c"`:                           "a.b.c",
		"“a.b.c”\u00a0":                     "a.b.c",
		"bearer\ta.b.c":                     "a.b.c",
		`'Authorization: Bearer a.b.c'`:     "a.b.c",
		`"authorization": "Bearer a.b.c"`:   "a.b.c",
		"Authorization:Bearer\n a.\r\n b.c": "a.b.c",
		"Bearers.b.c":                       "Bearers.b.c",
		"Authorization.b.c":                 "Authorization.b.c",
		"a.b c":                             "a.b c",
		" \n":                               "",
	} {
		if got := userfile.Token(pasted); got != want {
			t.Errorf("Token(%q) = %q, want %q", pasted, got, want)
		}
	}
}
