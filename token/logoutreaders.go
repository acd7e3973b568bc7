package token

// This file adds the records by which replicas with other settings see the logout of a token. Those replicas are the
// token's readers. Package internal/logout/issuertext decides who they are.

import (
	"cmp"
	"slices"
	"time"

	"rescind"
	"rescind/internal/tokens/issuernames"
	"rescind/token/internal/strict"
)

// stepFor returns the step that stores r for this verifier and for t's readers. r revokes t, its session or its user.
func (p *logoutPlanner) stepFor(t *Verified, r rescind.Revocation) LogoutStep {
	readers := p.readersOf(t)
	if r.Scope == rescind.ScopeJTI {
		r.ExpiresAt = t.expiryFor(readers, r.ExpiresAt)
	}

	own := t.ByHolder(r)
	step := own
	for _, reader := range readers {
		for _, record := range t.recordsFor(reader, own) {
			if !slices.Contains(step.Before, record) {
				step.Before = append(step.Before, record)
			}
		}
	}
	return step
}

// readersOf returns the settings of t's readers. If those settings are unknown, the logout fails, but the verifier's
// own records are still stored.
func (p *logoutPlanner) readersOf(t *Verified) []TrustedIssuer {
	find := p.verifier.Recorded().Readers
	if find == nil {
		return nil
	}
	readers, err := find(strict.ClaimText(t.Claim("iss")), p.isVouched)
	p.Err = cmp.Or(p.Err, err)
	return readers
}

// expiryFor extends the expiry of v's record to the time until which a reader would refresh v.
func (v *Verified) expiryFor(readers []TrustedIssuer, expiry time.Time) time.Time {
	var longer time.Duration
	for _, reader := range readers {
		longer = max(longer, reader.RefreshWindow-v.issuer.RefreshWindow)
	}
	if longer == 0 {
		return expiry
	}

	latest := v.at.Add(v.verifier.clusterLifetime())
	allowed := max(0, latest.Sub(expiry))
	return expiry.Add(min(longer, allowed))
}

// recordsFor returns the records that reader needs in addition to step.
func (v *Verified) recordsFor(reader TrustedIssuer, step LogoutStep) (records []rescind.Revocation) {
	session := v.identifier(reader.SessionClaim)
	endsOtherSession := step.Scope == rescind.ScopeSID && reader.Issuer != step.Issuer && session != step.ID
	if session != "" && (step.Scope == rescind.ScopeJTI || endsOtherSession) {
		key := rescind.Key{Scope: rescind.ScopeSID, Issuer: reader.Issuer, ID: session}
		records = append(records, rescind.Revocation{Key: key})
	}
	if reader.Issuer == step.Issuer {
		return records
	}

	main := step.Revocation
	if main.Scope == rescind.ScopeSub {
		main.ID = v.subjectFor(reader)
	}
	for _, record := range append(slices.Clip(step.Before), main) {
		if record.Issuer == step.Issuer {
			record.Issuer = reader.Issuer
			records = append(records, record)
		}
	}
	return records
}

// subjectFor returns the subject under which reader looks v's user up. It prefers the reader's SubjectClaim, because
// all users may have the same sub, and a revocation of that sub would then end all their tokens.
func (v *Verified) subjectFor(reader TrustedIssuer) string {
	user := cmp.Or(v.identifier(reader.SubjectClaim), v.identifier("sub"), v.Token.Subject)
	if prefix := v.identifier(reader.SubjectPrefixClaim); prefix != "" {
		return PrefixedSubject(prefix, user)
	}
	return user
}

// identifier returns the value of a claim, or "" if the claim is absent or is no identifier.
func (v *Verified) identifier(claim string) string {
	id, _ := v.issuer.identifierAt(v.claims, claim)
	return id
}

// Recorded is what a node knows of the other programs on its list: a member from rescind_settings, and a follower from
// its parent. Each function may be nil, and must be safe for concurrent use.
type Recorded struct {
	// NamesOf returns the names that matter to an administrator's request about issuer. It may read the database.
	NamesOf func(issuer string) issuernames.Names

	// Harmless returns issuer names that the node's settings lack, and whose records need no warning. It does no I/O.
	// It is nil at a follower, which cannot tell a script's copies from the records of a former name, and in a command.
	Harmless func() []string

	// Readers returns the settings of the other programs that must find the logout of a token with this iss. isVouched
	// means that the application has verified the token. Only a guard with a database sets it.
	Readers func(iss string, isVouched bool) ([]TrustedIssuer, error)
}

// SetRecorded replaces what the verifier knows of the other programs. A guard and the server call it when their node
// has started.
func (v *Verifier) SetRecorded(r Recorded) { v.recorded.Store(&r) }

// Recorded returns the argument of the latest SetRecorded, or else the zero value.
func (v *Verifier) Recorded() Recorded {
	if r := v.recorded.Load(); r != nil {
		return *r
	}
	return Recorded{}
}
