package sessions

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/logout"
	"rescind/internal/server/sse"
	"rescind/internal/server/wire"
	"rescind/token"
)

// sessionEnd is the data of the one event that a bearer's stream has.
type sessionEnd struct {
	Reason string `json:"reason"`
}

// GetSessionEvents notifies the bearer when a check of the presented token would stop passing at this node.
// Backends that embed no node use it for connections that outlive their check. The response is a stream of one
// event or, with ?timeout=, a long poll.
//
// The endpoint has no rate limit. A stream costs little more than an idle connection, which anybody may hold, and a
// backend opens one for each of its users.
func (e *Endpoints) GetSessionEvents(w http.ResponseWriter, r *http.Request) error {
	wait, err := e.pollTime(r)
	var verified *token.Verified
	if err == nil {
		verified, err = e.verifyBearer(r)
		e.Verifier.CountUnavailable(err)
	}
	if err != nil {
		return err
	}
	open, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(e.Drained, cancel)()
	ctx, stop := token.UntilRevoked(open, e.Node, verified)
	defer stop()
	if wait > 0 {
		return e.pollSession(ctx, w, wait)
	}
	out := sse.New(w)
	if r.Method == http.MethodHead {
		return nil
	}
	ping := time.NewTicker(sse.PingEvery)
	defer ping.Stop()
	for err := out.Comment("subscribed"); err == nil; {
		select {
		case <-ctx.Done():
			sessionEnded(out, context.Cause(ctx))
			return nil
		case <-ping.C:
			err = out.Comment("ping")
		}
	}
	return nil // a client that has gone away needs no answer
}

func (e *Endpoints) verifyBearer(r *http.Request) (*token.Verified, error) {
	found, err := e.Checks.TokensOf(r)
	if err != nil {
		return nil, err
	}
	fresh := token.FreshnessOf(r.Header)
	verified, err := e.Verifier.VerifyHeld(r.Context(), found.Token, fresh, token.Holder{Elsewhere: true})
	if err != nil {
		return nil, err
	}
	return verified.WithOthers(found.Others), e.Verifier.VerifyOthers(r.Context(), found.Others, fresh)
}

// pollTime reads ?timeout=; 0 where there is none.
func (e *Endpoints) pollTime(r *http.Request) (time.Duration, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return 0, &rescind.InvalidError{Field: "query", Problem: "can't be parsed"}
	}
	query.Del(e.Checks.TokenQuery)
	for name, values := range query {
		if name != "timeout" {
			return 0, &rescind.InvalidError{
				Field:   wire.PlainName(name),
				Problem: "is not a known parameter; the only one is timeout",
			}
		}
		return logout.ParseWait(values[0])
	}
	return 0, nil
}

// pollSession answers like a check once the token has ended. It answers 204 if the token outlasts wait, or if this node
// is about to close, so that the client can keep waiting at another node.
func (e *Endpoints) pollSession(ctx context.Context, w http.ResponseWriter, wait time.Duration) error {
	retry.Pause(ctx, wait)
	if over, ok := errors.AsType[*token.Error](context.Cause(ctx)); ok {
		return over
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// sessionEnded writes the event for a revoked or expired token. For any other cause the stream ends without an event,
// and the client's next request gets the answer of a check.
func sessionEnded(out sse.Stream, cause error) {
	switch {
	case errors.Is(cause, token.ErrRevoked):
		out.JSON("revoked", sessionEnd{token.Reason(cause)}) // a reader that has gone needs no event
	case errors.Is(cause, token.ErrExpired):
		out.JSON("expired", sessionEnd{token.Reason(cause)})
	}
}
