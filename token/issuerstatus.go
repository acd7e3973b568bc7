package token

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"rescind"
)

// IssuerStatus holds diagnostic information about an issuer that a Verifier trusts.
type IssuerStatus struct {
	Issuer string

	// AnyAudience reports that no audience is configured, so tokens issued for any other service are accepted. It
	// is false if EventsOnly is true.
	AnyAudience bool

	// Seen reports whether the Verifier has seen a validly signed access token from the issuer. WithSession and
	// WithSubject report whether any such token had a session or a subject. Revoking by a claim that no token has
	// revokes nothing.
	Seen, WithSession, WithSubject bool

	// LacksUsers reports that a token has lacked the claim that names its user, and that no access token has had it.
	// Unlike WithSubject, it also shows a wrong SubjectClaim if the tokens have sub.
	LacksUsers bool

	// Undated reports that the issuer's tokens have no time of issue, so that "log out everywhere" also refuses
	// later ones. That holds if no access token seen here had one, or if a refresh token had none.
	Undated bool

	// Misdated names the setting, "access-lifetime" or "issued-at-offset", by which a token seen here would have been
	// issued in the future. A logout may miss such tokens. It is "" if there was none.
	Misdated string

	// EventsOnly reports that only security events are accepted from the issuer.
	EventsOnly bool

	// Ahead is how far in the future the issuer's existing tokens may be dated, judging by the tokens verified in
	// the last minute. It is 0 if none was dated ahead of this machine's clock.
	Ahead time.Duration

	// IssuedAtPrecision is as configured.
	IssuedAtPrecision time.Duration

	// Keys describes the source of the issuer's keys. Keys.URL is "" if the keys are local.
	Keys KeySource
}

// Issuers returns the status of each trusted issuer, sorted by name. It is safe for concurrent use.
func (v *Verifier) Issuers() []IssuerStatus {
	var all []IssuerStatus
	for _, t := range v.trust.Load().issuers {
		all = append(all, v.statusOf(t))
	}
	slices.SortFunc(all, func(a, b IssuerStatus) int { return cmp.Compare(a.Issuer, b.Issuer) })
	return all
}

// Issuer returns the status of the trusted issuer with the given name or alias, or false if there is none.
func (v *Verifier) Issuer(name string) (IssuerStatus, bool) {
	t := v.trust.Load().names.exact[name]
	if t == nil {
		return IssuerStatus{}, false
	}
	return v.statusOf(t), true
}

func (v *Verifier) statusOf(t *trusted) IssuerStatus {
	status := IssuerStatus{
		Issuer: t.Issuer, AnyAudience: len(t.Audience) == 0 && !t.EventsOnly,
		Seen: t.seen.shown(rescind.ScopeIss), WithSession: t.seen.shown(rescind.ScopeSID),
		WithSubject: t.seen.shown(rescind.ScopeSub), LacksUsers: t.seen.lacksUsers(),
		EventsOnly: t.EventsOnly, Ahead: t.Clock.Ahead(v.config.Now()),
		IssuedAtPrecision: t.IssuedAtPrecision,
		Keys:              v.keySource(t),
	}
	status.Undated = status.Seen && !t.seen.issuedAt.Load() || t.seen.undatedRefresh.Load()
	switch {
	case t.seen.tooLong.Load():
		status.Misdated = "access-lifetime"
	case t.seen.notBackdated.Load():
		status.Misdated = "issued-at-offset"
	}
	return status
}

// ClaimedIssuer returns the trusted issuer that raw's iss claim names, or "". It does not verify the token, so use
// the result only in logs and metrics about rejected tokens.
func (v *Verifier) ClaimedIssuer(raw string) string {
	c, err := splitCompact(raw, v.config.MaxTokenBytes)
	if err != nil {
		return ""
	}
	cl, err := parseClaims(c.payload, v.config.MaxDepth)
	if t := v.trust.Load().names.exact[cl.iss]; err == nil && t != nil {
		return t.Issuer
	}
	return ""
}

// seen records which claims the tokens of an issuer have had so far.
type seen struct {
	// scopes has the bit 1<<scope set once an access token has had a value for that scope.
	// issuedAt is set once one has had iat. Neither is ever cleared.
	scopes   atomic.Uint32
	issuedAt atomic.Bool

	// undatedRefresh is set once a refresh token had no time of issue. tooLong and notBackdated are set once a token
	// was refused by errLongerThanAccessLifetime and errNotBackdated.
	undatedRefresh, tooLong, notBackdated atomic.Bool

	prefixed atomic.Bool // a token had the SubjectPrefixClaim
	predated atomic.Bool // a token with iat was older than the revocation list

	// tokenKinds is set once a token was marked as a refresh token or as an access token.
	tokenKinds atomic.Bool

	namedUser, missedUser atomic.Bool // see noteUser

	links userLinks

	lookalikes atomic.Uint64 // see noteLookalike

	userForms atomic.Uint32 // the set of userForm that tokens have had

	// refreshLacksSubject and refreshLacksPrefix are set once a refresh token had no SubjectClaim or no
	// SubjectPrefixClaim, although the issuer has that setting.
	refreshLacksSubject, refreshLacksPrefix atomic.Bool

	// anonymousRefresh and sessionlessRefresh are set once a refresh token had no subject or no session in any claim.
	// refreshWithSession is set once one had a session.
	anonymousRefresh, sessionlessRefresh, refreshWithSession atomic.Bool

	datedByExpiry atomic.Bool // a token had no time of issue, and got one from AccessLifetime or RefreshLifetime
}

// noteRefusal remembers a refusal that indicates a wrong setting.
func (s *seen) noteRefusal(err error) {
	switch err {
	case errLongerThanAccessLifetime:
		s.tooLong.Store(true)
	case errNotBackdated:
		s.notBackdated.Store(true)
	}
}

func (s *seen) shown(scope rescind.Scope) bool { return s.scopes.Load()&(1<<scope) != 0 }

// note records which claims a has. It writes only when something changes, because a write invalidates the cache line
// for every processor that reads it.
func (s *seen) note(a *signedToken) {
	if (a.Type == TypeRefresh || a.claims.marks.access) && !s.tokenKinds.Load() {
		s.tokenKinds.Store(true)
	}
	if a.prefixed && !s.prefixed.Load() {
		s.prefixed.Store(true)
	}
	if a.Type == TypeRefresh && a.claims.issued == 0 && !s.undatedRefresh.Load() {
		s.undatedRefresh.Store(true)
	}
	if a.claims.iat == 0 && a.claims.issued != 0 && !s.datedByExpiry.Load() {
		s.datedByExpiry.Store(true)
	}
	if t := a.issuer; a.Type == TypeRefresh {
		if a.Token.Subject == "" && !s.anonymousRefresh.Load() {
			s.anonymousRefresh.Store(true)
		}
		if a.Token.Session == "" && !s.sessionlessRefresh.Load() {
			s.sessionlessRefresh.Store(true)
		}
		if a.Token.Session != "" && !s.refreshWithSession.Load() {
			s.refreshWithSession.Store(true)
		}
		if t.SubjectClaim != "" && !s.refreshLacksSubject.Load() && findNamed(a.Claims(), t.SubjectClaim) == nil {
			s.refreshLacksSubject.Store(true)
		}
		if t.SubjectPrefixClaim != "" && !a.prefixed && !s.refreshLacksPrefix.Load() {
			s.refreshLacksPrefix.Store(true)
		}
	}
	if !a.isAccessToken() {
		return
	}
	var scopes uint32
	for _, scope := range rescind.Scopes() {
		if a.Token.Value(scope) != "" && (scope != rescind.ScopeJTI || a.claims.jti != "") {
			scopes |= 1 << scope
		}
	}
	if a.claims.issued != 0 && !s.issuedAt.Load() {
		s.issuedAt.Store(true)
	}
	if s.scopes.Load()&scopes != scopes {
		s.scopes.Or(scopes)
	}
}

func (a *signedToken) isAccessToken() bool { return slices.Contains(a.issuer.types, a.Type) }
