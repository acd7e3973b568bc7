package exchange

import (
	"context"
	"errors"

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

	old, err := g.CheckRefresh(ctx, raw)
	if err != nil {
		return sessions.Tokens{}, err
	}
	if err := g.LogoutToken(ctx, raw); err != nil {
		return sessions.Tokens{}, err
	}

	// The session takes the old token's date, so it also ends with a logout that has yet to reach this replica.
	options.AuthenticatedAt = old.Token.IssuedAt.Time()
	return s.Login(ctx, old.Token.Subject, options)
}
