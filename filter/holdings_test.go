package filter

import (
	"fmt"
	"testing"
	"time"

	"rescind"
)

func TestHoldingsCountLiveRecordsByIssuer(t *testing.T) {
	const now = narrowFrom + 1e9
	s := newSet(0)
	add := func(scope rescind.Scope, issuer string, expiresAt rescind.Millis) uint32 {
		d := s.Digest(rescind.Key{Scope: scope, Issuer: issuer, ID: fmt.Sprint(s.Len())})
		s.Merge(rescind.Record{Digest: d, IssuedBefore: now - 10, ExpiresAt: expiresAt})
		return d.Issuer()
	}
	shop := add(rescind.ScopeSub, "shop", now+1)
	add(rescind.ScopeSID, "shop", now+1)
	add(rescind.ScopeJTI, "shop", now-1)
	add(rescind.ScopeSub, "expired", now-1)

	got := s.Holdings(now, time.Hour)
	want := rescind.Holding{Records: 2, Scopes: 1<<rescind.ScopeSub | 1<<rescind.ScopeSID}
	if len(got) != 1 || got[shop] != want {
		t.Errorf("the holdings are %+v, want only %+v", got, want)
	}

	for i := range maxHoldings + 100 {
		add(rescind.ScopeSub, fmt.Sprint("tenant", i), now+1)
	}
	if issuers := len(s.Holdings(now, time.Hour)); issuers != maxHoldings {
		t.Errorf("the holdings have %d issuers, want %d", issuers, maxHoldings)
	}
}
