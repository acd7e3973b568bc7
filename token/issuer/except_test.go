package issuer_test

import (
	"testing"
	"time"

	"rescind"
	"rescind/rescindtest"
	"rescind/token"
	"rescind/token/issuer"
)

// TestLogoutsAfterAnException: a change that is dated ahead dates the next login ahead, which ends all the same.
func TestLogoutsAfterAnException(t *testing.T) {
	for _, all := range []bool{true, false} {
		k := rescindtest.New(t)
		kept, _ := k.Issuer.Login(t.Context(), "ada", issuer.LoginOptions{})
		_, err := k.Issuer.PasswordChangedExcept(t.Context(), "ada", kept.SessionID, k.Clock.Now().Add(5*time.Second), 0)
		next, _ := k.Issuer.Login(t.Context(), "ada", issuer.LoginOptions{})
		if _, refusal := k.Verifier.Verify(next.AccessToken); err != nil || refusal != nil {
			t.Fatal(err, refusal)
		}
		if all {
			_, err = k.Issuer.LogoutAll(t.Context(), "ada", 0)
		} else {
			_, _, err = k.Issuer.LogoutOthers(t.Context(), kept.RefreshToken, issuer.RefreshOptions{}, 0)
		}
		if _, refusal := k.Verifier.Verify(next.AccessToken); err != nil || refusal == nil {
			t.Errorf("the session lives on; all: %t, %v", all, err)
		}
	}
}

// TestWithoutAuthTimeIatAloneCounts: no further name lets a revocation reach a later token of an earlier login.
func TestWithoutAuthTimeIatAloneCounts(t *testing.T) {
	k := rescindtest.New(t)
	trust := k.Issuer.Trust()
	trust.AuthTime, trust.IgnoreAuthTime = false, true
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: []token.TrustedIssuer{trust}, Checker: k.Node, Now: k.Clock.Now,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	login := k.Clock.Now().Unix()
	for scope, id := range map[rescind.Scope]string{rescind.ScopeIss: rescindtest.Issuer, rescind.ScopeSub: "ada"} {
		key := rescind.Key{Scope: scope, Issuer: rescindtest.Issuer, ID: id}
		if _, err := k.Node.Revoke(t.Context(), rescind.Revocation{Key: key}, 0); err != nil {
			t.Fatal(err)
		}
	}
	k.Clock.Advance(time.Minute)
	if _, err := v.Verify(k.Token("ada", rescindtest.Claims{"auth_time": login})); err != nil {
		t.Error(err)
	}
}
