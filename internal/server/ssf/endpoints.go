package ssf

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"rescind/internal/base/problem"
	"rescind/internal/server/access"
	"rescind/internal/server/wire"
	"rescind/token"
)

const (
	PollPath   = "/v1/security-events/poll"
	VerifyPath = "/v1/security-events/verify"
	StreamPath = "/v1/security-events/stream"
	StatusPath = "/v1/security-events/status"

	ConfigurationPath = "/.well-known/ssf-configuration"

	// pollDeadline is how long a poll may stay open; a transmitter answers sooner.
	pollDeadline = 45 * time.Second

	receiverRealm = "rescind-receiver"
)

// Endpoints holds the HTTP handlers of a Transmitter. Its fields must not change once it is in use.
type Endpoints struct {
	Transmitter *Transmitter    // nil means that this node transmits no events
	Verifier    *token.Verifier // verifies the access tokens of receivers
	Drained     context.Context // long polls end when this context ends
}

// handler is a handler that leaves the answer to an error to its caller.
type handler = func(http.ResponseWriter, *http.Request) error

var errNoTransmitter = &problem.Error{Kind: problem.NotFound, Detail: "this node does not transmit security events"}

// ReceiverOnly admits only the transmitter's receivers.
func (e *Endpoints) ReceiverOnly(next handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if e.Transmitter == nil {
			return errNoTransmitter
		}
		raw, err := token.Bearer(r)
		name, known := "", false
		if err == nil {
			name, known = e.Transmitter.Who(raw)
		}
		if err == nil && !known {
			if name, err = e.client(r, raw); err != nil {
				return err
			}
			known = name != ""
		}
		if !known {
			challenge := `Bearer realm="` + receiverRealm + `"`
			if !errors.Is(err, token.ErrNoToken) {
				challenge += `, error="invalid_token"`
			}
			w.Header().Set("WWW-Authenticate", challenge)
			problem.Receiver.Write(w, "send the receiver's token in a single Authorization: Bearer header")
			return nil
		}
		return next(w, access.WithCaller(r, name))
	}
}

// client returns the receiver to which the access token raw was issued, or "" if it is not such
// a token. The scopes are those of the CAEP Interoperability Profile.
func (e *Endpoints) client(r *http.Request, raw string) (name string, err error) {
	// Unlike Verify, VerifyFresh does not record the token as accepted. Its scope may still be wrong, and a refused token
	// must not narrow later logouts; see token/advice.go.
	v, err := e.Verifier.VerifyFresh(r.Context(), raw, token.Freshness{})
	if err != nil {
		if problem.OfNode(err) {
			return "", err
		}
		return "", nil
	}
	scope := "ssf.manage"
	switch {
	case slices.Contains(v.Scopes(), scope):
	case r.URL.Path == PollPath:
		scope = "ssf.manage.poll"
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		scope = "ssf.read"
	}
	for _, o := range e.Transmitter.outlets {
		if o.ClientIssuer == v.Token.Issuer && o.Client == v.Token.ClientID {
			return o.Name, token.Requirement{Scope: []string{scope}}.Check(v)
		}
	}
	return "", nil
}

// PostPoll handles a poll for security events (RFC 8936). A long poll ends when the API drains.
func (e *Endpoints) PostPoll(w http.ResponseWriter, r *http.Request) error {
	body, err := wire.Read(w, r, "application/json")
	if err != nil {
		return err
	}
	// The server's own deadline may be meant for answers that don't wait.
	if err := http.NewResponseController(w).SetWriteDeadline(time.Now().Add(pollDeadline)); err != nil &&
		!errors.Is(err, http.ErrNotSupported) {
		return err
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(e.Drained, cancel)()
	answer, err := e.Transmitter.Poll(ctx, access.CallerOf(r), body)
	switch {
	case err == nil:
		wire.WriteEncoded(w, http.StatusOK, "application/json", answer)
	case problem.OfNode(err):
		return err
	case errors.Is(err, ErrPollForm):
		problem.Malformed.Write(w, "the body is not a valid poll request (RFC 8936)")
	case errors.Is(err, ErrTooMany):
		problem.TooMany.Write(w, "this receiver has too many open polls")
	case errors.Is(err, ErrNoOutlet):
		problem.NotFound.Write(w, "this receiver has no stream with poll delivery")
	default: // The transmitter has logged the error.
		problem.Unexpected.Write(w, "this receiver's queue cannot be read; see the node's log")
	}
	return nil
}

// verificationRequest is the body of a request for a verification event (Shared
// Signals Framework 1.0, section 8.1.4.2).
type verificationRequest struct {
	Stream wire.Text `json:"stream_id"` // the receiver's name; may be left out
	State  wire.Text `json:"state"`
}

// PostVerify sends the receiver a verification event, which shows whether events reach it.
func (e *Endpoints) PostVerify(w http.ResponseWriter, r *http.Request) error {
	var req verificationRequest
	err := wire.ReadJSON(w, r, &req)
	if o := e.receiver(r); err == nil {
		_, err = e.find(o, cmp.Or(req.Stream.Value, o.Name))
	}
	switch {
	case err != nil:
		return err
	case e.Transmitter.Verify(access.CallerOf(r), req.State.Value) != nil:
		problem.InvalidField.WriteField(w, "state", "is too long; at most 1024 bytes are allowed")
	default:
		w.WriteHeader(http.StatusNoContent)
	}
	return nil
}

// ssfMetadata is the transmitter's metadata (Shared Signals Framework 1.0,
// section 7.1).
type ssfMetadata struct {
	SpecVersion     string      `json:"spec_version"`
	Issuer          string      `json:"issuer"`
	JWKSURI         string      `json:"jwks_uri"`
	Delivery        []string    `json:"delivery_methods_supported"`
	Configuration   string      `json:"configuration_endpoint"`
	Status          string      `json:"status_endpoint"`
	Verification    string      `json:"verification_endpoint"`
	Schemes         []urnScheme `json:"authorization_schemes"`
	DefaultSubjects string      `json:"default_subjects"`
}

type urnScheme struct {
	SpecURN string `json:"spec_urn"`
}

// GetConfiguration serves the transmitter's metadata, from which receivers configure themselves.
func (e *Endpoints) GetConfiguration(w http.ResponseWriter, r *http.Request) error {
	if e.Transmitter == nil {
		return errNoTransmitter
	}
	issuer := e.Transmitter.Issuer()
	wire.WriteWellKnown(w, r, ConfigurationPath, issuer, ssfMetadata{
		SpecVersion: "1_0", Issuer: issuer, JWKSURI: e.url("/.well-known/jwks.json"), Delivery: []string{byPush, byPoll},
		Configuration: e.url(StreamPath), Status: e.url(StatusPath), Verification: e.url(VerifyPath),
		Schemes: []urnScheme{{"urn:ietf:rfc:6749"}, {"urn:ietf:rfc:6750"}}, DefaultSubjects: "ALL",
	})
	return nil
}

func (e *Endpoints) url(path string) string {
	return strings.TrimSuffix(e.Transmitter.Issuer(), "/") + path
}
