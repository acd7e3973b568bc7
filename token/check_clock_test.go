package token

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rescind"
)

// A node that is not ready, or whose clock is contradicted, never answers 401 because of a token's times, whatever its
// clock shows. It still refuses a token that it knows to be revoked. A node that trusts its clock refuses the same
// tokens for their times.
func TestNeverRefusedByAClockInDoubt(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		offset := func(name string) time.Duration {
			return time.Duration(rapid.Int64Range(-int64(400*24*time.Hour), int64(400*24*time.Hour)).Draw(rt, name))
		}
		shown := epoch.Add(offset("clock"))
		n := &doubter{Node: newNode(func() time.Time { return shown }), Knows: rapid.Bool().Draw(rt, "knows")}
		ready := rapid.Bool().Draw(rt, "ready")
		if !ready || !n.Knows {
			n.Override = rescind.Unknown
		}
		var checker Checker = n
		if rapid.Bool().Draw(rt, "plain") { // a Checker that knows nothing of clocks
			checker = n.Node
		}
		n.Knows = n.Knows && ready
		revoked := rapid.Bool().Draw(rt, "revoked")
		if revoked {
			n.Records[rescind.Key{Scope: rescind.ScopeSub, Issuer: testIssuer, ID: "alice"}] = rescind.Record{
				IssuedBefore: rescind.Ever,
			}
		}
		v, err := NewVerifier(
			t.Context(),
			VerifierConfig{Issuers: []TrustedIssuer{hsIssuer()}, Checker: checker, Now: func() time.Time { return shown }},
		)
		if err != nil {
			rt.Fatal(err)
		}
		defer v.Close()
		claims := map[string]any{
			"iss": testIssuer, "aud": testAudience, "sub": "alice", "jti": "a", "exp": epoch.Add(offset("exp")).Unix(),
		}
		for _, name := range []string{"iat", "nbf"} {
			if rapid.Bool().Draw(rt, "with "+name) {
				claims[name] = epoch.Add(offset(name)).Unix()
			}
		}
		payload, err := json.Marshal(claims)
		if err != nil {
			rt.Fatal(err)
		}
		raw := signHS(hsHeader, string(payload))
		rt.Logf("at %v: %s", shown, claims)
		request := httptest.NewRequest(http.MethodGet, "/", nil)
		request.Header.Set("Authorization", "Bearer "+raw)
		answer := httptest.NewRecorder()
		Middleware(v)(http.NotFoundHandler()).ServeHTTP(answer, request)
		if answer.Code == http.StatusNotFound { // the handler's
			answer.Code = http.StatusOK
		}
		_, verified := v.Verify(raw)
		if Status(verified) != answer.Code {
			rt.Errorf("Verify says %v, and the middleware %d", verified, answer.Code)
		}
		_, fresh := v.VerifyFresh(t.Context(), raw, Freshness{AcceptStale: true})
		_, inspected := v.VerifyIgnoringRevocation(raw, Inspection{})
		_, used := v.Consume(t.Context(), n, raw, rescind.Available)
		for what, err := range map[string]error{
			"Verify": verified, "VerifyFresh": fresh, "VerifyIgnoringRevocation": inspected, "Consume": used,
		} {
			switch {
			case !n.Knows && (dependsOnTime(err) || Status(err) == http.StatusUnauthorized && !errors.Is(err, ErrRevoked)):
				rt.Errorf("%s by a clock in doubt: %v", what, err)
			case !n.Knows && err == nil && (what == "Verify" || what == "VerifyFresh"):
				rt.Errorf("%s passes while nothing is known", what)
			case revoked && (what == "Verify" || what == "VerifyFresh") && !errors.Is(err, ErrRevoked) && !dependsOnTime(err):
				rt.Errorf("%s of a revoked token: %v", what, err)
			case n.Knows && errors.Is(err, errClock):
				rt.Errorf("%s doubts a clock that is relied upon", what)
			}
		}
	})

	// The random cases may all miss a refusal for a token's times, so one case is fixed.
	now := func() time.Time { return epoch }
	v, err := NewVerifier(t.Context(), VerifierConfig{
		Issuers: []TrustedIssuer{hsIssuer()}, Checker: &doubter{Node: newNode(now), Knows: true}, Now: now,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	expired := fmt.Sprintf(`{"iss":%q,"aud":%q,"exp":%d}`, testIssuer, testAudience, epoch.Add(-time.Hour).Unix())
	if _, err := v.Verify(signHS(hsHeader, expired)); !dependsOnTime(err) {
		t.Errorf("a node that trusts its clock answers an expired token with %v", err)
	}
}

// TestAClockThatJumpsWhileItIsRead: the clock that refused has jumped since the node
// looked at it, or is set right before the node is asked.
func TestAClockThatJumpsWhileItIsRead(t *testing.T) {
	n := &doubter{Node: newNode(atEpoch), Knows: true}
	n.Override = rescind.Valid
	reads := 0
	v, err := NewVerifier(t.Context(), VerifierConfig{Issuers: []TrustedIssuer{hsIssuer()}, Checker: n,
		Now: func() time.Time {
			if reads++; reads == 1 {
				return epoch.Add(24 * time.Hour)
			}
			return epoch
		}})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	if _, err := v.Verify(signHS(hsHeader, payload(`"jti":"a"`))); err != nil {
		t.Errorf("a clock that was set right while it judged refuses by what it had shown: %v", err)
	}
}
