package sessions_test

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

	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/sessions"
	"rescind/internal/testing/apitest"
	"rescind/token"
	"rescind/token/issuer"
)

func login(r *apitest.Rig, body string) begun {
	r.T.Helper()
	rec := json(r, "/v1/sessions", apitest.BasicAuth("backend", apitest.AppSecret), body)
	apitest.WantStatus(r.T, rec, http.StatusOK)
	return apitest.Decode[begun](r.T, rec.Body)
}

// wantLive checks access tokens.
func wantLive(r *apitest.Rig, live bool, all ...begun) {
	r.T.Helper()
	want := http.StatusUnauthorized
	if live {
		want = http.StatusOK
	}
	for _, b := range all {
		apitest.WantStatus(r.T, r.Do("GET", "/v1/check", b.Access, "", ""), want)
	}
}

type others struct {
	Version string `json:"version"`
	Tokens  begun  `json:"tokens"`
}

// TestOneDeviceOfMany: a page of an account shows its devices, and logs out one, or all others.
func TestOneDeviceOfMany(t *testing.T) {
	r := apitest.NewIssuingRig(t, issuer.AnyNumber)
	phone, laptop, tv := login(r, `{"sub":"alice"}`), login(r, `{"sub":"alice"}`), login(r, `{"sub":"alice"}`)
	bob := login(r, `{"sub":"bob"}`)
	del := httptest.NewRequest(http.MethodDelete, "/v1/sessions/"+tv.Session, nil)
	apitest.WantProblem(t, r.Send(del), problem.Admin, "")
	del = httptest.NewRequest(http.MethodDelete, "/v1/sessions/"+tv.Session, nil)
	del.Header.Set("Authorization", apitest.BasicAuth("backend", apitest.AppSecret))
	rec := r.Send(del)
	apitest.WantStatus(t, rec, http.StatusOK)
	if rec.Header().Get("Rescind-Version") == "" {
		t.Error("no version")
	}
	wantLive(r, false, tv)
	wantLive(r, true, phone, laptop, bob)

	rec = r.FormAs("/v1/session/end-others", "", "refresh_token", phone.Refresh)
	apitest.WantStatus(t, rec, http.StatusOK)
	kept := apitest.Decode[others](t, rec.Body)
	if kept.Version == "" || kept.Version != rec.Header().Get("Rescind-Version") ||
		kept.Tokens.Session != phone.Session {
		t.Errorf("%+v", kept)
	}
	wantLive(r, false, laptop, phone)
	wantLive(r, true, kept.Tokens, bob)
	apitest.WantStatus(t, refresh(r, "", kept.Tokens.Refresh), http.StatusOK)
	apitest.WantStatus(t, r.FormAs("/v1/session/end-others", "", "refresh_token", bob.Access), http.StatusBadRequest)
	wantLive(r, true, bob)
}

// The session that is kept stays, also if the clock steps back before it is dated.
func TestEndOthersWhileTheClockStepsBack(t *testing.T) {
	r := apitest.NewIssuingRig(t, issuer.AnyNumber, func(c *issuer.Config) {
		c.Now = func() time.Time { return time.Now().Add(-time.Second) }
	})
	phone, laptop := login(r, `{"sub":"alice"}`), login(r, `{"sub":"alice"}`)
	rec := r.FormAs("/v1/session/end-others", "", "refresh_token", phone.Refresh)
	apitest.WantStatus(t, rec, http.StatusOK)
	wantLive(r, false, laptop)
	wantLive(r, true, apitest.Decode[others](t, rec.Body).Tokens)
}

// TestPasswordChanged: the sessions of the old password end, but the one in which it was changed.
func TestPasswordChanged(t *testing.T) {
	r := apitest.NewIssuingRig(t, issuer.AnyNumber)
	change := func(sub, body string) *httptest.ResponseRecorder {
		return json(r, "/v1/subjects/"+sub+"/password-changed", apitest.BasicAuth("backend", apitest.AppSecret), body)
	}
	here, thief, bob := login(r, `{"sub":"a/b"}`), login(r, `{"sub":"a/b"}`), login(r, `{"sub":"bob"}`)
	apitest.WantProblem(t, change("a/b", `{"except":"`+bob.Refresh+`"}`), problem.InvalidField, "except")
	apitest.WantProblem(t, change("a/b", `{"except":"`+here.Access+`"}`), problem.InvalidField, "except")
	wantLive(r, true, here, thief, bob)
	rec := change("a%2Fb", `{"except":"`+here.Refresh+`","reason":"changed by the user"}`)
	apitest.WantStatus(t, rec, http.StatusOK)
	kept := apitest.Decode[others](t, rec.Body).Tokens
	wantLive(r, false, thief, here)
	wantLive(r, true, kept, bob)
	for _, ended := range []string{here.Refresh, thief.Refresh, "non.sen.se", "undefined", ""} {
		// a 401 would be about the backend
		apitest.WantProblem(t, change("a/b", `{"except":"`+ended+`"}`), problem.InvalidField, "except")
	}

	rec = change("bob", `{"at":"`+time.Now().Add(-time.Hour).UTC().Format(time.RFC3339)+`"}`)
	apitest.WantStatus(t, rec, http.StatusOK)
	wantLive(r, true, bob) // began since, with the new password
	apitest.WantStatus(t, change("bob", `{}`), http.StatusOK)
	wantLive(r, false, bob)
	wantLive(r, true, login(r, `{"sub":"bob"}`), kept)
	apitest.WantProblem(t, json(r, "/v1/subjects/bob/password-changed", "", `{}`), problem.Admin, "")
	apitest.WantProblem(t, change("", `{}`), problem.NotFound, "")
}

// TestKeptSessionIsNeverEnded: a kept session gets a random date, at the earliest the next millisecond. Nothing
// that is revoked on the way may be rounded up to that.
func TestKeptSessionIsNeverEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := apitest.NewIssuingRig(t, issuer.AnyNumber)
		<-time.After(time.Millisecond / 2)
		for i := range 500 {
			here := login(r, fmt.Sprintf(`{"sub":"%d"}`, i))
			rec := json(r, fmt.Sprintf("/v1/subjects/%d/password-changed", i),
				apitest.BasicAuth("backend", apitest.AppSecret),
				`{"except":"`+here.Refresh+`"}`)
			apitest.WantStatus(t, rec, http.StatusOK)
			wantLive(r, true, apitest.Decode[others](t, rec.Body).Tokens)
		}
	})
}

// TestRefreshForLess over HTTP: RFC 6749 section 6, RFC 8707.
func TestRefreshForLess(t *testing.T) {
	r := apitest.NewIssuingRig(t, issuer.AnyNumber)
	first := login(r, `{"sub":"alice","scope":"read write","claims":{"role":"admin","trial":true},
		"audience":["https://a.example","https://b.example"]}`)
	check := func(raw, query string, want int) {
		t.Helper()
		apitest.WantStatus(t, r.Do("GET", "/v1/check?"+query, raw, "", ""), want)
	}
	rec := refresh(r, "", first.Refresh, "scope", "read", "resource", "https://a.example")
	apitest.WantStatus(t, rec, http.StatusOK)
	if !strings.Contains(rec.Body.String(), `"scope":"read"`) {
		t.Error(rec.Body)
	}
	less := apitest.Decode[tokens](t, rec.Body)
	check(less.Access, "require_scope=read&require_aud=https://a.example", http.StatusOK)
	check(less.Access, "require_scope=write", http.StatusForbidden)
	check(less.Access, "require_aud=https://b.example", http.StatusUnauthorized)
	rec = refresh(r, "", first.Refresh, "resource", "https://a.example", "resource", "https://b.example", "resource", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	check(apitest.Decode[tokens](t, rec.Body).Access, "require_aud=https://b.example", http.StatusOK)
	for param, code := range map[string]string{"scope": "invalid_scope", "resource": "invalid_target"} {
		rec := refresh(r, "", less.Refresh, param, "https://bank.example")
		apitest.WantStatus(t, rec, http.StatusBadRequest)
		if !strings.Contains(rec.Body.String(), `"error":"`+code+`"`) {
			t.Error(rec.Body)
		}
	}
	apitest.WantStatus(t, refresh(r, "", less.Refresh, "claims", `{"role":"root"}`), http.StatusForbidden)
	rec = refresh(r, apitest.BasicAuth("backend", apitest.AppSecret), less.Refresh, "claims",
		`{"role":"reader","trial":null}`)
	apitest.WantStatus(t, rec, http.StatusOK)
	all := apitest.Decode[tokens](t, rec.Body).Access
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

// TestSecretsAsTheyAre: RFC 6749 has clients encode their secret before HTTP Basic does. Authlib
// and curl do not.
func TestSecretsAsTheyAre(t *testing.T) {
	r := apitest.NewIssuingRig(t, issuer.AnyNumber)
	plain := func(secret string) string {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte("backend:"+secret))
	}
	apitest.WantStatus(t, json(r, "/v1/sessions", plain(apitest.AppSecret), `{"sub":"alice"}`), http.StatusOK)
	apitest.WantProblem(t, json(r, "/v1/sessions", plain(apitest.AppSecret+"%"), `{"sub":"alice"}`),
		problem.InvalidClient, "")
}

// TestPlainSecretsAreRemembered: a name and a secret that mean something else once they are
// decoded are good for any number of requests, like all others.
func TestPlainSecretsAreRemembered(t *testing.T) {
	const id, secret = "resource+server", "c2VjcmV0+c2VjcmV0"
	r := apitest.New(t, func(c *httpapi.Config) {
		c.Clients = []httpapi.Client{{ID: id, SecretHash: apitest.SecretHash(t, secret), Introspect: true}}
	})
	for range 50 {
		for _, authorization := range []string{
			"Basic " + base64.StdEncoding.EncodeToString([]byte(id+":"+secret)), apitest.BasicAuth(id, secret),
		} {
			apitest.WantStatus(t, r.FormAs("/oauth2/introspect", authorization, "token", "x"), http.StatusOK)
		}
	}
	wrong := "Basic " + base64.StdEncoding.EncodeToString([]byte(id+":c2VjcmV0 c2VjcmV0"))
	apitest.WantOAuthError(t, r.FormAs("/oauth2/introspect", wrong, "token", "x"), http.StatusUnauthorized,
		"invalid_client")
}

// TestPasswordChangedExceptASession: its tokens go on, and all else of the subject ends.
func TestPasswordChangedExceptASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := apitest.NewIssuingRig(t, issuer.AnyNumber)
		login := func() begun { return apitest.Decode[begun](t, r.Post("/v1/sessions", `{"sub":"ada"}`).Body) }
		keep := func(s begun) {
			apitest.WantStatus(t, r.Post("/v1/subjects/ada/password-changed", `{"except":"`+s.Session+`"}`), 200)
			synctest.Wait()
		}
		watched := map[string]context.Context{}
		want := func(s begun, lives bool) {
			t.Helper()
			check, refresh := r.Ask("/v1/check", s.Access).Code, refresh(r, "", s.Refresh).Code
			if ctx := watched[s.Session]; (check == 200) != lives || (refresh == 200) != lives ||
				ctx != nil && (ctx.Err() == nil) != lives {
				t.Fatalf("check %d, refresh %d, watch %v; the session should live: %t", check, refresh, ctx, lives)
			}
		}
		var all []begun
		for range 20 {
			s := login()
			v, _ := r.Config.Verifier.Verify(s.Access)
			ctx, stop := token.UntilRevoked(t.Context(), r.Node, v)
			defer stop()
			all, watched[s.Session] = append(all, s), ctx
		}
		link := apitest.Decode[sessions.OneTimeToken](t, r.Post("/v1/one-time-tokens", `{"sub":"ada"}`).Body).Token
		keep(all[0])
		for i, s := range all {
			want(s, i == 0)
		}
		want(login(), true)
		apitest.WantStatus(t, json(r, "/v1/tokens/consume", "Bearer "+link, `{"mode":"available"}`), 401)
		apitest.WantStatus(t, r.Post("/v1/sessions", fmt.Sprintf(`{"sub":"ada","auth_time":%d}`, time.Now().Unix()-1)), 409)
		keep(all[1]) // what has ended does not come back
		want(all[0], false)
		want(all[1], false)
	})
}

// TestUnlistedClientIsPublic, also where other clients are listed.
func TestUnlistedClientIsPublic(t *testing.T) {
	r := apitest.NewIssuingRig(t, issuer.AnyNumber)
	login := func(client string) string {
		return apitest.Decode[begun](t, r.Post("/v1/sessions", `{"sub":"ada","client_id":"`+client+`"}`).Body).Refresh
	}
	apitest.WantStatus(t, refresh(r, "", login("spa"), "client_id", "spa"), 200)
	apitest.WantStatus(t, refresh(r, "", login("spa"), "client_id", "other"), 400)
	apitest.WantStatus(t, refresh(r, "", login("backend"), "client_id", "spa"), 401)
}

// TestBadLoginIsNotTheCallersToken: 401 would say that the backend has not authenticated.
func TestBadLoginIsNotTheCallersToken(t *testing.T) {
	r, long := apitest.NewIssuingRig(t, issuer.AnyNumber), strings.Repeat("x", 32<<10)
	for _, body := range []string{
		`"sub":"` + long[:1025] + `"`, `"sub":"a","device":"` + long + `"`, `"sub":"a","claims":{"SUB":"b"}`,
		`"sub":"a","claims":{"cnf":"x"}`,
	} {
		apitest.WantStatus(t, r.Post("/v1/sessions", "{"+body+"}"), 400)
	}
}
