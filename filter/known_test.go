package filter

import (
	"testing"

	"rescind"
)

// Hashes change no answer: not for their own token, whatever is revoked later, and not for a token with one other name,
// or in a set with another key.
func TestKnownHashesChangeNoAnswer(t *testing.T) {
	const issuer = "https://issuer.example"
	token := rescind.Token{Issuer: issuer, ID: "t", Session: "s", Subject: "u", ClientID: "c", KeyID: "k"}
	others := []rescind.Token{token, token, token, token}
	others[0].Issuer, others[1].ID, others[2].Session, others[3].Subject = "x", "x", "x", "x"

	for _, scope := range rescind.Scopes() {
		s, otherKey := newSet(0), New(Options{Key: [32]byte{9}})
		all := []Hashes{s.Hashes(&token), otherKey.Hashes(&token)}
		for _, other := range others {
			all = append(all, s.Hashes(&other))
		}
		expect := func(want bool) {
			t.Helper()
			for i := range all {
				if got := s.RevokedWith(&token, &all[i]); got != want {
					t.Errorf("scope %v, hashes %d: revoked is %v, want %v", scope, i, got, want)
				}
			}
		}
		revoke := func(k rescind.Key) {
			s.Merge(rescind.Record{Digest: s.Digest(k), IssuedBefore: rescind.Ever, ExpiresAt: 1 << 50})
		}

		unrelated, own := key(scope, "x"), key(scope, token.Value(scope))
		if scope == rescind.ScopeIss {
			unrelated, own = foreign(scope), key(scope, "")
		}
		revoke(unrelated)
		expect(false)
		revoke(own)
		expect(true)
	}
}

func TestKnownHashesReplaceTheHashing(t *testing.T) {
	s := newSet(0)
	s.Merge(record("revoked", 1<<50))
	token := rescind.Token{Issuer: "https://issuer.example", ID: "valid"}
	planted := s.Hashes(&token)
	planted.own = s.Hashes(&rescind.Token{Issuer: token.Issuer, ID: "revoked"}).own
	if !s.RevokedWith(&token, &planted) {
		t.Error("the check has hashed the token again")
	}
}
