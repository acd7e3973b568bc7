package problem

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"rescind"
)

// typePrefix begins the type URI of each problem.
const typePrefix = "urn:rescind:problem:"

// Body is the body of an error response, as RFC 9457 defines it. The extension member "field" is set if one field of
// the request has caused the error.
type Body struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail,omitempty"`
	Field  string `json:"field,omitempty"`
	Reason string `json:"reason,omitempty"` // see ReasonOf
}

// BodyOf returns the response body for err.
func BodyOf(err error) Body {
	return Of(err).bodyOf(err)
}

func (k Kind) bodyOf(err error) Body {
	body := k.body(Describe(err))
	if k.Name == Token.Name {
		body.Reason = ReasonOf(err)
	}
	return body
}

// ReasonOf returns the problem member "reason" for a refused token, or "" if the token is simply invalid. Clients act
// on it: they refresh an expired token, but send the user to the login page or show a message for the others.
func ReasonOf(err error) string {
	switch {
	case errors.Is(err, rescind.ErrSuspended), errors.Is(err, ErrSuspended):
		return "suspended"
	case errors.Is(err, ErrSignedInElsewhere):
		return "signed_in_elsewhere"
	case errors.Is(err, rescind.ErrRevoked):
		return "revoked"
	case errors.Is(err, ErrExpired):
		return "expired"
	}
	return ""
}

// WriteError answers with a problem of kind k that describes err.
func (k Kind) WriteError(w http.ResponseWriter, err error) {
	k.SetRetry(w.Header())
	body := struct {
		Body
		Error string `json:"error,omitempty"`
	}{Body: k.bodyOf(err), Error: k.oauthCodeOf(err)}
	writeBody(w, k.Status, "application/problem+json", body)
}

// WithOAuthCode returns an error whose problem also has the member "error" of RFC 6749 section 5.2. Some OAuth
// libraries take any JSON without that member for a token.
func WithOAuthCode(err error) error { return forOAuthClient{error: err} }

type forOAuthClient struct{ error }

func (e forOAuthClient) Unwrap() error { return e.error }

// oauthCodeOf returns "" unless err comes from WithOAuthCode.
func (k Kind) oauthCodeOf(err error) string {
	if _, isWanted := errors.AsType[forOAuthClient](err); !isWanted {
		return ""
	}
	if k.Status == http.StatusUnauthorized {
		return invalidGrant
	}
	return k.OAuth
}

func (k Kind) body(field, detail string) Body {
	return Body{Type: k.Type(), Title: k.Title, Status: k.Status, Detail: detail, Field: field}
}

// Type returns the type URI.
func (k Kind) Type() string { return typePrefix + k.Name }

// Write answers with a problem of kind k. A detail is written for people, and
// never holds a secret, a token or an identifier.
func (k Kind) Write(w http.ResponseWriter, detail string) { k.WriteField(w, "", detail) }

// WriteField is Write for a failure that is due to one field.
func (k Kind) WriteField(w http.ResponseWriter, field, detail string) {
	k.SetRetry(w.Header())
	writeBody(w, k.Status, "application/problem+json", k.body(field, detail))
}

// SetRetry sets the Retry-After header if a retry can help.
func (k Kind) SetRetry(h http.Header) {
	if k.Retry > 0 {
		h.Set("Retry-After", strconv.Itoa(int(k.Retry/time.Second)))
	}
}

// Write answers with the problem for err, and with its challenge for realm if it has one. err must not be nil.
func Write(w http.ResponseWriter, err error, realm string) {
	h := w.Header()
	SetChallenge(h, err, realm, "")
	h.Set("Cache-Control", "no-store")
	Of(err).WriteError(w, err)
}

// SetChallenge sets the headers that tell a client how to authenticate, if err calls for any.
// metadata is the URL of the resource's metadata (RFC 9728 section 5.1), or "".
func SetChallenge(h http.Header, err error, realm, metadata string) {
	if c := challenge(err, realm, metadata); c != "" {
		h.Set("WWW-Authenticate", c)
	}
	if asked, ok := errors.AsType[*NonceError](err); ok {
		h.Set("DPoP-Nonce", asked.Nonce)
	}
}

// clientChallenge asks an OAuth client to authenticate (RFC 6749 section 5.2).
const clientChallenge = `Basic realm="rescind-client"`

// Challenge returns the WWW-Authenticate header for an error about a bearer token (RFC 6750 section 3), or "" if the
// error needs no challenge. Challenge omits an empty realm. It removes quotes, backslashes and all characters other
// than printable ASCII from the realm.
func Challenge(err error, realm string) string { return challenge(err, realm, "") }

func challenge(err error, realm, metadata string) string {
	kind := Of(err)
	if kind == InvalidClient {
		return clientChallenge
	}
	if kind.Bearer == "" && kind != NoToken {
		return ""
	}
	c := "Bearer"
	if kind == Proof {
		c = "DPoP"
	}
	sep := " "
	add := func(name, value string) {
		c += sep + name + `="` + value + `"`
		sep = ", "
	}
	if realm = strings.Map(quotable, realm); realm != "" {
		add("realm", realm)
	}
	if metadata != "" {
		add("resource_metadata", strings.Map(quotable, metadata))
	}
	if kind.Bearer == "" {
		return c // A request without credentials gets no error code.
	}
	code := kind.Bearer
	if _, ok := errors.AsType[*NonceError](err); ok {
		code = "use_dpop_nonce"
	}
	add("error", code)
	if denied, ok := errors.AsType[denial](err); ok {
		reason, scope := denied.ProblemDetail()
		if public, ok := err.(reworded); ok {
			reason = strings.Map(quotable, public.detail)
		}
		add("error_description", reason)
		if scope = strings.Map(quotable, scope); scope != "" {
			add("scope", scope)
		}
	}
	if kind == Proof {
		add("algs", "ES256 ES384 ES512 Ed25519 EdDSA RS256 RS384 RS512 PS256 PS384 PS512")
	}
	return c
}

// quotable is a mapping for strings.Map. It drops the characters that would end or break a quoted string in a header.
func quotable(r rune) rune {
	if r < ' ' || r > '~' || r == '"' || r == '\\' {
		return -1
	}
	return r
}

// OAuthBody is the body of an OAuth endpoint's error response (RFC 6749 section 5.2).
type OAuthBody struct {
	Error       string `json:"error"`
	Description string `json:"error_description,omitempty"`
}

// WriteOAuth answers a request to an OAuth endpoint that failed with err. Any fault of the node is a 503, after which
// RFC 7009 makes the client assume that the token still exists, and try again.
func WriteOAuth(w http.ResponseWriter, err error) {
	kind := Of(err)
	status := cmp.Or(kind.OAuthStatus, kind.Status)
	if status == http.StatusServiceUnavailable {
		kind.Retry = max(kind.Retry, NotReady.Retry)
	}
	kind.SetRetry(w.Header())
	if kind.OAuth == InvalidClient.OAuth {
		w.Header().Set("WWW-Authenticate", clientChallenge)
	}
	if asked, ok := errors.AsType[*NonceError](err); ok {
		w.Header().Set("DPoP-Nonce", asked.Nonce)
		kind.OAuth = "use_dpop_nonce"
	}
	_, detail := Describe(err)
	WriteOAuthError(w, status, kind.OAuth, strings.Map(quotable, detail))
}

// WriteOAuthError answers in the format that OAuth clients read. The description
// may hold neither quotes nor backslashes.
func WriteOAuthError(w http.ResponseWriter, status int, code, description string) {
	writeBody(w, status, "application/json", OAuthBody{code, description})
}

// WriteJSON answers with v in JSON.
func WriteJSON(w http.ResponseWriter, status int, v any) { writeBody(w, status, "application/json", v) }

// writeBody answers with v in JSON of the given media type. It encodes the whole body before it writes the first byte.
func writeBody(w http.ResponseWriter, status int, mediaType string, v any) {
	body, err := json.Marshal(v, jsontext.AllowInvalidUTF8(true))
	if err != nil {
		panic(err) // Every type that callers pass can be encoded.
	}
	body = append(body, '\n') // The newline keeps a terminal's prompt off the last line.
	h := w.Header()
	h.Set("Content-Type", mediaType)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	w.Write(body) // The write fails only if the client has disconnected.
}

// PlainName returns name if it looks like a field name, and a placeholder if it may be a misplaced token.
func PlainName(name string) string {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_"
	if name == "" || len(name) > 24 || strings.Trim(name, letters) != "" {
		return "(unnamed)"
	}
	return name
}
