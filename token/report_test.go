package token

import (
	"bytes"
	"crypto/rsa"
	"math/big"
	"testing"
	"testing/synctest"

	"rescind"
)

func TestIssuersTellWhatTheirTokensName(t *testing.T) {
	v := newVerifier(t, nil, nil, hsIssuer())
	look := func() (s IssuerStatus) {
		s, _ = v.Report().Issuer(testIssuer)
		return s
	}
	if s := look(); s.Seen || s.WithSession || s.WithSubject || s.Keys.Keys != 1 {
		t.Errorf("before any token: %+v", s)
	}
	_, _ = v.Verify(signHS(`{"alg":"HS256","typ":"logout+jwt"}`, payload(`"sid":"s"`)))
	if s := look(); s.Seen {
		t.Errorf("after a token that is not an access token: %+v", s)
	}
	_, _ = v.Verify(signHS(hsHeader, payload("")))
	if s := look(); !s.Seen || s.WithSession || !s.WithSubject {
		t.Errorf("after one without a session: %+v", s)
	}
	issuer := hsIssuer()
	issuer.Audience, issuer.AllowAnyAudience = nil, true
	if err := v.SetIssuers([]TrustedIssuer{issuer}); err != nil {
		t.Fatal(err)
	}
	_, _ = v.Verify(signHS(hsHeader, payload(`"sid":"s"`)))
	if s := look(); !s.Seen || !s.WithSession || !s.WithSubject {
		t.Errorf("after one with a session, and other settings: %+v", s)
	}
	issuer.SessionClaim = "session_id"
	if err := v.SetIssuers([]TrustedIssuer{issuer}); err != nil {
		t.Fatal(err)
	}
	if s := look(); s.Seen || len(v.Report().Issuers()) != 1 {
		t.Errorf("where the session is another claim: %+v", s)
	}
}

func TestAnOddIdentifierIsNoMisprintOnceTokensHaveHadItsForm(t *testing.T) {
	v := newVerifier(t, nil, nil, hsIssuer())
	session := rescind.Key{Scope: rescind.ScopeSID, Issuer: testIssuer, ID: "8.0"}
	if v.Report().Misprint(session) == "" {
		t.Error("before any token, a session that looks like a printed float counts as real")
	}

	must(v.Verify(signHS(hsHeader, payload(`"sid":"7.0"`))))
	if flaw := v.Report().Misprint(session); flaw != "" {
		t.Errorf("after a token with such a session, the identifier %s", flaw)
	}
}

func TestClaimedIssuer(t *testing.T) {
	v := newVerifier(t, nil, nil, hsIssuer())
	good := signHS(hsHeader, payload(""))
	for raw, want := range map[string]string{
		good: testIssuer, good[:len(good)-4] + "AAAA": testIssuer, "x": "",
		signHS(hsHeader, `{"iss":"https://stranger.example"}`): "", signHS(hsHeader, `{"iss":1}`): "",
	} {
		if got := v.Report().ClaimedIssuer(raw); got != want {
			t.Errorf("%.20s is said to be of %q; want %q", raw, got, want)
		}
	}
}

func TestSkippedKeysAreTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		weak := rsa.PublicKey{N: new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), 1024), big.NewInt(1)), E: 65537}
		o := &origin{code: 200, body: jwksOf(jwk(&testECKey().PublicKey, "k", nil), jwk(&weak, "w", nil))}
		v := remoteVerifier(t, o, &bytes.Buffer{})
		synctest.Wait()
		if s := v.Report().KeySources()[0]; s.Keys != 1 || s.Skipped != 1 || s.Reason == "" {
			t.Errorf("told as %+v", s)
		}
	})
}
