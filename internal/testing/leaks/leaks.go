// Package leaks makes up secrets, and finds them in output.
package leaks

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"iter"
	"strings"
)

// Secret returns 32 letters and digits that look random, and differ for each purpose.
func Secret(purpose string) string {
	sum := sha256.Sum256([]byte(purpose))
	return base32.StdEncoding.EncodeToString(sum[:])[:32]
}

// partBytes is the length of the parts that Find looks for. It is a multiple of the three bytes that base64 encodes
// together, and long enough to rule out chance.
const partBytes = 9

// Find returns the name of a form in which output holds secret or a part of it, or "".
func Find(output string, secret []byte) (form string) {
	for text, form := range Parts(secret) {
		if strings.Contains(output, text) {
			return form
		}
	}
	return ""
}

// Parts yields each text that would show a part of secret, with the name of its form.
func Parts(secret []byte) iter.Seq2[string, string] {
	return func(yield func(text, form string) bool) {
		length := min(partBytes, len(secret))
		for start := range len(secret) - length + 1 { // One of three neighbouring parts is aligned with any base64.
			for _, e := range encodings {
				if !yield(e.encode(secret[start:start+length]), e.name) {
					return
				}
			}
		}
	}
}

var encodings = []struct {
	name   string
	encode func([]byte) string
}{
	{"as it is", func(b []byte) string { return string(b) }},
	{"in base64", base64.RawStdEncoding.EncodeToString},
	{"in base64url", base64.RawURLEncoding.EncodeToString},
	{"in hexadecimal", hex.EncodeToString},
	{"in upper-case hexadecimal", func(b []byte) string { return fmt.Sprintf("%X", b) }},
	{"as [1 2 3]", func(b []byte) string { return list(b, "%d", " ") }},
	{"as [1,2,3]", func(b []byte) string { return list(b, "%d", ",") }},
	{"as {0x1, 0x2, 0x3}", func(b []byte) string { return list(b, "%#x", ", ") }},
}

func list(bytes []byte, verb, separator string) string {
	var numbers []string
	for _, b := range bytes {
		numbers = append(numbers, fmt.Sprintf(verb, b))
	}
	return strings.Join(numbers, separator)
}
