package check

import (
	"fmt"
	"strings"
	"time"

	"rescind"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// wholeToken compares the check of a token with all its claims to that of one
// identifier.
func (r *filterBench) wholeToken() {
	jtiOnly, three, all := newRescindSet(), newRescindSet(), newRescindSet()
	for i := range mainSize {
		id := measure.Identifier(uint64(i))
		jtiOnly.Add(id)
		scope := rescind.ScopeJTI
		switch i % 10 {
		case 0, 1:
			scope = rescind.ScopeSID
		case 2, 3:
			scope = rescind.ScopeSub
		}
		three.set.Merge(three.record(scope, id))
		all.set.Merge(all.record(scope, id))
	}
	for i := range 10 {
		all.set.Merge(all.record(rescind.ScopeClientID, fmt.Sprint("leaked-client-", i)))
		all.set.Merge(all.record(rescind.ScopeKID, fmt.Sprint("leaked-key-", i)))
	}
	former := all.set.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: "https://former.example"})
	all.set.Merge(rescind.Record{Digest: former, IssuedBefore: rescind.Ever, ExpiresAt: expiry * 1000})

	cases := []struct {
		what, key string
		set       rescindSet
		keys      int // how many of jti, sid and sub differ from token to token
	}{
		{"one identifier", "one", jtiOnly, 1},
		{"all six claims, only jti held", "jti_held", jtiOnly, 3},
		{"all six claims, jti, sid and sub held", "three_held", three, 3},
		{"all six claims, all scopes held", "all_held", all, 3},
	}
	const prefix = "check.1M.token."
	for range r.rounds {
		for _, c := range cases {
			r.Sample(prefix+c.key+".ns", timeTokens(c.set, c.keys, r.slice))
		}
	}
	g := report.Grid{Title: "A whole token: jti, sid, sub, client_id, kid and iss; 1 M entries", Prefix: prefix + "*."}
	g.Columns = []report.Label{{"ns", "ns"}, {"times one identifier", "ratio.one"}}
	for _, c := range cases {
		g.Row(c.what, c.key)
		r.Ratio(prefix+c.key+".ratio.one", prefix+c.key+".ns", prefix+"one.ns", report.Lower)
	}
	r.Grid(g)
}

// timeTokens returns the time of one check of a token, in nanoseconds. With
// one key it has a jti only.
func timeTokens(set rescindSet, keys int, d time.Duration) float64 {
	src := measure.NewIDSource(mainSize, uint64(time.Now().UnixNano()))
	src.OneIn *= uint64(keys) // This keeps the share of revoked tokens independent of the number of keys.
	busy, checks := time.Duration(0), 0
	for start := time.Now(); time.Since(start) < d; checks += measure.IDChunk / keys {
		src.Next()
		t := rescind.Token{Issuer: issuer, IssuedAt: 1}
		if keys > 1 {
			t.ClientID = strings.Clone("web-shop") // A parsed claim is a new string.
			t.KeyID = "2026-11-a"                  // The kid comes from the key, so tokens share that string.
		}
		began := time.Now()
		for i := 0; i+keys <= measure.IDChunk; i += keys {
			t.ID = src.IDs[i]
			if keys > 1 {
				t.Session, t.Subject = src.IDs[i+1], src.IDs[i+2]
			}
			set.set.Revoked(&t)
		}
		busy += time.Since(began)
	}
	return float64(busy.Nanoseconds()) / float64(checks)
}
