package apitest

import (
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/server/provider"
)

// RelyingParty is the audience of logout tokens.
const RelyingParty = "client-at-the-provider"

// LogoutClaims returns the claims of a valid logout token. pairs changes them as in [Claims].
func LogoutClaims(pairs ...any) jwt.MapClaims {
	c := jwt.MapClaims{
		"iss": Issuer, "aud": RelyingParty, "iat": time.Now().Unix(), "exp": time.Now().Add(2 * time.Minute).Unix(),
		"jti": "logout-1", "sub": "alice", "sid": "session-1",
		"events": map[string]any{provider.LogoutEvent: map[string]any{}},
	}
	return withChanges(c, pairs)
}

// Logout sends a back-channel logout token, and returns the status.
func (r *Rig) Logout(raw string) int {
	r.T.Helper()
	rec := r.Form("/v1/backchannel-logout", "", "logout_token="+raw)
	if rec.Header().Get("Cache-Control") != "no-store" {
		r.T.Error("the answer may be cached")
	}
	switch rec.Code {
	case http.StatusOK:
		if rec.Body.Len() != 0 {
			r.T.Errorf("body %s", rec.Body)
		}
	case http.StatusBadRequest:
		WantOAuthError(r.T, rec, http.StatusBadRequest, "invalid_request")
	}
	return rec.Code
}

// Findings returns the body of /v1/cluster, which lists the node's problems.
func (r *Rig) Findings() string {
	return r.Do("GET", "/v1/cluster", AdminToken, "", "").Body.String()
}

// The audience and the types of security events.
const (
	EventAudience    = "https://api.example/events"
	SessionRevoked   = "https://schemas.openid.net/secevent/caep/event-type/session-revoked"
	CredentialChange = "https://schemas.openid.net/secevent/caep/event-type/credential-change" // #nosec G101 -- a type
	AccountDisabled  = "https://schemas.openid.net/secevent/risc/event-type/account-disabled"
	Verification     = "https://schemas.openid.net/secevent/ssf/event-type/verification"
)

// Object is a JSON object.
type Object = map[string]any

// Subject identifiers for the user and the session of [Claims].
var (
	BySub     = Object{"format": "iss_sub", "iss": Issuer, "sub": "alice"}
	BySession = Object{"format": "complex", "user": BySub, "session": Object{"format": "opaque", "id": "session-1"}}
)

// Event returns the claims of a valid security event of this type about subject. pairs changes them as in [Claims].
func Event(kind string, subject any, pairs ...any) jwt.MapClaims {
	c := jwt.MapClaims{
		"iss": Issuer, "aud": EventAudience, "iat": time.Now().Add(-time.Second).Unix(), "jti": "event-1",
		"sub_id": subject, "events": Object{kind: Object{}},
	}
	return withChanges(c, pairs)
}

// Push delivers a security event token.
func (r *Rig) Push(raw string) *httptest.ResponseRecorder {
	r.T.Helper()
	return r.Do("POST", "/v1/security-events", "", "application/secevent+jwt", raw)
}

// Pushed signs the claims and delivers them as a security event token.
func (r *Rig) Pushed(c jwt.MapClaims) *httptest.ResponseRecorder {
	r.T.Helper()
	return r.Push(Sign(r.T, "secevent+jwt", c))
}

// LogoutsFor returns settings that accept the logout tokens of [Issuer] for this audience.
func LogoutsFor(audience string) map[string]provider.Settings {
	return map[string]provider.Settings{Issuer: {LogoutAudience: []string{audience}}}
}

// EventsFor returns settings that accept the security events of [Issuer] for this audience.
func EventsFor(audience string) map[string]provider.Settings {
	return map[string]provider.Settings{Issuer: {EventAudience: []string{audience}}}
}
