// Package exchange is the recipe of docs/devices.md that turns an application's old refresh tokens into sessions.
package exchange

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"net/http"
	"strings"
	"time"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/token"
)

type App struct {
	DB       *sql.DB
	Guard    *guard.Guard
	Sessions *sessions.Manager
}

// Refresh takes a new or an old refresh token. Pass its results to Sessions.Respond.
func (a App) Refresh(r *http.Request, raw string) (sessions.Tokens, error) {
	tokens, err := a.Sessions.Refresh(r.Context(), raw)
	if !errors.Is(err, token.ErrMalformed) {
		return tokens, err
	}

	retire := a.retireRow
	if strings.Count(raw, ".") == 2 {
		retire = a.retireJWT
	}
	user, issued, err := retire(r.Context(), raw)
	if err != nil {
		return sessions.Tokens{}, err
	}

	options := sessions.From(r)
	options.AuthenticatedAt = issued // Any later LogoutUser then refuses the exchange.
	tokens, err = a.Sessions.Login(r.Context(), user, options)
	if errors.Is(err, token.ErrSuperseded) {
		err = token.ErrRevoked
	}
	return tokens, err
}

func (a App) retireJWT(ctx context.Context, raw string) (user string, issued time.Time, err error) {
	if err := a.DB.PingContext(ctx); err != nil { // An outage must not consume the token.
		return "", issued, err
	}
	old, err := a.Guard.Rotate(ctx, raw)
	if err != nil {
		return "", issued, err
	}
	return old.Token.Subject, old.Token.IssuedAt.Time(), nil
}

func (a App) retireRow(ctx context.Context, raw string) (user string, issued time.Time, err error) {
	const retire = `UPDATE refresh_tokens SET expires_at = LEAST(expires_at, now() + interval '1 minute')
		WHERE hash = $1 AND expires_at > now() RETURNING user_id, created_at`
	hash := sha256.Sum256([]byte(raw))
	err = a.DB.QueryRowContext(ctx, retire, hash[:]).Scan(&user, &issued)
	if errors.Is(err, sql.ErrNoRows) {
		err = token.ErrRevoked
	}
	return user, issued, err
}
