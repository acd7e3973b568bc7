package filter

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"rescind"
)

func TestASharedValueIsRevokedAndExpires(t *testing.T) {
	token := rescind.Token{Issuer: "https://issuer.example", ID: "t", ClientID: "shop", KeyID: "key 1", IssuedAt: 1000}
	for _, scope := range []rescind.Scope{rescind.ScopeClientID, rescind.ScopeKID, rescind.ScopeIss} {
		t.Run(scope.String(), func(t *testing.T) {
			s := newSet(0)
			merge := func(k rescind.Key, expires rescind.Millis) {
				s.Merge(rescind.Record{Digest: s.Digest(k), IssuedBefore: 1000, ExpiresAt: expires})
			}
			own := key(scope, token.Value(scope))

			merge(rescind.Key{Scope: rescind.ScopeKID, Issuer: "https://other.example", ID: "key 1"}, 1<<50)
			if s.Revoked(&token) {
				t.Fatal("another issuer's revoked key refuses the token")
			}

			merge(own, 0)
			if !s.Revoked(&token) {
				t.Error("the revoked token passes")
			}

			s.Sweep(s.Digest(own).Hi>>shardShift, 1<<49)
			if s.Revoked(&token) {
				t.Error("an expired record refuses the token")
			}

			merge(own, 1<<50)
			if !s.Revoked(&token) {
				t.Error("the token passes after its second revocation")
			}
		})
	}
}

func TestChecksOfManyClientsAllocateNothing(t *testing.T) {
	s := newSet(0)
	tokens := make([]*rescind.Token, 100)
	for i := range tokens {
		tokens[i] = tokenOfClient(int64(i))
	}
	revokeClient(s, "another client")
	s.Revoked(tokens[0]) // The set caches the issuer.

	allocations := testing.AllocsPerRun(10, func() {
		for range 100 {
			for _, token := range tokens {
				s.Revoked(token)
			}
		}
	})
	if allocations != 0 {
		t.Errorf("10,000 checks allocate %v times, want 0", allocations)
	}
}

// TestNoFalseNegativeOfClients revokes one client after another, while other goroutines check their tokens.
func TestNoFalseNegativeOfClients(t *testing.T) {
	const clients = 20_000
	s := newSet(0)
	var revoked atomic.Int64 // The clients below this number are revoked.
	var checking sync.WaitGroup
	for range 3 {
		checking.Go(func() {
			for next := int64(0); next < clients; {
				next = revoked.Load()
				if next > 0 && !s.Revoked(tokenOfClient(next-1)) {
					t.Errorf("a token of the revoked client %d passes", next-1)
					return
				}
			}
		})
	}

	for i := range int64(clients) {
		revokeClient(s, tokenOfClient(i).ClientID)
		revoked.Store(i + 1)
	}
	checking.Wait()
}

func tokenOfClient(i int64) *rescind.Token {
	return &rescind.Token{Issuer: "https://issuer.example", ID: "t", ClientID: fmt.Sprint("app ", i), KeyID: "key"}
}

func revokeClient(s *Set, client string) {
	digest := s.Digest(key(rescind.ScopeClientID, client))
	s.Merge(rescind.Record{Digest: digest, IssuedBefore: rescind.Ever, ExpiresAt: 1 << 50})
}
