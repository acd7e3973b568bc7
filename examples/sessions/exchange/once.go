package exchange

import (
	"context"
	"errors"
	"time"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/token"
)

// RefreshOnce takes a session's refresh token or an old JWT. Pass it sessions.From(r), and its results to s.Respond.
func RefreshOnce(
	ctx context.Context, g *guard.Guard, s *sessions.Manager, raw string, options sessions.Options,
) (sessions.Tokens, error) {
	tokens, err := s.Refresh(ctx, raw)
	if !errors.Is(err, token.ErrMalformed) {
		return tokens, err
	}

	options.AuthenticatedAt = time.Now() // A logout of the user from now on also ends the new session.
	old, err := g.CheckRefresh(ctx, raw)
	if err != nil {
		return sessions.Tokens{}, err
	}
	if err := g.LogoutToken(ctx, raw); err != nil {
		return sessions.Tokens{}, err
	}
	return s.Login(ctx, old.Token.Subject, options)
}
