package filter

import (
	"fmt"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

const legacyExpiry = rescind.Millis(1 << 40)

var legacyToken = rescind.Token{
	Issuer: "https://issuer.example", ID: "an identifier that is longer than two blocks", Session: "phone",
	Subject: "alice", ClientID: "app", KeyID: "k1", IssuedAt: 1000,
}

func newLegacySet() *Set {
	s := New(Options{Key: [32]byte{1}})
	s.SetLegacyKey([32]byte{2})
	return s
}

func legacyRecord(s *Set, t rescind.Token, scope rescind.Scope) rescind.Record {
	d, _ := s.LegacyDigest(rescind.Key{Scope: scope, Issuer: t.Issuer, ID: t.Value(scope)})
	return rescind.Record{Digest: recordfmt.ToLegacy(d), IssuedBefore: t.IssuedAt, ExpiresAt: legacyExpiry}
}

func TestLegacyRecordRevokesInEachScope(t *testing.T) {
	for i, scope := range rescind.Scopes() {
		s, token := newLegacySet(), legacyToken
		s.Revoked(&token)
		s.Merge(legacyRecord(s, token, scope))
		if !s.Revoked(&token) || !s.Explain(token)[i].Covers {
			t.Errorf("%v: Revoked is %v, and Explain has %+v", scope, s.Revoked(&token), s.Explain(token)[i])
		}
		if token.IssuedAt++; s.Revoked(&token) {
			t.Errorf("%v: a later token is revoked", scope)
		}
		if n := testing.AllocsPerRun(100, func() { s.Revoked(&token) }); n > 0 {
			t.Errorf("%v: a check allocates %v times", scope, n)
		}
	}
}

func TestLegacyRecordsInBulk(t *testing.T) {
	s, token := newLegacySet(), legacyToken
	var records []rescind.Record
	for i := 0; len(records) < minRun; i++ {
		other := rescind.Token{Issuer: token.Issuer, ID: fmt.Sprint(i), IssuedAt: 1}
		if r := legacyRecord(s, other, rescind.ScopeJTI); r.Digest.Hi>>shardShift == 0 {
			records, token = append(records, r), other
		}
	}
	s.MergeAll(records, func(rescind.Record) {})
	if !s.Revoked(&token) {
		t.Error("a legacy record that was merged in bulk revokes nothing")
	}
}

func TestLegacyLookUpEndsWithTheLastRecord(t *testing.T) {
	s := newLegacySet()
	if _, needed := s.LegacyKey(); needed {
		t.Error("an empty set needs the legacy key")
	}
	early, late := legacyRecord(s, legacyToken, rescind.ScopeSID), legacyRecord(s, legacyToken, rescind.ScopeJTI)
	late.ExpiresAt = late.ExpiresAt.Add(time.Hour)
	s.Merge(late)
	s.Merge(early)
	s.Sweep(0, late.ExpiresAt.Add(rescind.RetentionMargin))
	if _, needed := s.LegacyKey(); !needed || s.LegacyUntil() != late.ExpiresAt || !s.Revoked(&legacyToken) {
		t.Fatalf("the second look-up ends at %d, before the last record", s.LegacyUntil())
	}
	s.Sweep(0, late.ExpiresAt.Add(rescind.RetentionMargin)+1)
	if _, needed := s.LegacyKey(); needed || s.counts.scopes.Load()&legacyHeld != 0 {
		t.Error("the second look-up outlasts the last record")
	}
}

// Even an issuer that has the reserved bits by chance takes no legacy record with it.
func TestWithdrawalKeepsLegacyRecords(t *testing.T) {
	s := newLegacySet()
	s.Merge(legacyRecord(s, legacyToken, rescind.ScopeJTI))
	other := s.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: "other"})
	s.Merge(rescind.Record{Digest: recordfmt.ToLegacy(other), IssuedBefore: rescind.Ever, ExpiresAt: 2 * legacyExpiry})
	for shard := range uint64(numShards) {
		s.Sweep(shard, 0)
	}
	if !s.Revoked(&legacyToken) {
		t.Error("the withdrawal of another issuer dropped a legacy record")
	}
}

func BenchmarkLegacy(b *testing.B) {
	for _, held := range []bool{false, true} {
		b.Run(fmt.Sprint("held=", held), func(b *testing.B) {
			s, other := newLegacySet(), rescind.Token{Issuer: "other", ID: "a", Session: "a", Subject: "a", IssuedAt: 1}
			for _, scope := range []rescind.Scope{rescind.ScopeJTI, rescind.ScopeSID, rescind.ScopeSub} {
				r := legacyRecord(s, other, scope)
				if !held {
					r.Digest = r.Digest.OfIssuer(1)
				}
				s.Merge(r)
			}
			for b.Loop() {
				s.Revoked(&legacyToken)
			}
		})
	}
}
