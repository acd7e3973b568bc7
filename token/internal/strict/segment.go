package strict

import (
	"encoding/base64"
	"strings"
)

var Base64 = base64.RawURLEncoding.Strict()

// DecodeSegment decodes canonical base64url. The library's strict mode refuses
// spare bits and padding but still skips line breaks, which would give one
// token many spellings.
func DecodeSegment(s string) ([]byte, bool) {
	if s == "" || ContainsAny(s, "\r\n") {
		return nil, false
	}
	b, err := Base64.DecodeString(s)
	return b, err == nil
}

// ContainsAny is strings.ContainsAny for a few ASCII characters. It is several times as fast on a whole token.
func ContainsAny(s, chars string) bool {
	for i := range len(chars) {
		if strings.IndexByte(s, chars[i]) >= 0 {
			return true
		}
	}
	return false
}
