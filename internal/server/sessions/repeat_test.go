package sessions_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/testing/apitest"
)

func TestLogoutAfterOAuthRevocationEndsTheSession(t *testing.T) {
	r := apitest.New(t)
	raw, sibling := apitest.AccessToken(t), apitest.AccessToken(t, "jti", "token-2")
	apitest.WantStatus(t, r.Form("/oauth2/revoke", "", "token="+raw), http.StatusOK)
	r.WantCheck(sibling, http.StatusOK)
	apitest.WantStatus(t, r.Do("DELETE", "/v1/session", raw, "", ""), http.StatusOK)
	r.WantCheck(sibling, http.StatusUnauthorized)
}

func TestLogoutEndsTheRefreshTokenInItsBody(t *testing.T) {
	r := apitest.New(t)
	raw, refresh := apitest.AccessToken(t, "sid", nil, "token_type", "access"),
		apitest.RefreshToken(t, "sid", nil, "jti", "refresh-1")
	type receipt struct {
		Ended    string   `json:"ended"`
		Warnings []string `json:"warnings"`
	}
	got := apitest.Decode[receipt](t, r.Do("DELETE", "/v1/session", raw, "", "").Body)
	if got.Ended != "token" || len(got.Warnings) != 1 {
		t.Errorf("receipt %+v", got)
	}
	rec := r.Do("DELETE", "/v1/session", raw, "application/json", `{"refresh_token":"`+refresh+`"}`)
	apitest.WantStatus(t, rec, http.StatusOK)
	apitest.WantStatus(t, r.Ask("/v1/check?require_type=refresh", refresh), http.StatusUnauthorized)
}

func TestLoginRightAfterLogoutEverywherePasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(300 * time.Millisecond)
		r := apitest.New(t)
		rec := r.Do("DELETE", "/v1/sessions", apitest.AccessToken(t), "", "")
		apitest.WantStatus(t, rec, http.StatusOK)
		r.WantCheck(apitest.AccessToken(t, "iat", time.Now().Unix(), "sid", "next", "jti", "next"), http.StatusOK)

		// The cutoff follows an issuer's clock that is ahead. A proxy would not wait for that, so the receipt says it.
		start, ahead := time.Now(), time.Now().Add(20*time.Second)
		rec = r.Do("DELETE", "/v1/sessions", apitest.AccessToken(t, "sub", "bob", "iat", ahead.Unix()), "", "")
		got := apitest.Decode[struct {
			NextLoginAt time.Time `json:"next_login_at"`
		}](t, rec.Body)
		if !got.NextLoginAt.After(ahead) || time.Since(start) > time.Second {
			t.Errorf("the answer took %v, and names %v", time.Since(start), got.NextLoginAt)
		}
	})
}
