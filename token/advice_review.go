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
	if review != nil && review.Token != nil && a.meetsExpRule() && (a.isAccessToken() || a.Type == TypeRefresh) {
		review.Token((*Inspected)(&a.Verified))
	}
}

// isDueToToken reports whether err refuses a token because of its header or claims. It is false if the revocation list
// or a status list refuses the token, or if the node cannot decide. The last case includes a token that needs a claim
// or a setting, which reportNeeds has already reported.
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

// learnUnauthenticated is learnRefusal for a token that authenticate has refused with err.
//
// authenticate refuses many tokens before it looks at their signature, for example for an unknown iss. Review must get
// no forged token, so learnUnauthenticated checks the signature against each trusted issuer's keys, and reports the
// refusal only if one matches.
func (v *Verifier) learnUnauthenticated(raw string, r *verifyOptions, err error) {
	if errors.Is(err, ErrSignature) || errors.Is(err, ErrUnknownKey) {
		v.hintAtWrongKey()
		return
	}
	if !v.config.Review.takesRefusals() {
		return
	}

	// The limit is higher than a check's, so that a genuine token that is too large gets reported too.
	parts, splitErr := jws.Split(raw, 4*v.config.MaxTokenBytes)
	if splitErr != nil {
		return
	}

	// If iss is unknown, report that in place of any complaint about the other claims. The settings of the intended
	// issuer may allow those claims as they are.
	trust := v.trust.Load()
	claims, claimsErr := jws.ReadClaims(parts.Payload, v.config.MaxDepth)
	if claimsErr == nil && trust.names.find(claims.Iss) == nil {
		_, err = trust.issuerOf(&jws.Claims{Iss: claims.Iss})
	}

	algName := strict.ClaimText(strict.FindClaim(parts.Header, "alg"))
	for _, t := range trust.issuers {
		if t.hasSigned(parts, algName) {
			v.reviewRefusal(err, r)
		}
	}
}

// hasSigned reports whether a key of t verifies the token's signature, whichever algorithms the settings allow.
func (t *trusted) hasSigned(parts jws.Compact, algName string) bool {
	set, alg := t.keys(), jwks.Algorithms[algName]
	if set == nil || alg == nil {
		return false
	}

	keyID := strict.ClaimText(strict.FindClaim(parts.Header, "kid"))
	keys, _ := set.Find(keyID, algName, alg)
	return parts.Signer(alg, keys) != nil
}
