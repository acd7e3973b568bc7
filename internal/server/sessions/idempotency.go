package sessions

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/token"
)

const (
	// idempotencyHeader names a request, so that a retry is recognised (draft-ietf-httpapi-idempotency-key-header).
	idempotencyHeader = "Idempotency-Key"

	// minIdempotencyKey rules out simple counters as keys, because anyone who guesses the key can use the token again.
	minIdempotencyKey = 16
)

// consumer returns what consumes tokens for r.
func (e *Endpoints) consumer(r *http.Request) (token.Consumer, error) {
	switch key := r.Header.Get(idempotencyHeader); {
	case key == "":
		return e.Node, nil
	case len(key) < minIdempotencyKey:
		return nil, &rescind.InvalidError{Field: idempotencyHeader, Problem: "must have at least 16 random characters"}
	default:
		return idempotent{e.Node, key, e.Log}, nil
	}
}

// idempotent consumes tokens for one request, and succeeds again if that is repeated at any node. A second record
// identifies the request that won. It is written after the use, so a request that lost never has one.
type idempotent struct {
	node Node
	key  string
	log  *slog.Logger
}

func (i idempotent) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	won := rescind.Key{
		Scope: rescind.ScopeJTI, Issuer: recordfmt.IdempotencyKeyIssuer,
		ID: fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q%q%q", t.Issuer, t.ID, i.key))),
	}
	err := i.node.Consume(ctx, t, mode)
	if errors.Is(err, rescind.ErrConsumed) &&
		i.node.Check(rescind.Token{Issuer: won.Issuer, ID: won.ID}) == rescind.Revoked {
		t.ID = "" // its session or subject may have been revoked since
		return token.VerdictError(i.node.Check(t))
	}
	if err != nil {
		return err
	}
	_, err = i.node.Revoke(ctx, rescind.Revocation{Key: won, ExpiresAt: t.ExpiresAt.Time()}, rescind.AckLocal)
	if err != nil {
		i.log.Warn("token consumed, but its idempotency key was not stored; a retry of the request will be rejected",
			"error", err)
	}
	return nil
}
