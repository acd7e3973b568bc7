package token

import (
	"cmp"
	"slices"
	"time"

	"rescind"
	"rescind/token/internal/names"
	"rescind/token/jwks"
)

// authentic is a token whose form and signature are good and will be for as
// long as the key set stays: what may be remembered. Whether it may be used is
// judged every time.
type authentic struct {
	Verified
	set    *jwks.Set // that vouched for the signature
	key    *jwks.Key // by which
	claims claims
}

// current reports whether the issuer and the key set that vouched for a are
// still in force.
func (a *authentic) current() bool { return !a.issuer.replaced.Load() && a.issuer.keys() == a.set }

// authenticate decrypts raw if need be, takes it apart and checks its signature.
func (v *Verifier) authenticate(raw string) (*authentic, error) {
	if v.looksEncrypted(raw) {
		return v.authenticateEncrypted(raw)
	}
	return v.authenticateSigned(raw)
}

// authenticateSigned takes raw apart and checks its signature. Everything cheap comes
// first; claims are parsed before the signature because they name the issuer,
// strictly and within MaxTokenBytes.
func (v *Verifier) authenticateSigned(raw string) (*authentic, error) {
	c, err := splitCompact(raw, v.config.MaxTokenBytes)
	if err != nil {
		return nil, err
	}
	h, err := parseHeader(c.header, v.config.MaxDepth)
	if err != nil {
		return nil, err
	}
	if jwks.Algorithms[h.alg] == nil {
		return nil, refuse(ErrAlgorithm, "header", "the algorithm is not supported")
	}
	cl, err := parseClaims(c.payload, v.config.MaxDepth)
	if err != nil {
		return nil, err
	}
	t := v.trust.Load().issuers[cl.iss]
	if t == nil {
		return nil, refuse(ErrUnknownIssuer, "issuer", "the issuer is not trusted here")
	}
	alg := t.allowed[h.alg]
	if alg == nil {
		return nil, refuse(ErrAlgorithm, "algorithm", "the algorithm is not allowed for the issuer")
	}
	key, set, err := t.verify(c, h, alg, cl.iat)
	if err != nil {
		return nil, err
	}
	displaced, err := t.rename(&cl, c.payload)
	if err != nil {
		return nil, err
	}
	a := &authentic{Verified: describe(c, h, cl, key, t), set: set, key: key, claims: cl}
	a.verifier, a.issuer = v, t
	a.Token.ExpiresAt = v.expiry(a, rules{})
	if displaced != nil {
		displaced.IssuedAt, displaced.ExpiresAt = a.Token.IssuedAt, a.Token.ExpiresAt
		a.displaced = displaced
	}
	t.seen.note(a)
	return a, nil
}

// describe fills in what callers see. KeyID is the kid of the key that was
// used, so that a token without kid is covered by a revocation of its key.
func describe(c compact, h header, cl claims, key *jwks.Key, t *trusted) Verified {
	v := Verified{
		Token: rescind.Token{
			Issuer:    t.Issuer, // not cl.iss, which is equal: see trusted
			ID:        cl.jti,
			Session:   cl.sid,
			Subject:   cl.sub,
			ClientID:  cl.clientID,
			KeyID:     cmp.Or(key.KeyID, h.kid),
			IssuedAt:  cl.iat,
			ExpiresAt: cl.exp,
		},
		Type:      effectiveType(h.typ, cl.hint),
		Algorithm: h.alg,
		Audience:  cl.aud,
		scopes:    cl.scope,
		claims:    c.payload,

		confirmation:  cl.confirmation,
		holderIgnored: t.SenderConstrained == BoundIgnore,
		needsNonce:    t.DPoPNonce,
	}
	if v.scopes == nil {
		v.scopes = cl.scp
	}
	if v.Token.ID == "" {
		v.Token.ID = c.derivedID()
	}
	if v.Token.ClientID == "" {
		v.Token.ClientID = cl.azp
	}
	if begun := max(cl.authTime, cl.sessionIssued); t.AuthTime && cl.authTime != 0 {
		v.Token.IssuedAt = min(cl.iat, begun)
	}
	v.Token.IssuedAt = t.latest(v.Token.IssuedAt)
	if cl.clientSession {
		v.clientSession = names.ClientSessionID(v.Token.Subject, v.Token.ClientID)
	}
	if cl.sessionIssued != 0 && t.AuthTime {
		v.login, v.loginAt = names.LoginsID(v.Token.Subject), cl.authTime
	}
	if t.AuthTime && cl.authTime != 0 && (h.typ == TypeAccess || h.typ == TypeRefresh || h.typ == TypeOneTime) {
		v.except, v.loginAt = names.ExceptID(v.Token.Subject), cl.authTime
	}
	v.status = cl.status.StatusReference
	if slices.Contains(t.PublishedLists, v.status.URI) {
		v.published = v.status.Key()
	}
	return v
}

// effectiveType is typ, or where typ says nothing definite what the claims
// betray.
func effectiveType(typ, hint string) string {
	if hint != "" && (typ == "" || typ == TypeJWT) {
		return hint
	}
	return typ
}

// newKeyWithin is how long after a key was replaced a node may still sign with it that has not
// read the file with the next one yet.
const newKeyWithin = 10 * time.Minute

// errKeyEnded refuses what only a thief can have signed.
var errKeyEnded = refuse(ErrUnknownKey, "key", "the key that signed the token has ended, and so have all of its tokens")

// judge decides what depends on the moment, on the issuer's rules and on the
// caller's exceptions, but not on revocations.
func (v *Verifier) judge(a *authentic, r rules, now rescind.Millis) error {
	if a.issuer.EventsOnly && a.Type != TypeEvent {
		return refuse(ErrType, "type", "the issuer is trusted for security events only")
	}
	if !slices.Contains(a.issuer.types, a.Type) && !slices.Contains(r.types, a.Type) {
		return refuse(ErrType, "type", "the token is of another type than is accepted here")
	}
	if !r.anyAudience && !a.forAudience(r.audience) {
		return refuse(ErrAudience, "audience", "the token is meant for another audience")
	}
	if err := v.checkLifetime(a, r, now); err != nil {
		return err
	}
	leeway := v.config.Leeway
	switch {
	case a.key.Until != 0 && a.key.Until <= now:
		return errKeyEnded
	case a.key.SignsUntil != 0 && a.claims.iat > a.key.SignsUntil.Add(newKeyWithin):
		return refuse(ErrUnknownKey, "key", "the key had been replaced when the token was issued")
	case v.expiry(a, r).Add(leeway) <= now && !r.allowExpired:
		return errExpired
	case a.claims.nbf > now.Add(leeway+r.early) && a.claims.nbf > a.claims.iat:
		return refuse(ErrNotYetValid, "time", "the token is not valid yet")
	case max(a.claims.iat, a.claims.nbf) > now.Add(max(leeway, rescind.MaxClockSkew)+r.early):
		// the issuer's clock is ahead
		return refuse(ErrIssuedInFuture, "time", "the token was issued in the future")
	}
	return a.judgeHolder(r)
}

// forAudience reports whether one of the audiences is expected: of those given,
// or else the issuer's. A refresh token is meant for its issuer. A one-time token whose aud is
// names.OneTimeAudience has its audiences in the claim names.SessionAudience.
func (a *authentic) forAudience(expected []string) bool {
	if len(expected) == 0 {
		expected = a.issuer.Audience
	}
	if len(expected) == 0 {
		return true
	}
	audience := a.Audience
	if a.Type == TypeOneTime && slices.Contains(audience, names.OneTimeAudience) {
		audience = a.claims.sessionAud
	}
	return slices.ContainsFunc(audience, func(aud string) bool {
		return slices.Contains(expected, aud) || a.Type == TypeRefresh && aud == a.Token.Issuer
	})
}
