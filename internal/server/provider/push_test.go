package provider_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/ssf"
	"rescind/internal/testing/apitest"
)

func eventRig(t testing.TB) *apitest.Rig {
	return apitest.New(t, func(c *httpapi.Config) {
		c.Providers, c.EmailIsSubject = apitest.EventsFor(apitest.EventAudience), true
	})
}

func TestSecurityEventsEndSessions(t *testing.T) {
	at := time.Now().Add(-10 * time.Second)
	before, after := apitest.AccessToken(t, "sid", "x", "iat", at.Unix()-1),
		apitest.AccessToken(t, "sid", "x", "iat", at.Unix()+1)
	draft := apitest.Event(apitest.SessionRevoked, nil)
	draft["events"] = apitest.Object{
		apitest.SessionRevoked: apitest.Object{
			"subject":         apitest.Object{"subject_type": "iss-sub", "iss": apitest.Issuer, "sub": "alice"},
			"event_timestamp": at.Unix(),
		},
	}
	for name, claims := range map[string]jwt.MapClaims{
		"session-revoked of a subject": apitest.Event(apitest.SessionRevoked, apitest.BySub, "iat", at.Unix()),
		"credential-change":            apitest.Event(apitest.CredentialChange, apitest.BySub, "iat", at.Unix()),
		"account-disabled":             apitest.Event(apitest.AccountDisabled, apitest.BySub, "iat", at.Unix()),
		"opaque": apitest.Event(apitest.AccountDisabled,
			apitest.Object{"format": "opaque", "id": "alice"}, "iat", at.Unix()),
		"complex":                      apitest.Event(apitest.AccountDisabled, apitest.BySession, "iat", at.Unix()),
		"a draft's form, and its time": draft,
	} {
		t.Run(name, func(t *testing.T) {
			r := eventRig(t)
			rec := r.Pushed(claims)
			apitest.WantStatus(t, rec, http.StatusAccepted)
			if rec.Body.Len() != 0 || rec.Header().Get("Cache-Control") != "no-store" {
				t.Errorf("%s %v", rec.Body, rec.Header())
			}
			apitest.WantStatus(t, r.Do("GET", "/v1/check", before, "", ""), http.StatusUnauthorized)
			apitest.WantStatus(t, r.Do("GET", "/v1/check", after, "", ""), http.StatusOK) // began afterwards
			apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "sub", "bob", "iat", at.Unix()-1), "", ""),
				http.StatusOK)
			apitest.WantStatus(t, r.Pushed(claims), http.StatusAccepted) // once more
			apitest.WantStatus(t, r.Do("GET", "/v1/check", after, "", ""), http.StatusOK)
		})
	}
}

func TestSecurityEventOfOneSession(t *testing.T) {
	r := eventRig(t)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""),
		http.StatusOK) // its tokens name sessions
	apitest.WantStatus(t, r.Pushed(apitest.Event(apitest.SessionRevoked, apitest.BySession)), http.StatusAccepted)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "sid", "session-2"), "", ""), http.StatusOK)
}

func TestSecurityEventByEmail(t *testing.T) {
	byEmail := apitest.Event(apitest.AccountDisabled, apitest.Object{"format": "email", "email": "alice@example.com"})
	raw := apitest.AccessToken(t, "sub", "alice@example.com")
	r := eventRig(t)
	apitest.WantStatus(t, r.Pushed(byEmail), http.StatusAccepted)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
	off := apitest.New(t, func(c *httpapi.Config) { c.Providers = apitest.EventsFor(apitest.EventAudience) })
	apitest.WantStatus(t, off.Pushed(byEmail), http.StatusBadRequest)
}

// TestOneBadEventOfSeveral: what a transmitter is refused it never sends again, so
// the events beside it count at once.
func TestOneBadEventOfSeveral(t *testing.T) {
	for range 20 { // the order of a map
		r := eventRig(t)
		rec := r.Pushed(apitest.Event("", nil, "sub_id", nil, "events", apitest.Object{
			apitest.SessionRevoked: apitest.Object{"subject": apitest.BySession},
			apitest.AccountDisabled: apitest.Object{"subject": apitest.Object{"format": "phone_number",
				"phone_number": "+1"}},
		}))
		apitest.WantStatus(t, rec, http.StatusBadRequest)
		apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)

		r = eventRig(t)
		endless := apitest.Object{
			"format": "complex", "user": apitest.BySub,
			"session": apitest.Object{"format": "opaque", "id": strings.Repeat("x", 5000)},
		}
		rec = r.Pushed(apitest.Event("", nil, "sub_id", nil,
			"events", apitest.Object{apitest.SessionRevoked: apitest.Object{"subject": endless},
				apitest.AccountDisabled: apitest.Object{"subject": apitest.BySub}}))
		apitest.WantStatus(t, rec, http.StatusBadRequest)
		apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)
	}
}

// TestUnknownEventsAreIgnored, whatever their form (RFC 8417, section 2).
func TestUnknownEventsAreIgnored(t *testing.T) {
	r := eventRig(t)
	apitest.WantStatus(t, r.Pushed(apitest.Event("", nil, "sub_id", nil, "events", apitest.Object{
		"https://example.com/other": apitest.Object{"subject": "alice", "event_timestamp": "today"},
		apitest.AccountDisabled:     apitest.Object{"subject": apitest.BySub},
	})), http.StatusAccepted)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)
}

// TestEventsOfARevokedSigner: who has stolen keys logs nobody out with them once
// they, or all of their issuer for ever, have been revoked. That all of the issuer
// up to a moment has been revoked does not make its events untrue.
func TestEventsOfARevokedSigner(t *testing.T) {
	r := eventRig(t)
	raw := apitest.Sign(t, "secevent+jwt", apitest.Event(apitest.AccountDisabled, apitest.BySub))
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"iss","id":"`+apitest.Issuer+`"}`), http.StatusCreated)
	apitest.WantStatus(t, r.Push(raw), http.StatusAccepted)
	r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeIss, Issuer: apitest.Issuer, ID: apitest.Issuer})
	n := len(r.Node.Calls())
	rec := r.Push(raw)
	apitest.WantStatus(t, rec, http.StatusBadRequest)
	if got := apitest.Decode[ssf.Refusal](t, rec.Body); got.Code != "invalid_key" || len(r.Node.Calls()) != n {
		t.Errorf("%+v, %d revocations", got, len(r.Node.Calls())-n)
	}
}

func TestSecurityEventsThatEndNothing(t *testing.T) {
	r := eventRig(t)
	apitest.WantStatus(t, r.Pushed(apitest.Event(apitest.Verification, nil, "events",
		apitest.Object{apitest.Verification: apitest.Object{"state": "s"}})),
		http.StatusAccepted)
	apitest.WantStatus(t, r.Pushed(apitest.Event("https://example.com/other", apitest.BySub)), http.StatusAccepted)
	if len(r.Node.Calls()) != 0 {
		t.Error("something was revoked")
	}
}

func TestSecurityEventsAreValidated(t *testing.T) {
	good := apitest.Sign(t, "secevent+jwt", apitest.Event(apitest.AccountDisabled, apitest.BySub))
	one := func(pairs ...any) string {
		return apitest.Sign(t, "secevent+jwt", apitest.Event(apitest.AccountDisabled, apitest.BySub, pairs...))
	}
	about := func(subject any) string {
		return apitest.Sign(t, "secevent+jwt", apitest.Event(apitest.AccountDisabled, subject))
	}
	for name, c := range map[string]struct{ raw, err string }{
		"bad signature":    {good[:len(good)-6] + "AAAAAA", "invalid_key"},
		"wrong iss":        {one("iss", "https://other.example"), "invalid_issuer"},
		"wrong aud":        {one("aud", "other"), "invalid_audience"},
		"no aud":           {one("aud", nil), "invalid_audience"},
		"no iat":           {one("iat", nil), "invalid_request"},
		"no jti":           {one("jti", nil), "invalid_request"},
		"with exp":         {one("exp", time.Now().Add(time.Hour).Unix()), "invalid_request"},
		"from the future":  {one("iat", time.Now().Add(time.Hour).Unix()), "invalid_request"},
		"no events":        {one("events", nil), "invalid_request"},
		"events is a list": {one("events", []string{apitest.AccountDisabled}), "invalid_request"},
		"no subject":       {one("sub_id", nil), "invalid_request"},
		"another issuer's subject": {about(apitest.Object{
			"format": "iss_sub", "iss": "https://other.example", "sub": "alice",
		}), "invalid_request"},
		"an empty subject":  {about(apitest.Object{"format": "iss_sub", "iss": apitest.Issuer}), "invalid_request"},
		"an unknown format": {about(apitest.Object{"format": "phone_number", "phone_number": "+1"}), "invalid_request"},
		"an access token":   {apitest.AccessToken(t, "aud", apitest.EventAudience), "invalid_request"},
		"typ of access tokens": {apitest.Sign(t, "at+jwt", apitest.Event(apitest.AccountDisabled, apitest.BySub)),
			"invalid_request"},
		"typ JWT": {apitest.Sign(t, "JWT", apitest.Event(apitest.AccountDisabled, apitest.BySub)),
			"invalid_request"},
		"a logout token": {apitest.Sign(t, "logout+jwt", apitest.LogoutClaims("aud", apitest.EventAudience)),
			"invalid_request"},
		"nothing like a token": {"x", "invalid_request"},
	} {
		t.Run(name, func(t *testing.T) {
			r := eventRig(t)
			rec := r.Push(c.raw)
			apitest.WantStatus(t, rec, http.StatusBadRequest)
			if rec.Header().Get("Content-Language") == "" {
				t.Error("the error names no language")
			}
			if got := apitest.Decode[ssf.Refusal](t, rec.Body); got.Code != c.err || got.Description == "" {
				t.Errorf("%+v, want %s", got, c.err)
			}
			if len(r.Node.Calls()) != 0 {
				t.Error("something was revoked")
			}
		})
	}
}

// An event from a transmitter whose clock is ahead by the allowed skew applies immediately, and ends the tokens that
// the transmitter had issued by then.
func TestSecurityEventsOfAFastClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, ahead := range []time.Duration{2 * time.Second, 15 * time.Second, 30 * time.Second} {
			r := eventRig(t)
			before := time.Now()
			apitest.WantStatus(t, r.Pushed(apitest.Event(apitest.AccountDisabled, apitest.BySub, "iat",
				before.Add(ahead).Unix())), http.StatusAccepted)
			calls := r.Node.Calls()
			if len(calls) != 1 {
				t.Fatalf("%v ahead: revoked %+v", ahead, calls)
			}
			if at := calls[0].Rev.IssuedBefore; at.Unix() != before.Add(ahead).Unix() {
				t.Errorf("%v ahead: revokes up to %v; it is %v", ahead, at, before)
			}
		}
	})
}

func TestSecurityEventsThatCannotBeKept(t *testing.T) {
	r := eventRig(t)
	r.Node.Err = rescind.ErrFull
	apitest.WantProblem(t, r.Pushed(apitest.Event(apitest.AccountDisabled, apitest.BySub)), problem.Full, "")
	apitest.WantStatus(t, r.Do("POST", "/v1/security-events", "", "application/json", "{}"),
		http.StatusUnsupportedMediaType)
	apitest.WantStatus(t, apitest.New(t).Pushed(apitest.Event(apitest.AccountDisabled, apitest.BySub)),
		http.StatusForbidden)
	if strings.Contains(r.Log.String(), "alice") {
		t.Error("the log tells the subject")
	}
}

// An event token opens nothing.
func TestSecurityEventsAreNoAccessTokens(t *testing.T) {
	r := eventRig(t)
	apitest.WantStatus(t, r.Do("GET",
		"/v1/check", apitest.Sign(t, "secevent+jwt", apitest.Event(apitest.AccountDisabled, apitest.BySub,
			"aud", "api", "exp", time.Now().Add(time.Hour).Unix())), "", ""), http.StatusUnauthorized)
}
