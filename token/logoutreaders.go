package token

// This file adds the records by which replicas with other settings see the logout of a token. Those replicas are the
// token's readers. Package internal/logout/issuertext decides who they are.

import (
	"cmp"
	"slices"
	"time"

	"rescind"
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
