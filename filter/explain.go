package filter

import (
	"rescind"
	"rescind/internal/layout"
)

// Explain returns what the set holds against each claim of a token whose signature has
// been verified, in the order of rescind.Scopes. It allocates and waits for writers: it is
// for people who ask, not for requests. A revocation that arrives between Revoked and
// Explain shows in the later of them.
func (s *Set) Explain(t rescind.Token) []rescind.Finding {
	findings := make([]rescind.Finding, 0, layout.NumScopes-1)
	for _, scope := range rescind.Scopes() {
		f := rescind.Finding{Scope: scope}
		if id := t.Value(scope); id != "" {
			f.Digest = s.Digest(rescind.Key{Scope: scope, Issuer: t.Issuer, ID: id})
			f.Record, f.Held = s.Lookup(f.Digest)
			f.Covers = f.Held && f.Record.Covers(t.IssuedAt)
		}
		findings = append(findings, f)
	}
	return findings
}
