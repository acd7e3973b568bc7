package sessions

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/server/wire"
	"rescind/token"
	"rescind/token/issuer"
)

// consumeTimeout limits the time for consuming a token. The work continues if the client disconnects, because the token
// may be consumed even though the client gets no answer.
const consumeTimeout = 5 * time.Second

// consumeRequest is the body of POST /v1/tokens/consume.
type consumeRequest struct {
	Token wire.Text `json:"token"` // optional if the token is sent as the bearer token
	Mode  wire.Text `json:"mode"`

	Purpose wire.Text `json:"purpose"` // must be that of the token
}

// Consumed identifies the one-time token that was consumed, so that the caller can act on it.
type Consumed struct {
	Mode      string    `json:"mode"`
	Issuer    string    `json:"iss"` // a sub is unique only within its issuer
	TokenID   string    `json:"jti,omitempty"`
	Subject   string    `json:"sub,omitempty"`
	Session   string    `json:"sid,omitempty"`
	ClientID  string    `json:"client_id,omitempty"`
	ExpiresAt time.Time `json:"expires_at"`

	Claims jsontext.Value `json:"claims"` // all claims of the token
}

// PostConsume consumes a one-time token. Its holder sends it as the bearer token. An administrator may send any
// one-time token in the body.
func (e *Endpoints) PostConsume(w http.ResponseWriter, r *http.Request) error {
	if may, err := e.mayConsume(w, r); !may {
		return err
	}
	var req consumeRequest
	err := wire.ReadJSON(w, r, &req)
	var mode rescind.Mode
	if err == nil {
		mode, err = rescind.ParseMode(req.Mode.Value)
	}
	if err != nil {
		return err
	}
	bearer, err := e.Checks.TokenSchemes.TokenOf(r.Header["Authorization"])
	if err == nil && (!req.Token.Set || req.Token.Value == bearer) {
		// An Idempotency-Key is ignored here, because it would let the holder use the token any number of times.
		return e.consume(w, r, e.Node, bearer, req.Purpose.Value, mode)
	}
	return e.asAdmin(w, r, func(w http.ResponseWriter, r *http.Request) error {
		consumer, err := e.consumer(r)
		if err != nil {
			return err
		}
		return e.consume(w, r, consumer, req.Token.Value, req.Purpose.Value, mode)
	})
}

// mayConsume reports whether the credentials in r's headers may suffice. If not, it answers the request without reading
// the body, which could not change the outcome.
func (e *Endpoints) mayConsume(w http.ResponseWriter, r *http.Request) (may bool, err error) {
	bearer, err := e.Checks.TokenSchemes.TokenOf(r.Header["Authorization"])
	if e.Access.MayBeAdmin(r) {
		return true, nil // asAdmin answers, with 503 where this node cannot know
	}
	if err != nil {
		return false, e.asAdmin(w, r, func(http.ResponseWriter, *http.Request) error { return nil })
	}
	if _, err = e.Verifier.VerifyOneTime(bearer); err != nil {
		if errors.Is(err, token.ErrMalformed) {
			e.Access.RefusedAdmin(r) // it may be a guess at the admin token
		}
		return false, err
	}
	return true, nil
}

// meantFor returns an error unless raw is a one-time token with this purpose. A token without one has the purpose "".
func (e *Endpoints) meantFor(raw, purpose string) error {
	v, err := e.Verifier.VerifyOneTime(raw)
	if err != nil {
		return err
	}
	var is string
	if claim := v.Claim(issuer.PurposeClaim); claim != nil && json.Unmarshal(claim, &is) != nil || is != purpose {
		return &problem.Error{
			Kind:   problem.OtherClaim,
			Field:  "purpose",
			Detail: "the token has a different purpose; it was not consumed",
		}
	}
	return nil
}

func (e *Endpoints) consume(
	w http.ResponseWriter, r *http.Request, consumer token.Consumer, raw, purpose string, mode rescind.Mode,
) error {
	if err := e.meantFor(raw, purpose); err != nil {
		return err
	}
	// The caller may have repeated this use at another node. A late copy would then count as a double use.
	if err := e.Logout.Abandoned(r.Context()); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), consumeTimeout)
	defer cancel()
	v, err := e.Verifier.Consume(ctx, consumer, raw, mode)
	if status := token.Status(err); status != http.StatusUnauthorized && status != http.StatusConflict {
		// Answers of 401 and 409 are not logged, because anybody can cause them.
		e.Log.LogAttrs(r.Context(), slog.LevelInfo, "one-time token", slog.String("endpoint", r.Pattern),
			slog.String("remote", e.Access.Remote(r)), slog.String("mode", mode.String()), slog.Int("status", status))
	}
	if err != nil {
		return err
	}
	out := Consumed{
		Mode: mode.String(), Issuer: v.Token.Issuer, Subject: v.Token.Subject, Session: v.Token.Session,
		ClientID:  v.Token.ClientID,
		ExpiresAt: v.Token.ExpiresAt.Time(), Claims: v.Claims(),
	}
	if !strings.HasPrefix(v.Token.ID, rescind.DerivedIDPrefix) {
		out.TokenID = v.Token.ID
	}
	wire.Write(w, http.StatusOK, out)
	return nil
}
