package filter

import (
	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Explain looks up each claim of a verified token and returns the results in the order of rescind.Scopes. It
// allocates and waits for writers, so it is meant for diagnosis rather than for the request path. Its result may
// differ from that of Revoked if a revocation arrives between the two calls.
func (s *Set) Explain(t rescind.Token) []rescind.Finding {
	findings := make([]rescind.Finding, 0, recordfmt.NumScopes-1)
	for _, scope := range rescind.Scopes() {
		f := rescind.Finding{Scope: scope}
		if id := t.Value(scope); id != "" {
			f = s.find(rescind.Key{Scope: scope, Issuer: t.Issuer, ID: id}, t.IssuedAt)
		}
		findings = append(findings, f)
	}
	return findings
}

// find returns the finding for k for a token issued at issuedAt. If k has both a current and a legacy
// record, the finding shows the one with the later cutoff, as the join of two records would.
func (s *Set) find(k rescind.Key, issuedAt rescind.Millis) rescind.Finding {
	f := rescind.Finding{Scope: k.Scope, Digest: s.Digest(k)}
	f.Record, f.Held = s.InEffect(f.Digest)
	if old, held := s.lookupLegacy(k); held && old.IssuedBefore >= f.Record.IssuedBefore {
		f.Digest, f.Record, f.Held = old.Digest, old.Join(f.Record), true
	}
	f.Covers = f.Held && f.Record.Covers(issuedAt)
	return f
}
