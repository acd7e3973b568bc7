package exchange

import (
	"context"
	"errors"
	"net/http"

	"rescind/token"
)

// Logout ends the login of a refresh token, new or old. A stale tab may still hold an old token that has a session.
func (a *App) Logout(ctx context.Context, raw string) error {
	old, err := a.CheckOld(ctx, raw)
	if token.Status(err) == http.StatusUnauthorized {
		return a.Guard.LogoutToken(ctx, raw)
	}
	if err != nil {
		return err
	}

	// A row that holds no token prevents a later exchange.
	if err := a.addRow(ctx, old.ID[:]); err != nil {
		return err
	}
	if err := a.fillRow(ctx, old, []byte("logged out")); err != nil {
		return err
	}

	first, err := a.storedToken(ctx, old, raw)
	if errors.Is(err, token.ErrRevoked) {
		return nil
	}
	if err != nil {
		return err
	}
	return a.Guard.LogoutToken(ctx, first)
}
