package httpapi

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/httpapi/oauth"
	"rescind/httpapi/sessions"
	"rescind/internal/problem"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

func (r *rig) login(body string) begun {
	r.t.Helper()
	rec := r.json("/v1/sessions", basic("backend", appSecret), body)
	wantStatus(r.t, rec, http.StatusOK)
	return decode[begun](r.t, rec.Body)
}

// wantLive checks access tokens.
func (r *rig) wantLive(live bool, all ...begun) {
	r.t.Helper()
	want := http.StatusUnauthorized
	if live {
		want = http.StatusOK
	}
	for _, b := range all {
		wantStatus(r.t, r.do("GET", "/v1/check", b.Access, "", ""), want)
	}
}

type others struct {
	Version string `json:"version"`
	Tokens  begun  `json:"tokens"`
}

// TestOneDeviceOfMany: a page of an account shows its devices, and logs out one, or all others.
func TestOneDeviceOfMany(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber)
	phone, laptop, tv := r.login(`{"sub":"alice"}`), r.login(`{"sub":"alice"}`), r.login(`{"sub":"alice"}`)
	bob := r.login(`{"sub":"bob"}`)
	del := httptest.NewRequest(http.MethodDelete, "/v1/sessions/"+tv.Session, nil)
	wantProblem(t, r.send(del), problem.Admin, "")
	del = httptest.NewRequest(http.MethodDelete, "/v1/sessions/"+tv.Session, nil)
	del.Header.Set("Authorization", basic("backend", appSecret))
	rec := r.send(del)
	wantStatus(t, rec, http.StatusOK)
	if rec.Header().Get("Rescind-Version") == "" {
		t.Error("no version")
	}
	r.wantLive(false, tv)
	r.wantLive(true, phone, laptop, bob)

	rec = r.formAs("/v1/session/end-others", "", "refresh_token", phone.Refresh)
	wantStatus(t, rec, http.StatusOK)
	kept := decode[others](t, rec.Body)
	if kept.Version == "" || kept.Version != rec.Header().Get("Rescind-Version") ||
		kept.Tokens.Session != phone.Session {
		t.Errorf("%+v", kept)
	}
	r.wantLive(false, laptop, phone)
	r.wantLive(true, kept.Tokens, bob)
	wantStatus(t, r.refresh("", kept.Tokens.Refresh), http.StatusOK)
	wantStatus(t, r.formAs("/v1/session/end-others", "", "refresh_token", bob.Access), http.StatusBadRequest)
	r.wantLive(true, bob)
}

// The session that is kept stays, also if the clock steps back before it is dated.
func TestEndOthersWhileTheClockStepsBack(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber, func(c *issuer.Config) {
		c.Now = func() time.Time { return time.Now().Add(-time.Second) }
	})
	phone, laptop := r.login(`{"sub":"alice"}`), r.login(`{"sub":"alice"}`)
	rec := r.formAs("/v1/session/end-others", "", "refresh_token", phone.Refresh)
	wantStatus(t, rec, http.StatusOK)
	r.wantLive(false, laptop)
	r.wantLive(true, decode[others](t, rec.Body).Tokens)
}

// TestPasswordChanged: the sessions of the old password end, but the one in which it was changed.
func TestPasswordChanged(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber)
	change := func(sub, body string) *httptest.ResponseRecorder {
		return r.json("/v1/subjects/"+sub+"/password-changed", basic("backend", appSecret), body)
	}
	here, thief, bob := r.login(`{"sub":"a/b"}`), r.login(`{"sub":"a/b"}`), r.login(`{"sub":"bob"}`)
	wantProblem(t, change("a/b", `{"except":"`+bob.Refresh+`"}`), problem.InvalidField, "except")
	wantProblem(t, change("a/b", `{"except":"`+here.Access+`"}`), problem.InvalidField, "except")
	r.wantLive(true, here, thief, bob)
	rec := change("a%2Fb", `{"except":"`+here.Refresh+`","reason":"changed by the user"}`)
	wantStatus(t, rec, http.StatusOK)
	kept := decode[others](t, rec.Body).Tokens
	r.wantLive(false, thief, here)
	r.wantLive(true, kept, bob)
	for _, ended := range []string{here.Refresh, thief.Refresh, "non.sen.se", "undefined", ""} {
		// a 401 would be about the backend
		wantProblem(t, change("a/b", `{"except":"`+ended+`"}`), problem.InvalidField, "except")
	}

	rec = change("bob", `{"at":"`+time.Now().Add(-time.Hour).UTC().Format(time.RFC3339)+`"}`)
	wantStatus(t, rec, http.StatusOK)
	r.wantLive(true, bob) // began since, with the new password
	wantStatus(t, change("bob", `{}`), http.StatusOK)
	r.wantLive(false, bob)
	r.wantLive(true, r.login(`{"sub":"bob"}`), kept)
	wantProblem(t, r.json("/v1/subjects/bob/password-changed", "", `{}`), problem.Admin, "")
	wantProblem(t, change("", `{}`), problem.NotFound, "")
}

// TestKeptSessionIsNeverEnded: a kept session gets a random date, at the earliest the next millisecond. Nothing
// that is revoked on the way may be rounded up to that.
func TestKeptSessionIsNeverEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newIssuingRig(t, issuer.AnyNumber)
		<-time.After(time.Millisecond / 2)
		for i := range 500 {
			here := r.login(fmt.Sprintf(`{"sub":"%d"}`, i))
			rec := r.json(fmt.Sprintf("/v1/subjects/%d/password-changed", i), basic("backend", appSecret),
				`{"except":"`+here.Refresh+`"}`)
			wantStatus(t, rec, http.StatusOK)
			r.wantLive(true, decode[others](t, rec.Body).Tokens)
		}
	})
}

// TestRefreshForLess over HTTP: RFC 6749 section 6, RFC 8707.
func TestRefreshForLess(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber)
	first := r.login(`{"sub":"alice","scope":"read write","claims":{"role":"admin","trial":true},
		"audience":["https://a.example","https://b.example"]}`)
	check := func(raw, query string, want int) {
		t.Helper()
		wantStatus(t, r.do("GET", "/v1/check?"+query, raw, "", ""), want)
	}
	rec := r.refresh("", first.Refresh, "scope", "read", "resource", "https://a.example")
	wantStatus(t, rec, http.StatusOK)
	if !strings.Contains(rec.Body.String(), `"scope":"read"`) {
		t.Error(rec.Body)
	}
	less := decode[tokens](t, rec.Body)
	check(less.Access, "require_scope=read&require_aud=https://a.example", http.StatusOK)
	check(less.Access, "require_scope=write", http.StatusForbidden)
	check(less.Access, "require_aud=https://b.example", http.StatusUnauthorized)
	rec = r.refresh("", first.Refresh, "resource", "https://a.example", "resource", "https://b.example", "resource", "")
	wantStatus(t, rec, http.StatusOK)
	check(decode[tokens](t, rec.Body).Access, "require_aud=https://b.example", http.StatusOK)
	for param, code := range map[string]string{"scope": "invalid_scope", "resource": "invalid_target"} {
		rec := r.refresh("", less.Refresh, param, "https://bank.example")
		wantStatus(t, rec, http.StatusBadRequest)
		if !strings.Contains(rec.Body.String(), `"error":"`+code+`"`) {
			t.Error(rec.Body)
		}
	}
	wantStatus(t, r.refresh("", less.Refresh, "claims", `{"role":"root"}`), http.StatusForbidden)
	rec = r.refresh(basic("backend", appSecret), less.Refresh, "claims", `{"role":"reader","trial":null}`)
	wantStatus(t, rec, http.StatusOK)
	all := decode[tokens](t, rec.Body).Access
	if claims := claimsIn(t, all); strings.Contains(claims, "trial") {
		t.Errorf("null takes no claim out: %s", claims)
	}
	check(all, "require_scope=write&require_aud=https://b.example&require_claim=role:reader", http.StatusOK)
}

// claimsIn returns the payload of a JWT.
func claimsIn(t *testing.T, raw string) string {
	t.Helper()
	b, err := base64.RawURLEncoding.DecodeString(strings.Split(raw, ".")[1])
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestMetadata is RFC 8414, as clients read it that know the issuer alone.
func TestMetadata(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber)
	rec := r.do("GET", "/.well-known/oauth-authorization-server", "", "", "")
	wantStatus(t, rec, http.StatusOK)
	m := decode[oauth.Metadata](t, rec.Body)
	if m.Issuer != "https://own.example" || m.Token != "https://own.example/oauth2/token" ||
		m.JWKS != "https://own.example/.well-known/jwks.json" {
		t.Errorf("%+v", m)
	}
	wantProblem(t, r.do("GET", "/.well-known/oauth-authorization-server/other", "", "", ""), problem.NotFound, "")
	wantProblem(t, newRig(t).do("GET", "/.well-known/oauth-authorization-server", "", "", ""), problem.NotFound, "")

	keys, err := signing.Generate()
	below := newRig(t, func(c *Config) {
		if err == nil {
			c.Sessions, err = issuer.New(
				issuer.Config{Issuer: "https://own.example/x/", Keys: keys, Checker: c.Node, Revoker: c.Node},
			)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	wantStatus(t, below.do("GET", "/.well-known/oauth-authorization-server/x", "", "", ""), http.StatusOK)
}

// TestSecretsAsTheyAre: RFC 6749 has clients encode their secret before HTTP Basic does. Authlib
// and curl do not.
func TestSecretsAsTheyAre(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber)
	plain := func(secret string) string {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte("backend:"+secret))
	}
	wantStatus(t, r.json("/v1/sessions", plain(appSecret), `{"sub":"alice"}`), http.StatusOK)
	wantProblem(t, r.json("/v1/sessions", plain(appSecret+"%"), `{"sub":"alice"}`), problem.InvalidClient, "")
}

// TestPlainSecretsAreRemembered: a name and a secret that mean something else once they are
// decoded are good for any number of requests, like all others.
func TestPlainSecretsAreRemembered(t *testing.T) {
	const id, secret = "resource+server", "c2VjcmV0+c2VjcmV0"
	r := newRig(t, func(c *Config) {
		c.Clients = []Client{{ID: id, SecretHash: hashed(t, secret), Introspect: true}}
	})
	for range 50 {
		for _, authorization := range []string{
			"Basic " + base64.StdEncoding.EncodeToString([]byte(id+":"+secret)), basic(id, secret),
		} {
			wantStatus(t, r.formAs("/oauth2/introspect", authorization, "token", "x"), http.StatusOK)
		}
	}
	wrong := "Basic " + base64.StdEncoding.EncodeToString([]byte(id+":c2VjcmV0 c2VjcmV0"))
	wantOAuthError(t, r.formAs("/oauth2/introspect", wrong, "token", "x"), http.StatusUnauthorized, "invalid_client")
}

// TestPasswordChangedExceptASession: its tokens go on, and all else of the subject ends.
func TestPasswordChangedExceptASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newIssuingRig(t, issuer.AnyNumber)
		login := func() begun { return decode[begun](t, r.post("/v1/sessions", `{"sub":"ada"}`).Body) }
		keep := func(s begun) {
			wantStatus(t, r.post("/v1/subjects/ada/password-changed", `{"except":"`+s.Session+`"}`), 200)
			synctest.Wait()
		}
		watched := map[string]context.Context{}
		want := func(s begun, lives bool) {
			t.Helper()
			check, refresh := r.ask("/v1/check", s.Access).Code, r.refresh("", s.Refresh).Code
			if ctx := watched[s.Session]; (check == 200) != lives || (refresh == 200) != lives ||
				ctx != nil && (ctx.Err() == nil) != lives {
				t.Fatalf("check %d, refresh %d, watch %v; the session should live: %t", check, refresh, ctx, lives)
			}
		}
		var all []begun
		for range 20 {
			s := login()
			v, _ := r.api.cfg.Verifier.Verify(s.Access)
			ctx, stop := token.UntilRevoked(t.Context(), r.node, v)
			defer stop()
			all, watched[s.Session] = append(all, s), ctx
		}
		link := decode[sessions.OneTimeToken](t, r.post("/v1/one-time-tokens", `{"sub":"ada"}`).Body).Token
		keep(all[0])
		for i, s := range all {
			want(s, i == 0)
		}
		want(login(), true)
		wantStatus(t, r.json("/v1/tokens/consume", "Bearer "+link, `{"mode":"available"}`), 401)
		wantStatus(t, r.post("/v1/sessions", fmt.Sprintf(`{"sub":"ada","auth_time":%d}`, time.Now().Unix()-1)), 409)
		keep(all[1]) // what has ended does not come back
		want(all[0], false)
		want(all[1], false)
	})
}

// TestUnlistedClientIsPublic, also where other clients are listed.
func TestUnlistedClientIsPublic(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber)
	login := func(client string) string {
		return decode[begun](t, r.post("/v1/sessions", `{"sub":"ada","client_id":"`+client+`"}`).Body).Refresh
	}
	wantStatus(t, r.refresh("", login("spa"), "client_id", "spa"), 200)
	wantStatus(t, r.refresh("", login("spa"), "client_id", "other"), 400)
	wantStatus(t, r.refresh("", login("backend"), "client_id", "spa"), 401)
}

// TestBadLoginIsNotTheCallersToken: 401 would say that the backend has not authenticated.
func TestBadLoginIsNotTheCallersToken(t *testing.T) {
	r, long := newIssuingRig(t, issuer.AnyNumber), strings.Repeat("x", 9000)
	for _, body := range []string{
		`"sub":"` + long[:1025] + `"`, `"sub":"a","device":"` + long + `"`, `"sub":"a","claims":{"SUB":"b"}`,
		`"sub":"a","claims":{"cnf":"x"}`,
	} {
		wantStatus(t, r.post("/v1/sessions", "{"+body+"}"), 400)
	}
}
