package oauth

import (
	"encoding/json/jsontext"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/token"
)

// Introspection is the RFC 7662 response for an active token. Its members are the token's claims.
type Introspection struct {
	Active    bool           `json:"active"`
	Scope     string         `json:"scope,omitempty"`
	ClientID  string         `json:"client_id,omitempty"`
	Username  string         `json:"username,omitempty"`
	TokenType string         `json:"token_type"`
	Exp       int64          `json:"exp,omitzero"`
	Iat       int64          `json:"iat,omitzero"`
	Nbf       int64          `json:"nbf,omitzero"`
	Sub       string         `json:"sub,omitempty"`
	Aud       jsontext.Value `json:"aud,omitzero"` // a string or an array, as in the token
	Iss       string         `json:"iss"`
	Jti       string         `json:"jti,omitempty"`
	Sid       string         `json:"sid,omitempty"`

	// Others holds the token's other claims, such as acr, authorization_details or roles. The caller uses cnf to
	// check that the token's holder has the bound key.
	Others map[string]jsontext.Value `json:",embed"`
}

// inactive has no other member, because section 2.2 says not to reveal the reason.
type inactive struct {
	Active bool `json:"active"`
}

// PostIntrospect implements token introspection (RFC 7662). Only administrators and clients with the Introspect
// permission may call it, so that nobody else can scan for live tokens. If the node cannot tell whether a token is
// revoked, it answers 503, because both "active" and "inactive" might be wrong. The caller can demand freshness
// with the same headers as at /v1/check.
func (e *Endpoints) PostIntrospect(w http.ResponseWriter, r *http.Request) error {
	w.Header()["Pragma"] = NoCache
	ru := e.Access
	if !ru.Clients() && !ru.Administrators {
		problem.WriteOAuthError(w, http.StatusForbidden,
			"access_denied",
			"introspection is disabled on this listener: no OAuth clients are configured, and administrators must "+
				"use admin.addr")
		return nil
	}
	if !ru.Clients() && !ru.Open() {
		problem.WriteOAuthError(w, http.StatusForbidden,
			"access_denied", "introspection is disabled: this node has no admin token and no OAuth clients")
		return nil
	}
	form, caller, err := e.introspector(w, r)
	if err != nil || form == nil {
		return err
	}
	answer, err := e.answerFormat(r)
	if err != nil {
		problem.Accept.Write(w, err.Error())
		return nil
	}
	verified, err := e.Verifier.VerifyHeld(r.Context(), form.Get("token"), token.FreshnessOf(r.Header),
		token.Holder{Elsewhere: true})
	e.Verifier.CountUnavailable(err)
	switch {
	case err == nil && caller.isAudienceOf(verified):
		out := introspectionOf(verified)
		if len(caller.claims) > 0 {
			maps.DeleteFunc(out.Others, func(name string, _ jsontext.Value) bool {
				return name != "cnf" && !slices.Contains(caller.claims, name)
			})
		}
		return answer(w, caller.name, out)
	case errors.Is(err, token.ErrTooLarge): // The token may well be active at its issuer.
		return &problem.Error{Kind: problem.Malformed, Detail: problem.Explanation(err)}
	case err != nil && isInconclusive(err):
		return err
	}
	return answer(w, caller.name, inactive{})
}

// introspecting describes the caller of an introspection.
type introspecting struct {
	name     string
	audience []string // see Client.Audience; empty for operators
	claims   []string // see Client.Claims; likewise
}

// isAudienceOf reports whether a token is meant for the caller, as far as that is known.
func (c introspecting) isAudienceOf(verified *token.Verified) bool {
	return len(c.audience) == 0 ||
		slices.ContainsFunc(verified.Audience, func(aud string) bool { return slices.Contains(c.audience, aud) })
}

// introspector returns the form and the caller. If it returns no form, it has answered the request. It recognises an
// operator by a header, and does not read the body of a caller that it refuses.
func (e *Endpoints) introspector(w http.ResponseWriter, r *http.Request) (
	form url.Values, caller introspecting, err error,
) {
	_, _, basic := r.BasicAuth()
	headers := len(r.Header["Authorization"])
	ru := e.Access
	_, uncertified := ru.Certified(r)
	asClient := ru.Clients() && (uncertified != nil || headers > 0) && (headers == 0 || headers == 1 && basic)
	if !asClient {
		name, challenge, ok := ru.Admin(r)
		if !ok {
			ru.RefusedAdmin(r)
			w.Header().Set("WWW-Authenticate", challenge)
			needed := "send the admin token in a single Authorization: Bearer header"
			if !ru.Administrators {
				needed = "the client must authenticate, with HTTP Basic or with form parameters"
			}
			problem.WriteOAuthError(w, http.StatusUnauthorized, "invalid_client", needed)
			return nil, caller, nil
		}
		caller.name = name
	}
	if asClient {
		err = ru.EarlyClient(r)
	}
	if err == nil {
		form, err = Form(w, r, "token")
	}
	if err == nil && asClient {
		caller, err = e.introspectingClient(r, form)
	}
	return form, caller, err
}

func (e *Endpoints) introspectingClient(r *http.Request, form url.Values) (introspecting, error) {
	client, err := e.Access.Client(r, form)
	switch {
	case err != nil:
		return introspecting{}, err
	case client == nil:
		return introspecting{}, problem.ErrInvalidClient
	case !client.Introspect:
		return introspecting{}, problem.ErrMayNot
	}
	return introspecting{client.ID, client.Audience, client.Claims}, nil
}

// isInconclusive reports whether err is about the node or the request, so that
// "inactive" would be a guess.
func isInconclusive(err error) bool {
	_, invalid := errors.AsType[*rescind.InvalidError](err)
	return invalid || problem.OfNode(err)
}

// extraClaims are those that a check does not need. They are decoded without a
// type: a claim of an odd type is not a reason to call a good token inactive.
type extraClaims struct {
	Exp      any            `json:"exp"`
	Iat      any            `json:"iat"`
	Username any            `json:"username"`
	Nbf      any            `json:"nbf"`
	Aud      jsontext.Value `json:"aud"`

	Others map[string]jsontext.Value `json:",embed"`
}

// standard lists the claims that the response fills in itself, or that a client would mistake for the response's own
// members.
var standard = []string{"active", "token_type", "scope", "client_id", "sub", "iss", "jti", "sid"}

func introspectionOf(v *token.Verified) Introspection {
	t := &v.Token
	out := Introspection{
		Active:    true,
		ClientID:  t.ClientID,
		TokenType: "Bearer",
		Scope:     strings.Join(v.Scopes(), " "),
		Sub:       t.Subject,
		Iss:       t.Issuer,
		Sid:       t.Session,
	}
	if !strings.HasPrefix(t.ID, rescind.DerivedIDPrefix) {
		out.Jti = t.ID
	}
	var extra extraClaims
	if v.Decode(&extra) == nil {
		out.Username, _ = extra.Username.(string)
		out.Exp, out.Iat, out.Nbf = seconds(extra.Exp), seconds(extra.Iat), seconds(extra.Nbf)
		out.Aud = extra.Aud
		out.Others = extra.Others
		maps.DeleteFunc(out.Others, func(name string, _ jsontext.Value) bool { return slices.Contains(standard, name) })
	}
	if v.NeedsProof() {
		out.TokenType = "DPoP" // RFC 9449 section 6.2
	}
	return out
}

// seconds returns a NumericDate rounded down, or 0 if there is none. The verifier
// has judged the token's times by then.
func seconds(claim any) int64 {
	n, _ := claim.(float64)
	return int64(n)
}
