package jwks

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rescind/internal/base/userfile"
	"rescind/token/internal/strict"
)

// These are the members of a JWK that this package reads or forbids (RFC 7517 section 4, RFC 7518 section 6).
var (
	jwkTexts   = []string{"kty", "use", "alg", "kid", "crv", "n", "e", "x", "y"}
	jwkSecrets = []string{"d", "p", "q", "dp", "dq", "qi", "oth"}
	jwkNames   = slices.Concat(jwkTexts, jwkSecrets, []string{"key_ops", "k"})
)

// Split returns the raw JSON of each key in a JWK Set.
func Split(raw []byte) ([]jsontext.Value, error) {
	var doc struct {
		Keys []jsontext.Value `json:"keys"`
	}
	if err := json.Unmarshal(raw, &doc); err != nil {
		return nil, userfile.ExplainJSON(errors.New(`not a JWK Set: {"keys":[...]} in JSON without duplicate names`), raw)
	}
	return doc.Keys, nil
}

// readJWK parses a key. It refuses what the decoder would ignore: null, empty strings, names in another letter case,
// and private members even without a value. Its errors never quote raw, which may be a private key.
func readJWK(raw jsontext.Value) (m JWK, err error) {
	var members map[string]jsontext.Value
	if err := json.Unmarshal(raw, &members); err != nil {
		return m, errors.New("not a JWK Set: a key is not a JSON object")
	}
	for name := range members { // first, so that a leaked key is never reported as merely malformed
		switch lower := strings.ToLower(name); {
		case slices.Contains(jwkSecrets, lower):
			return m, fmt.Errorf("this is a private key; publish only its public part, and %w", errLeaked)
		case lower == "k":
			return m, errSymmetric
		}
	}
	for name, value := range members {
		switch {
		case strict.CaseVariant(name, jwkNames):
			return m, errors.New("a member's name differs from a standard name only in letter case")
		case slices.Contains(jwkTexts, name) && (value.Kind() != '"' || string(value) == `""`):
			return m, fmt.Errorf("its %s is empty or not a string", name)
		}
	}
	if ops, ok := members["key_ops"]; ok {
		if err := checkKeyOps(ops); err != nil {
			return m, err
		}
	}
	if err := json.Unmarshal(raw, &m); err != nil {
		return m, errors.New("a member has the wrong type")
	}
	return m, nil
}

// checkKeyOps requires key_ops to be a list of distinct strings (RFC 7517 section 4.3).
func checkKeyOps(raw jsontext.Value) error {
	var ops []jsontext.Value
	if err := json.Unmarshal(raw, &ops); err != nil || raw.Kind() != '[' || len(ops) == 0 {
		return errors.New("its key_ops is not a list of strings")
	}
	seen := make(map[string]bool)
	for _, op := range ops {
		var name string
		if op.Kind() != '"' || json.Unmarshal(op, &name) != nil {
			return errors.New("its key_ops is not a list of strings")
		}
		if seen[name] {
			return errors.New("its key_ops names an operation twice")
		}
		seen[name] = true
	}
	return nil
}

// otherOps are the key_ops that a signature key must not have.
var otherOps = []string{
	"encrypt", "decrypt", "wrapKey", "unwrapKey",
	"deriveKey", "deriveBits",
}

// coordinateBytes is the length of x and y on each curve, including leading zeros (RFC 7518 section 6.2.1.2, RFC 8037
// section 2).
var coordinateBytes = map[string]int{
	"P-256": 32, "P-384": 48, "P-521": 66, "Ed25519": 32,
}

// normalized returns m with its numbers in the form of RFC 7518. Some providers publish a key with base64 padding, in
// the standard alphabet, or as Java's BigInteger writes it: with a sign byte in front, or shorter than the curve's
// size. All of these denote the same key. What cannot be decoded stays as it is, and checkMembers refuses it.
func (m JWK) normalized() JWK {
	for _, member := range []*string{&m.N, &m.E, &m.X, &m.Y} {
		b, ok := strict.DecodeSegment(toURLAlphabet.Replace(strings.TrimRight(*member, "=")))
		if !ok {
			continue
		}
		if m.Type != typeOKP { // an Ed25519 key is a string of bytes, not a big-endian number
			b = bytes.TrimLeft(b, "\x00")
			b = append(make([]byte, max(max(coordinateBytes[m.Curve], 1)-len(b), 0)), b...)
		}
		*member = base64.RawURLEncoding.EncodeToString(b)
	}
	return m
}

var toURLAlphabet = strings.NewReplacer("+", "-", "/", "_")

// checkLengths refuses coordinates of a wrong length.
func checkLengths(m JWK) error {
	if size, ok := coordinateBytes[m.Curve]; ok {
		for _, s := range []string{m.X, m.Y} {
			if b, _ := strict.DecodeSegment(s); s != "" && len(b) != size {
				return fmt.Errorf("a coordinate has %d bytes; on this curve it must have %d", len(b), size)
			}
		}
	}
	if m.Type == typeOKP && m.Y != "" {
		return errors.New("it has members of another kty")
	}
	return nil
}
