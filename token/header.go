package token

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"rescind/internal/tokens/preset"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// header holds the members of a JOSE header (RFC 7515 section 4.1) that the verifier uses. jwk, jku, x5u, x5c and
// unknown members are ignored, and their URLs are never fetched.
type header struct {
	alg string
	kid string // "" if the token has none
	typ string // lower case, without "application/"; "" if the token has none

	// nonStandard is the refusal for a header that only LenientClaims accepts, or nil.
	nonStandard error
}

var headerNames = []string{"alg", "kid", "typ", "crit", "b64"}

// headerType is how a refusal names the header's typ, since some issuers also have a claim typ.
const headerType = "header typ"

const wantAlgorithm = "it must be RS, PS, ES or HS with 256, 384 or 512, or EdDSA"

var errXMLAlgorithm = refuseClaim(ErrAlgorithm, "header", "alg", "the algorithm has its XML Signature name",
	"it must be a name such as HS256 or RS256; set lenient-claims to accept it as it is")

// parseHeader reads a JOSE header. It refuses unencoded payloads (RFC 7797) and all critical extensions, because the
// verifier supports none of them.
func parseHeader(raw []byte, maxDepth int) (header, error) {
	var h header
	err := strict.ReadObject(raw, maxDepth, headerNames, h.read)
	if refusal, ok := errors.AsType[*Error](err); ok {
		return header{}, refusal
	}
	switch {
	case err == strict.ErrDepth:
		tooDeep := fmt.Sprintf("the header is nested more than %d levels deep", maxDepth)
		return header{}, refuse(ErrMalformed, "header", tooDeep)
	case err != nil:
		return header{}, refuse(ErrMalformed, "header", "the header is not acceptable JSON")
	case h.alg == "":
		return header{}, refuseClaim(ErrAlgorithm, "header", "alg", "the header names no algorithm", wantAlgorithm)
	}
	return h, nil
}

// headerCache holds the header of one authentic token, because most tokens of a key have the same header.
type headerCache struct{ last atomic.Pointer[parsedHeader] }

type parsedHeader struct {
	header
	raw []byte
}

func (c *headerCache) parse(raw []byte, maxDepth int) (header, error) {
	if last := c.last.Load(); last != nil && bytes.Equal(last.raw, raw) {
		return last.header, nil
	}
	return parseHeader(raw, maxDepth)
}

// remember caches h. It replaces another header on only one call in replaceEvery, so that the tokens of several keys do
// not contend for the entry.
func (c *headerCache) remember(raw []byte, h header) {
	const replaceEvery = 32
	last := c.last.Load()
	isOther := last != nil && !bytes.Equal(last.raw, raw)
	if last == nil || (isOther && rand.IntN(replaceEvery) == 0) {
		c.last.Store(&parsedHeader{h, raw})
	}
}

func (h *header) read(name string, dec *jsontext.Decoder) (err error) {
	switch name {
	case "alg":
		h.alg, err = strict.ReadString(dec, 64)
		if standard := preset.XMLAlgorithm(h.alg); standard != "" {
			h.alg, h.nonStandard = standard, errXMLAlgorithm
		}
		if a := jwks.Algorithms[h.alg]; a != nil {
			h.alg = a.Method.Alg() // Ed25519 becomes EdDSA, the name that golang-jwt knows.
		}
	case "kid":
		h.kid, err = strict.ReadString(dec, strict.MaxKeyIDLen)
	case "typ":
		h.typ, err = strict.ReadString(dec, 64)
		h.typ = names.NormalType(h.typ)
	case "crit", "b64":
		return refuseClaim(ErrMalformed, "header", name, "crit and b64 are not accepted", "have the issuer leave it out")
	default:
		return strict.Skip(dec)
	}
	if err != nil {
		return refuseClaim(ErrMalformed, "header", name, "the header parameter "+name+" is not acceptable",
			"it must be a short string that is not empty")
	}
	return nil
}
