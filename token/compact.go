package token

import (
	"cmp"
	"fmt"
	"strings"

	"rescind/token/internal/names"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// compact is a token in JWS Compact Serialization (RFC 7515 section 7.1), split
// and decoded.
type compact struct {
	signingInput string
	header       []byte // JSON, not yet parsed
	payload      []byte // JSON, not yet parsed
	signature    []byte
}

// splitCompact splits and decodes raw. It accepts only three non-empty parts in canonical base64url. Its cost is linear
// in the length of raw, which it checks first.
func splitCompact(raw string, maxBytes int) (compact, error) {
	if len(raw) > maxBytes {
		return compact{}, refuse(ErrTooLarge, "size",
			fmt.Sprintf("the token is too large: it is longer than the limit of %d bytes", maxBytes))
	}
	if n := strings.Count(raw, "."); n != 2 {
		return compact{}, refuse(ErrMalformed, "form", wrongDots(n))
	}
	first, last := strings.IndexByte(raw, '.'), strings.LastIndexByte(raw, '.')
	c := compact{signingInput: raw[:last]}
	var ok [3]bool
	c.header, ok[0] = strict.DecodeSegment(raw[:first])
	c.payload, ok[1] = strict.DecodeSegment(raw[first+1 : last])
	c.signature, ok[2] = strict.DecodeSegment(raw[last+1:])
	if !ok[0] || !ok[1] || !ok[2] {
		return compact{}, refuse(ErrMalformed, "form", "a part is empty or not canonical base64url")
	}
	return c, nil
}

func wrongDots(n int) string {
	if n == 4 {
		return "encrypted tokens (JWE) are not accepted"
	}
	return "a token has exactly three parts"
}

// signer returns the first of the keys that verifies the signature, or nil.
func (c compact) signer(alg *jwks.Algorithm, keys []*jwks.Key) *jwks.Key {
	for _, key := range keys {
		if alg.Method.Verify(c.signingInput, c.signature, key.Public) == nil {
			return key
		}
	}
	return nil
}

// derivedID returns the ID of a token that has no jti. The hash leaves out the signature, because anybody can turn an
// ECDSA signature into a second valid one.
func (c compact) derivedID() string {
	return names.Derived(c.signingInput)
}

// Readable returns an error if a Verifier with the default limits could not parse raw and its claims. It does not
// check the signature.
func Readable(raw string) error {
	c, err := splitCompact(raw, DefaultMaxTokenBytes)
	if err != nil {
		return err
	}
	cl, err := parseClaims(c.payload, defaultMaxDepth)
	return cmp.Or(err, cl.nonStandard, cl.compositeSub)
}
