package token

import (
	"cmp"
	"errors"
	"slices"

	"rescind/token/jwe"
)

// looksEncrypted reports whether raw has the five parts of a JWE. It reads no
// further than the size limit.
func (v *Verifier) looksEncrypted(raw string) bool {
	return len(v.trust.Load().decryption) > 0 && len(raw) <= v.config.MaxTokenBytes && jwe.LooksEncrypted(raw)
}

// authenticateEncrypted decrypts raw and authenticates what is inside, which
// must be of the issuer that the decryption key belongs to. An encrypted token has the
// identity of the one inside, so encrypting it anew does not escape a revocation.
func (v *Verifier) authenticateEncrypted(raw string) (*authentic, error) {
	inner, issuer, replicated, err := v.open(raw)
	if e, ok := errors.AsType[*jwe.Error](err); ok {
		return nil, refuse(e.Err, "encryption", e.Reason)
	}
	a, err := v.authenticateSigned(inner)
	switch {
	case err != nil:
		return nil, err
	case a.Token.Issuer != issuer:
		return nil, refuse(ErrUnknownIssuer, "encryption", "the token is encrypted for another issuer's key")
	case !replicated.agree(&a.claims):
		return nil, refuse(ErrClaims, "encryption", "a claim in the encryption header differs from the one inside")
	}
	return a, nil
}

// open decrypts raw. It returns also whose key that took, and the claims that the header
// repeats. Errors are of type *jwe.Error.
func (v *Verifier) open(raw string) (inner, issuer string, replicated claims, err error) {
	header, err := jwe.Parse(raw, v.config.MaxDepth, replicated.read)
	if err == nil && cmp.Or(replicated.nonStandard, replicated.compositeSub) != nil {
		err = &jwe.Error{Err: ErrMalformed, Reason: "a claim in the encryption header has a wrong type"}
	}
	if err != nil {
		return "", "", replicated, err
	}
	key, err := v.trust.Load().decryption.For(header)
	if err != nil {
		return "", "", replicated, err
	}
	inner, err = key.Open(raw)
	return inner, key.Issuer, replicated, err
}

// agree reports whether c repeats claims of o only.
func (c *claims) agree(o *claims) bool {
	return (c.iss == "" || c.iss == o.iss) && (c.sub == "" || c.sub == o.sub) &&
		(c.aud == nil || slices.Equal(c.aud, o.aud))
}
