package token

import (
	"net/http/httptest"
	"testing"
)

// TestBorrowedToken: a verified token lay in a buffer that holds another one now.
// That has the memory of the first, and it is not it: every forged one is refused,
// whatever the cache finds where the first one was.
func TestBorrowedToken(t *testing.T) {
	for range 100 {
		v := newVerifier(t, nil, nil, hsIssuer())
		good := signHS(hsHeader, payload(`"jti":"1"`))
		raw, next := lend(good)
		if _, err := v.Verify(raw); err != nil {
			t.Fatal(err)
		}
		forged := []byte(good)
		forged[len(forged)-3] ^= 1
		next(string(forged))
		if _, err := v.Verify(raw); err == nil {
			t.Fatal("a forged token passes that lies where a good one lay")
		}
		if _, err := v.Verify(string(forged)); err == nil {
			t.Fatal("a forged token passes")
		}
		if _, err := v.Verify(good); err != nil {
			t.Fatal(err)
		}
		if st := v.Report().CacheStats(); st.Hits != 1 {
			t.Fatalf("the good token is found %d times in the cache, want once", st.Hits)
		}
	}
}

// TestBorrowedConfiguration: what a constructor or SetIssuers keeps of its strings
// is a copy.
func TestBorrowedConfiguration(t *testing.T) {
	issuer, nextIssuer := lend(testIssuer)
	audience, nextAudience := lend(testAudience)
	alg, nextAlg := lend("HS256")
	typ, nextType := lend("at+jwt")
	v := newVerifier(t, nil, nil, TrustedIssuer{
		Issuer: issuer, Audience: []string{audience}, Algorithms: []string{alg}, Types: []string{typ},
		HS256Secret: []byte(testSecret),
	})
	nextIssuer("https://evil99.example")
	nextAudience("https://xyz.example")
	nextAlg("HS999")
	nextType("xt+jwt")
	raw := signHS(`{"alg":"HS256","typ":"at+jwt"}`, payload(`"jti":"1"`))
	got, err := v.Verify(raw)
	if err != nil || got.Token.Issuer != testIssuer {
		t.Errorf("%+v, %v", got, err)
	}

	scope, nextScope := lend("orders")
	q := Requirement{Scope: []string{scope}}.And(Requirement{})
	m := &middleware{}
	header, nextHeader := lend("X-Token")
	option, extract := RequireScope(scope), FromHeader(header)
	nextScope("x-rays")
	nextHeader("X-Other")
	option(m)
	if q.Scope[0] != "orders" || m.require.Scope[0] != "orders" {
		t.Errorf("required: %q and %q", q.Scope, m.require.Scope)
	}
	r := httptest.NewRequest("GET", "/", nil)
	r.Header.Set("X-Token", "t")
	if raw, err := extract(r); raw != "t" {
		t.Errorf("extracted %q, %v", raw, err)
	}
}
