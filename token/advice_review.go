package token

import (
	"errors"

	"rescind/token/internal/jws"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// Review receives the tokens that a trusted key has signed, so that a program can report those that do not match its
// settings. Forged tokens never reach it. Both functions run inside checks, so they must be quick, and safe for
// concurrent use. Either may be nil.
type Review struct {
	// Token gets each access or refresh token that is not in the cache, unless the token lacks a required exp. It must
	// not change the token.
	Token func(t *Inspected)

	// Refusal gets each refusal that is due to a token's header or claims.
	Refusal func(*Error)
}

func (r *Review) takesRefusals() bool { return r != nil && r.Refusal != nil }

func (v *Verifier) reviewToken(a *signedToken) {
	review := v.config.Review
	if review != nil && review.Token != nil && a.expires() && (a.isAccessToken() || a.Type == TypeRefresh) {
		review.Token((*Inspected)(&a.Verified))
	}
}

// isDueToToken reports whether err refuses a token for its header or claims, and not for what a list or the node knows.
// It is false for a token that needs a claim or a setting, because reportNeeds has reported that refusal.
func isDueToToken(err error) bool {
	refusal, ok := errors.AsType[*Error](err)
	return ok && refusal.Check != "revocation" && refusal.Check != "status" && !isUndecided(err)
}

// reviewRefusal passes err to Review.Refusal, which must be set. A token that a request merely carries beside its own
// may belong to another application, so its refusal shows no wrong setting.
func (v *Verifier) reviewRefusal(err error, r *verifyOptions) {
	if refusal, ok := errors.AsType[*Error](err); ok && r.purpose != forOtherToken {
		v.config.Review.Refusal(refusal)
	}
}

// learnUnread is learn for an error of authenticate. That function refuses many tokens before it checks their
// signature, so learnUnread checks it before it reports the refusal.
func (v *Verifier) learnUnread(raw string, r *verifyOptions, err error) {
	if errors.Is(err, ErrSignature) || errors.Is(err, ErrUnknownKey) {
		v.hintAtWrongKey()
		return
	}
	if !v.config.Review.takesRefusals() {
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
