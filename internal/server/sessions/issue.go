package sessions

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/http"
	"strconv"
	"time"

	"rescind"
	"rescind/internal/base/defaults"
	"rescind/internal/base/problem"
	"rescind/internal/base/secret"
	"rescind/internal/logout"
	"rescind/internal/server/access"
	"rescind/internal/server/oauth"
	"rescind/internal/server/wire"
	"rescind/token/issuer"
)

// These constants limit the size in bytes of the claims that a caller adds: DefaultMaxClaims is the default limit, and
// MaxClaimsLimit is the highest that can be configured. The claims go into both the access token and the refresh token,
// and proxies accept headers of only 8 KiB.
const (
	DefaultMaxClaims = defaults.MaxClaims
	MaxClaimsLimit   = defaults.MaxClaimsLimit
)

// Issuing admits only callers that log users in: administrators, and clients with the Issue permission.
func (e *Endpoints) Issuing(next handler) handler {
	if e.Issuer == nil {
		return func(http.ResponseWriter, *http.Request) error { return oauth.ErrIssuesNone }
	}
	return e.ManagingUsers(next)
}

// ManagingUsers is like [Endpoints.Issuing], but also works on a node without an issuer.
func (e *Endpoints) ManagingUsers(next handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if _, _, basic := r.BasicAuth(); !basic || !e.Access.Clients() {
			return e.asAdmin(w, r, next)
		}
		client, err := e.Access.Client(r, nil)
		if err == nil && !client.Issue {
			err = &problem.Error{
				Kind:   problem.MayNot,
				Detail: "this client may not issue tokens; set issue: true in oauth.clients-file to allow it",
			}
		}
		if err != nil {
			return err
		}
		return next(w, access.WithCaller(r, client.ID))
	}
}

// sessionRequest is the body of POST /v1/sessions.
type sessionRequest struct {
	Subject  wire.Text      `json:"sub"`
	ClientID wire.Text      `json:"client_id"`
	Device   wire.Text      `json:"device"`
	Audience wire.TextList  `json:"audience"` // one, or several
	Scope    wire.Text      `json:"scope"`    // separated by spaces
	Claims   jsontext.Value `json:"claims"`
	AuthTime wire.Instant   `json:"auth_time"`
	AMR      []string       `json:"amr"`
	ACR      wire.Text      `json:"acr"`
	Key      wire.Text      `json:"dpop_jkt"` // named as in RFC 9449 section 10
}

// claimsOfSession returns a token's claims other than those that the issuer sets itself.
func (e *Endpoints) claimsOfSession(q *sessionRequest) (map[string]any, error) {
	all, err := e.claimsOf(q.Claims)
	if err != nil {
		return nil, err
	}
	for _, c := range []struct {
		name  string
		value any
		set   bool
	}{
		{"device", q.Device.Value, q.Device.Set}, {"scope", q.Scope.Value, q.Scope.Set},
		{"acr", q.ACR.Value, q.ACR.Set}, {"amr", q.AMR, q.AMR != nil},
	} {
		if !c.set {
			continue
		}
		if _, twice := all[c.name]; twice {
			return nil, &rescind.InvalidError{Field: c.name, Problem: "is given twice: as a top-level field and " +
				"inside claims"}
		}
		all[c.name] = c.value
	}
	return all, nil
}

// claimsOf reads the claims that a caller adds.
func (e *Endpoints) claimsOf(raw jsontext.Value) (map[string]any, error) {
	all := map[string]any{}
	if raw == nil {
		return all, nil
	}
	if len(raw) > e.MaxClaims {
		return nil, &rescind.InvalidError{
			Field:   "claims",
			Problem: "must not exceed " + strconv.Itoa(e.MaxClaims) + " bytes",
		}
	}
	values := map[string]jsontext.Value{}
	if raw.Kind() != jsontext.KindBeginObject || json.Unmarshal(raw, &values) != nil {
		return nil, &rescind.InvalidError{Field: "claims", Problem: "must be an object"}
	}
	for name, value := range values {
		all[name] = value
	}
	return all, nil
}

// newSession is the answer of RFC 6749 section 5.1, and the session's name.
type newSession struct {
	issuer.Pair
	SessionID string `json:"session_id"`
}

// minLoginTimeout is the shortest timeout for a login. A login that ends other sessions may first have to wait for
// another login of the same user.
const minLoginTimeout = 2 * time.Second

// PostSession starts a session for a user whom the caller has authenticated. It answers 202 if the login ends other
// sessions and too few nodes have acknowledged that.
func (e *Endpoints) PostSession(w http.ResponseWriter, r *http.Request) error {
	var req sessionRequest
	err := wire.ReadJSON(w, r, &req)
	var claims map[string]any
	if err == nil {
		claims, err = e.claimsOfSession(&req)
	}
	if err == nil && e.Only != 0 { // A late copy of this login would end the sessions of later logins.
		err = e.Logout.Abandoned(r.Context())
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), max(e.Logout.AckTimeout, minLoginTimeout))
	defer cancel()
	pair, err := e.Issuer.Login(ctx, req.Subject.Value, issuer.LoginOptions{
		ClientID: req.ClientID.Value, Audience: req.Audience, Claims: claims,
		AuthenticatedAt: req.AuthTime.Value, Only: e.Only, BoundKey: req.Key.Value,
	})
	if err != nil {
		return err
	}
	e.noteLogin(req.Subject.Value, pair.AccessToken)
	wire.Write(w, logout.Session.Status(!pair.Unconfirmed), newSession{pair, pair.SessionID})
	return nil
}

// noteLogin shows a new token to the verifier, which learns only from tokens how the issuer names its users. Otherwise
// a suspension before the token's first check would warn that subject may be no user. That costs a verification, so
// noteLogin skips it once the verifier knows such subjects.
func (e *Endpoints) noteLogin(subject, accessToken string) {
	isFirst := !e.hasNotedLogin.Swap(true) // A verifier that has seen no token warns of no subject.
	if isFirst || len(e.Verifier.Report().SubjectWarnings(e.Issuer.Name(), subject)) > 0 {
		_, _ = e.Verify(accessToken) // The login stands, whatever the verifier says.
	}
}

// oneTimeRequest is the body of POST /v1/one-time-tokens.
type oneTimeRequest struct {
	Subject  wire.Text      `json:"sub"`
	Purpose  wire.Text      `json:"purpose"`
	Lifetime wire.Lifetime  `json:"lifetime"`
	Claims   jsontext.Value `json:"claims"`
	Session  wire.Text      `json:"session"` // The token ends with this session.
}

// OneTimeToken is the response to POST /v1/one-time-tokens.
type OneTimeToken struct {
	secret.Unprinted[*OneTimeToken] `json:"-"`

	Token     string `json:"token"`
	ExpiresIn int    `json:"expires_in"` // seconds
}

// PostOneTimeToken issues a token that POST /v1/tokens/consume accepts once.
func (e *Endpoints) PostOneTimeToken(w http.ResponseWriter, r *http.Request) error {
	req := oneTimeRequest{Lifetime: wire.Lifetime(issuer.DefaultOneTimeLifetime)}
	err := wire.ReadJSON(w, r, &req)
	var claims map[string]any
	if err == nil {
		claims, err = e.claimsOf(req.Claims)
	}
	if err != nil {
		return err
	}
	raw, err := e.Issuer.OneTime(r.Context(), req.Subject.Value, issuer.OneTimeOptions{
		Lifetime: time.Duration(req.Lifetime), SessionID: req.Session.Value, Purpose: req.Purpose.Value, Claims: claims,
	})
	if err != nil {
		return err
	}
	wire.Write(w, http.StatusOK, OneTimeToken{Token: raw, ExpiresIn: int(time.Duration(req.Lifetime) / time.Second)})
	return nil
}
