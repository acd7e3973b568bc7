package httpapi_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

func TestNamedAdmins(t *testing.T) {
	const alice, bob = "token-of-alice-0123456789", "token-of-bob-0123456789"
	r := apitest.New(t, func(c *httpapi.Config) { c.AdminToken = nil })
	status := func(raw string) int { return r.Do("GET", "/v1/cluster", raw, "", "").Code }
	if got := status(alice); got != http.StatusForbidden {
		t.Errorf("without admins: %d", got)
	}
	if err := setAdmins(r, []httpapi.Admin{{Name: "alice", SHA256: apitest.Digest(alice)},
		{Name: "bob", SHA256: apitest.Digest(bob)}}); err != nil {
		t.Fatal(err)
	}
	if status(alice) != 200 || status(bob) != 200 || status(apitest.AdminToken) != 401 {
		t.Error("not those who were named")
	}
	apitest.WantStatus(t, r.Do("POST", "/v1/revocations", bob, "application/json", `{"scope":"jti","id":"x"}`),
		http.StatusCreated)
	if log := r.Log.String(); !strings.Contains(log, `"caller":"bob"`) || strings.Contains(log, bob) {
		t.Errorf("the audit line is %s", log)
	}
	// Rotated: bob has a new token, alice has left.
	if err := setAdmins(r, []httpapi.Admin{{Name: "bob", SHA256: apitest.Digest(bob + "2")}}); err != nil {
		t.Fatal(err)
	}
	if status(alice) != 401 || status(bob) != 401 || status(bob+"2") != 200 {
		t.Error("not those who were named last")
	}
	for _, bad := range [][]httpapi.Admin{
		{{Name: "", SHA256: apitest.Digest(bob)}}, {{Name: "admin", SHA256: apitest.Digest(bob)}},
		{{Name: "a", SHA256: apitest.Digest(bob)}, {Name: "a", SHA256: apitest.Digest(alice)}}, {{Name: "a", SHA256: bob}},
		{{Name: "a", SHA256: apitest.Digest(bob)[1:]}},
	} {
		err := setAdmins(r, bad)
		if err == nil || strings.Contains(err.Error(), bob) {
			t.Errorf("%+v: %v", bad, err)
		}
	}
	if status(bob+"2") != 200 {
		t.Error("a list that was refused took effect")
	}
	// Without any the endpoints stay closed, and say 401.
	if err := setAdmins(r, nil); err != nil || status(bob+"2") != 401 {
		t.Error("open after the last admin has left")
	}
}

func TestRateLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := apitest.New(t, func(c *httpapi.Config) { c.AdminRate, c.ClientRate = 1, 1 })
		if err := setAdmins(r, []httpapi.Admin{{Name: "alice",
			SHA256: apitest.Digest("token-of-alice-0123456789")}}); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			apitest.WantStatus(t, r.Do("GET", "/v1/cluster", apitest.AdminToken, "", ""), http.StatusOK)
			apitest.WantStatus(t, r.Do("DELETE", "/v1/session", apitest.AccessToken(t), "", ""), http.StatusOK)
			r.Node.Forget()
		}
		rec := r.Do("GET", "/v1/cluster", apitest.AdminToken, "", "")
		if rec.Header().Get("Retry-After") == "" {
			t.Error("no Retry-After")
		}
		apitest.WantProblem(t, rec, problem.TooMany, "")
		apitest.WantStatus(t, r.Do("GET", "/v1/cluster", "token-of-alice-0123456789", "", ""),
			http.StatusOK) // has a rate of her own
		apitest.WantProblem(t, r.Form("/oauth2/revoke", "", "token="+apitest.AccessToken(t)), problem.TooMany, "")
		apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusOK) // checks cost nothing
		other := apitest.NewRequest(t, "POST", "/oauth2/revoke", "token="+apitest.AccessToken(t),
			"application/x-www-form-urlencoded")
		other.RemoteAddr = "198.51.100.1:1"
		apitest.WantStatus(t, r.Send(other), http.StatusOK)
	})
}

func TestAdminsByScope(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.AdminToken, c.AdminScope = nil, "revoke:any" })
	operator := apitest.AccessToken(t, "scope", "read revoke:any", "sub", "olga")
	apitest.WantStatus(t, r.Do("POST", "/v1/revocations", operator, "application/json", `{"scope":"jti","id":"x"}`),
		http.StatusCreated)
	if !strings.Contains(r.Log.String(), `"caller":"`+apitest.Issuer+` olga"`) {
		t.Errorf("the audit line is %s", r.Log)
	}
	for name, raw := range map[string]string{
		"without the scope": apitest.AccessToken(t, "scope", "read"),
		"a longer scope":    apitest.AccessToken(t, "scope", "revoke:anything"),
		"no subject":        apitest.AccessToken(t, "scope", "revoke:any", "sub", nil),
		"a refresh token":   apitest.RefreshToken(t, "scope", "revoke:any"),
		"another audience":  apitest.AccessToken(t, "scope", "revoke:any", "aud", "other"),
		"nothing":           "",
	} {
		if rec := r.Do("GET", "/v1/cluster", raw, "", ""); rec.Code != http.StatusUnauthorized {
			t.Errorf("%s: %d", name, rec.Code)
		}
	}
	r.Node.Verdict = rescind.Unknown
	apitest.WantProblem(t, r.Do("GET", "/v1/cluster", operator, "", ""), problem.CannotKnow, "")
	r.Node.Verdict = rescind.Valid
	apitest.WantStatus(t, r.Do("DELETE", "/v1/session", operator, "", ""), http.StatusOK)
	apitest.WantStatus(t, r.Do("GET", "/v1/cluster", operator, "", ""), http.StatusUnauthorized) // logged out
	off := apitest.New(t)
	apitest.WantStatus(t, off.Do("GET", "/v1/cluster", apitest.AccessToken(t, "scope", "revoke:any"), "", ""),
		http.StatusUnauthorized)
}

func setAdmins(r *apitest.Rig, list []httpapi.Admin) error {
	cfg := r.Config
	cfg.Admins = list
	return r.API.Reconfigure(cfg)
}
