package token

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"rescind/token/internal/strict"
	"rescind/token/jwe"
	"rescind/token/jwks"
)

// looksEncrypted reports whether raw has the five parts of a JWE. It reads no
// further than the size limit.
func (v *Verifier) looksEncrypted(trust *trust, raw string) bool {
	return len(trust.decryption) > 0 && len(raw) <= v.config.MaxTokenBytes && jwe.LooksEncrypted(raw)
}

// authenticateEncrypted decrypts raw and authenticates the inner token, whose issuer must own the decryption key. An
// encrypted token has the identity of its inner token, so encrypting that again does not escape a revocation.
func (v *Verifier) authenticateEncrypted(trust *trust, raw string) (*signedToken, error) {
	d, err := v.decrypt(trust, raw)
	if e, ok := errors.AsType[*jwe.Error](err); ok {
		return nil, refuse(e.Err, "encryption", e.Reason)
	}
	var a *signedToken
	if c, unsigned := d.unsigned(v.config.MaxDepth); unsigned {
		a, err = v.authenticateUnsigned(trust, &d, c)
	} else {
		a, err = v.authenticateSigned(trust, d.plaintext)
	}
	switch issuer := d.key.Issuer; {
	case err != nil:
		return nil, err
	case a.Token.Issuer != issuer:
		return nil, errKeyOfAnotherIssuer
	case !d.replicated.agree(&a.claims):
		return nil, refuse(ErrClaims, "encryption", "a claim in the encryption header differs from the one inside")
	}
	a.seenBefore = false // only the cache of whole tokens saves the decryption
	return a, nil
}

var errKeyOfAnotherIssuer = refuse(ErrUnknownIssuer, "encryption", "the token is encrypted for another issuer's key")

// decrypted holds the parts of an encrypted token.
type decrypted struct {
	header     *jwe.Header // nil if it cannot be read
	replicated claims      // the claims that the header repeats
	plaintext  string
	key        *jwe.IssuerKey
	issuer     *trusted // the owner of key
}

// decrypt returns as much of raw as it can read. Errors are of type *jwe.Error.
func (v *Verifier) decrypt(trust *trust, raw string) (d decrypted, err error) {
	if d.header, err = jwe.Parse(raw, v.config.MaxDepth, d.replicated.read); err != nil {
		return d, err
	}
	if cmp.Or(d.replicated.nonStandard, d.replicated.compositeSub) != nil {
		return d, &jwe.Error{Err: ErrMalformed, Reason: "a claim in the encryption header has a wrong type"}
	}
	if d.plaintext, d.key, err = trust.decryption.Decrypt(raw, d.header); err == nil {
		d.issuer = trust.issuers[d.key.Issuer]
	}
	return d, err
}

// unsigned returns the plaintext as a token without a signature, if it is one. Most libraries encrypt the bare claims.
// ASP.NET Core encrypts an unsecured JWT (RFC 7519 section 6), which then has a header of its own.
func (d *decrypted) unsigned(maxDepth int) (c compact, ok bool) {
	c.signingInput = d.plaintext // a missing jti is derived from it
	if payload := jsontext.Value(d.plaintext); payload.Kind() == jsontext.KindBeginObject {
		c.payload = payload
		return c, true
	}
	parts := strings.Split(d.plaintext, ".")
	if len(parts) != 3 || parts[2] != "" {
		return c, false
	}
	c.header, _ = strict.DecodeSegment(parts[0])
	c.payload, ok = strict.DecodeSegment(parts[1])
	h, err := parseHeader(c.header, maxDepth)
	return c, ok && err == nil && h.alg == "none"
}

// authenticateUnsigned accepts unsigned claims if a dir key has encrypted them, since only its holders can do that.
func (v *Verifier) authenticateUnsigned(trust *trust, d *decrypted, c compact) (*signedToken, error) {
	const notSigned = "the token is encrypted but not signed"
	t := d.issuer
	switch {
	case !d.key.IsDirect(): // anybody can encrypt for a public key
		return nil, refuseClaim(ErrMalformed, "encryption", "", notSigned,
			"have the issuer sign the claims before it encrypts them; allow-unsigned-jwe accepts only alg dir")
	case !t.AllowUnsignedJWE:
		return nil, refuseClaim(ErrMalformed, "encryption", "", notSigned,
			"set allow-unsigned-jwe if only the issuer and its verifiers hold the key")
	}
	h := header{alg: d.key.Algorithm, kid: d.header.KeyID(), typ: d.header.Type()}
	if inner, err := parseHeader(c.header, v.config.MaxDepth); err == nil {
		h.typ = cmp.Or(inner.typ, h.typ)
	}
	cl, err := parseClaims(c.payload, v.config.MaxDepth)
	if err = cmp.Or(err, t.admitForms(&cl)); err != nil {
		return nil, err
	}
	if cl.iss != "" {
		named, err := trust.issuerOf(&cl)
		if err != nil {
			return nil, err
		}
		if named.Issuer != t.Issuer {
			return nil, errKeyOfAnotherIssuer
		}
	}
	return v.newSignedToken(trust, c, h, cl, t, &jwks.Key{KeyID: d.key.KeyID}, t.keys())
}

// signsNothing reports whether the issuer's only tokens are unsigned and encrypted, so that it has no signing keys.
func (c TrustedIssuer) signsNothing() bool { return c.AllowUnsignedJWE && len(c.Algorithms) == 0 }

// agree reports whether each of iss, sub and aud in c is either absent or equal to that in o.
func (c *claims) agree(o *claims) bool {
	return (c.iss == "" || c.iss == o.iss) && (c.sub == "" || c.sub == o.sub) &&
		(c.aud == nil || slices.Equal(c.aud, o.aud))
}
