package userfile

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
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

// endBytes has the possible sizes of a token's last part. That is the signature, by the header's alg (RFC 7518 section
// 3), or the authentication tag, by its enc (section 5).
var endBytes = map[string][]int{
	"HS256": {32}, "HS384": {48}, "HS512": {64},
	"ES256": {64}, "ES384": {96}, "ES512": {132}, "EdDSA": {64}, "Ed25519": {64},
	"RS256": rsaBytes, "RS384": rsaBytes, "RS512": rsaBytes, "PS256": rsaBytes, "PS384": rsaBytes, "PS512": rsaBytes,

	"A128GCM": {16}, "A192GCM": {16}, "A256GCM": {16},
	"A128CBC-HS256": {16}, "A192CBC-HS384": {24}, "A256CBC-HS512": {32},
}

// rsaBytes are the sizes of keys from 2,048 to 8,192 bits, in steps of 512 bits.
var rsaBytes = []int{256, 320, 384, 448, 512, 576, 640, 704, 768, 832, 896, 960, 1024}

// IsWholeEnd reports whether part is as long as the last part of a token with this algorithm, which is the header's alg
// for a signed token, and its enc for an encrypted one.
func IsWholeEnd(algorithm, part string) bool {
	return slices.ContainsFunc(endBytes[algorithm], func(size int) bool {
		return len(part) == base64.RawURLEncoding.EncodedLen(size)
	})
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

	algorithm := header.Alg
	if len(parts) == 5 {
		if header.Enc == "" {
			return errExtraText
		}
		algorithm = header.Enc
	}
	if endBytes[algorithm] != nil && !IsWholeEnd(algorithm, parts[len(parts)-1]) {
		return errCutOff
	}
	return nil
}
