package token

import (
	"errors"

	"rescind/token/internal/jws"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// Review receives the tokens that a trusted key has signed, so that a program can report those that do not fit its
// settings. Forged tokens never reach it. Both functions run inside checks: they must be set, quick, and safe for
// concurrent use.
type Review struct {
	// Token gets each access or refresh token that is not in the cache, unless the token lacks a required exp. It must
	// not change the token.
	Token func(t *Inspected)

	// Refusal gets each refusal that is due to a token's header or claims.
	Refusal func(*Error)
}

func (v *Verifier) reviewToken(a *signedToken) {
	if !v.hasTriedKeys.Load() { // A write for every token would make parallel checks contend.
		v.hasTriedKeys.Store(true)
	}

	expires := a.claims.exp != 0 || a.issuer.AllowNoExp
	if !expires || !a.isAccessToken() && a.Type != TypeRefresh {
		return
	}
	if !v.names.HasToken() && a.provesSettings() {
		v.names.NoteToken()
	}
	if v.config.Review != nil {
		v.config.Review.Token((*Inspected)(&a.Verified))
	}
}

func (v *Verifier) reviewRefusal(err error, r *verifyOptions) {
	if refusal, ok := errors.AsType[*Error](err); ok && v.config.Review != nil && r.purpose != forOtherToken {
		v.config.Review.Refusal(refusal)
	}
}

// reviewBadSignature warns if the very first token has a bad signature, as in a service with the wrong secret.
// It ignores all later tokens, so forged tokens can cause at most one log line.
func (v *Verifier) reviewBadSignature() {
	if !v.hasTriedKeys.Swap(true) {
		v.config.Logger.Warn("the first token's signature fits none of this service's keys; if every request gets 401, " +
			"give this service the secret or public key of the service that signs the tokens")
	}
}

// reviewUnread is reviewRefusal for an error of authenticate, which refuses many tokens before it checks a signature.
func (v *Verifier) reviewUnread(raw string, err error, r *verifyOptions) {
	if v.config.Review == nil {
		return
	}
	if errors.Is(err, ErrSignature) || errors.Is(err, ErrUnknownKey) {
		v.reviewBadSignature()
		return
	}

	c, malformed := jws.Split(raw, 4*v.config.MaxTokenBytes)
	if malformed != nil {
		return
	}
	trust := v.trust.Load()
	cl, unreadable := jws.ReadClaims(c.Payload, v.config.MaxDepth)
	if unreadable == nil && trust.names.find(cl.Iss) == nil {
		_, err = trust.issuerOf(&jws.Claims{Iss: cl.Iss}) // The right issuer's settings may allow the claims as they are.
	}
	name := strict.ClaimText(strict.FindClaim(c.Header, "alg"))
	for _, t := range trust.issuers {
		if set, alg := t.keys(), jwks.Algorithms[name]; set != nil && alg != nil {
			keys, _ := set.Find(strict.ClaimText(strict.FindClaim(c.Header, "kid")), name, alg)
			if c.Signer(alg, keys) != nil {
				v.reviewRefusal(err, r)
			}
		}
	}
}
