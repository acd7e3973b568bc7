package userfile

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"regexp"
	"strings"
)

var (
	errExtraText = errors.New("the text contains a JWT, but with other characters in or around it, or with a part " +
		"missing; copy the whole token and nothing else")
	errCutOff = errors.New("the JWT's signature has the wrong length for its algorithm; copy the whole token and " +
		"nothing else")

	errClaims = errors.New("the JWT's claims cannot be decoded, so characters were lost or added; copy the whole " +
		"token and nothing else")

	compactForm = regexp.MustCompile(`^[\w-]+\.[\w-]*\.[\w-]*(\.[\w-]*\.[\w-]*)?$`)

	// partOfJWT matches the start of a JSON object in base64url, and a later dot, also a percent-encoded one.
	partOfJWT = regexp.MustCompile(`(?s)eyJ[\w-]{8}.*(\.|%2[Ee])`)
)

// signatureBytes has the algorithms whose signatures have a fixed length (RFC 7518 section 3).
var signatureBytes = map[string]int{
	"HS256": 32, "HS384": 48, "HS512": 64, "ES256": 64, "ES384": 96, "ES512": 132, "EdDSA": 64, "Ed25519": 64,
}

// Damage returns an error if token, a result of Token, is recognizably a JWT that was copied badly. It judges the form
// alone, so it returns nil for a forged token and for text that is no JWT at all. The error repeats nothing of token.
func Damage(token string) error {
	parts := strings.Split(token, ".")
	var header struct{ Alg, Enc string }
	decoded, err := base64.RawURLEncoding.DecodeString(parts[0])
	if err != nil || json.Unmarshal(decoded, &header) != nil || !compactForm.MatchString(token) {
		if partOfJWT.MatchString(strings.Join(strings.Fields(strings.ReplaceAll(token, "\x00", "")), "")) {
			return errExtraText
		}
		return nil
	}
	if len(parts) == 3 && strings.HasPrefix(parts[1], "eyJ") {
		if claims, err := base64.RawURLEncoding.DecodeString(parts[1]); err != nil || !json.Valid(claims) {
			return errClaims
		}
	}
	last := parts[len(parts)-1]
	size := base64.RawURLEncoding.DecodedLen(len(last))
	fits := true
	switch want, fixed := signatureBytes[header.Alg]; {
	case len(parts) == 5 && header.Enc == "":
		return errExtraText
	case len(parts) == 5: // An encrypted token ends with its authentication tag.
		fits = size == 16 || size == 24 || size == 32
	case fixed:
		fits = size == want
	case strings.HasPrefix(header.Alg, "RS"), strings.HasPrefix(header.Alg, "PS"):
		fits = size >= 128 && size%64 == 0
	default:
		return nil
	}
	if !fits || len(last) != base64.RawURLEncoding.EncodedLen(size) {
		return errCutOff
	}
	return nil
}
