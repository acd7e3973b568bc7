package jws

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"rescind/internal/base/problem"
	"rescind/internal/tokens/preset"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// Header holds the members of a JOSE header (RFC 7515 section 4.1) that a verifier uses. jwk, jku, x5u, x5c and
// unknown members are ignored, and their URLs are never fetched.
type Header struct {
	Alg   string
	KeyID string // "" if the token has none
	Type  string // lower case, without "application/"; "" if the token has none

	// NonStandard is the refusal for a header that only the setting lenient-claims accepts, or nil.
	NonStandard error
}

// HeaderNames are the members that ParseHeader reads. It refuses them in another letter case.
var HeaderNames = []string{"alg", "kid", "typ", "crit", "b64"}

const wantAlgorithm = "it must be RS, PS, ES or HS with 256, 384 or 512, or EdDSA"

var errXMLAlgorithm = refuseParameter(problem.ErrAlgorithm, "alg", "the algorithm has its XML Signature name",
	"it must be a name such as HS256 or RS256; set lenient-claims to accept it as it is")

// ParseHeader reads a JOSE header. It refuses unencoded payloads (RFC 7797) and all critical extensions, because a
// verifier supports none of them.
func ParseHeader(raw []byte, maxDepth int) (Header, error) {
	var h Header
	err := strict.ReadObject(raw, maxDepth, HeaderNames, h.read)
	if refusal, ok := errors.AsType[*problem.Refusal](err); ok {
		return Header{}, refusal
	}
	switch {
	case err == strict.ErrDepth:
		tooDeep := fmt.Sprintf("the header is nested more than %d levels deep", maxDepth)
		return Header{}, problem.Refuse(problem.ErrMalformed, "header", tooDeep)
	case err != nil:
		return Header{}, problem.Refuse(problem.ErrMalformed, "header", "the header is not acceptable JSON")
	case h.Alg == "":
		return Header{}, refuseParameter(problem.ErrAlgorithm, "alg", "the header names no algorithm", wantAlgorithm)
	}
	return h, nil
}

// CheckAlgorithm refuses an algorithm that no issuer can allow.
func (h *Header) CheckAlgorithm() error {
	if jwks.Algorithms[h.Alg] == nil {
		return refuseParameter(problem.ErrAlgorithm, "alg", "the algorithm is not supported", wantAlgorithm)
	}
	return nil
}

// HeaderCache holds the header of one authentic token, because most tokens of a key have the same header.
type HeaderCache struct{ last atomic.Pointer[parsedHeader] }

type parsedHeader struct {
	Header
	raw     []byte // JSON
	segment string // raw in base64url
}

// Split is the function Split, but does not decode the cached header again. The caller must not change the result's
// Header.
func (c *HeaderCache) Split(token string, maxBytes int) (Compact, error) {
	return split(token, maxBytes, c.decode)
}

func (c *HeaderCache) decode(segment string) ([]byte, bool) {
	if last := c.last.Load(); last != nil && last.segment == segment {
		return last.raw, true
	}
	return strict.DecodeSegment(segment)
}

// Parse is ParseHeader, without the work if raw is the cached header.
func (c *HeaderCache) Parse(raw []byte, maxDepth int) (Header, error) {
	if last := c.last.Load(); last != nil && bytes.Equal(last.raw, raw) {
		return last.Header, nil
	}
	return ParseHeader(raw, maxDepth)
}

// Remember caches h. It replaces another header on only one call in replaceEvery, so that the tokens of several keys do
// not contend for the entry.
func (c *HeaderCache) Remember(raw []byte, h Header) {
	const replaceEvery = 32
	last := c.last.Load()
	isOther := last != nil && !bytes.Equal(last.raw, raw)
	if last == nil || (isOther && rand.IntN(replaceEvery) == 0) {
		c.last.Store(&parsedHeader{Header: h, raw: raw, segment: strict.Base64.EncodeToString(raw)})
	}
}

func (h *Header) read(name string, dec *jsontext.Decoder) (err error) {
	switch name {
	case "alg":
		h.Alg, err = strict.ReadString(dec, 64)
		if standard := preset.XMLAlgorithm(h.Alg); standard != "" {
			h.Alg, h.NonStandard = standard, errXMLAlgorithm
		}
		if a := jwks.Algorithms[h.Alg]; a != nil {
			h.Alg = a.Method.Alg() // Ed25519 becomes EdDSA, the name that golang-jwt knows.
		}
	case "kid":
		h.KeyID, err = strict.ReadString(dec, strict.MaxKeyIDLen)
	case "typ":
		h.Type, err = strict.ReadString(dec, 64)
		h.Type = names.NormalType(h.Type)
	case "crit", "b64":
		return refuseParameter(problem.ErrMalformed, name, "crit and b64 are not accepted", "have the issuer leave it out")
	default:
		return strict.Skip(dec)
	}
	if err != nil {
		return refuseParameter(problem.ErrMalformed, name, "the header parameter "+name+" is not acceptable",
			"it must be a short string that is not empty")
	}
	return nil
}

func refuseParameter(err error, name, reason, advice string) error {
	return problem.RefuseClaim(err, "header", name, reason, advice)
}
