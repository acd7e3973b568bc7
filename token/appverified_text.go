package token

// This file gives the spellings of a token one name. An application's own parser may check a signature against decoded
// bytes, as go-jose does. A holder can then change white space, padding or the spare bits of Base64 at will.

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"rescind/token/internal/strict"
)

var (
	toBase64URL = strings.NewReplacer("+", "-", "/", "_", "=", "")
	base64Run   = regexp.MustCompile(`[\w+/-]+=*`)
	longRun     = regexp.MustCompile(`[\w+/-]{22}`) // 128 bits of Base64
	hexRun      = regexp.MustCompile(`[[:xdigit:]-]{32,}`)
)

// usualSpelling returns the same text for all spellings of raw. That text names the token, and need not be a token.
func usualSpelling(raw string) string {
	text := strings.Join(strings.Fields(raw), "")
	parts := strings.SplitN(text, ".", 6)
	switch header, _ := decodeAnyBase64(parts[0]); {
	case len(parts) >= 5 && strict.FindClaim(header, "enc") != nil:
		// A JWE authenticates neither its encrypted key nor the boundary between its ciphertext and its tag.
		ciphertext, _ := decodeAnyBase64(parts[3])
		tag, _ := decodeAnyBase64(parts[4])
		return usualBase64(parts[0]) + "." + base64.RawURLEncoding.EncodeToString(slices.Concat(ciphertext, tag))
	case len(parts) >= 3 && strict.FindClaim(header, "alg") != nil:
		return usualBase64(parts[0]) + "." + usualBase64(parts[1]) + "."
	}
	// The format is unknown. Normalise only a token with a long random part, because two different tokens without one
	// could get the same name.
	text = hexRun.ReplaceAllStringFunc(text, strings.ToLower)
	if longRun.MatchString(text) && text != strings.ToLower(text) && text != strings.ToUpper(text) {
		return base64Run.ReplaceAllStringFunc(text, usualBase64)
	}
	return text
}

func decodeAnyBase64(text string) ([]byte, error) {
	return base64.RawURLEncoding.DecodeString(toBase64URL.Replace(text))
}

// usualBase64 returns text in canonical base64url, or unchanged if it is not Base64.
func usualBase64(text string) string {
	if decoded, err := decodeAnyBase64(text); err == nil {
		return base64.RawURLEncoding.EncodeToString(decoded)
	}
	return text
}
