package exchange

import (
	"context"
	"slices"
	"time"

	"rescind"
	"rescind/guard/sessions"
	"rescind/token"
)

// EndOthers ends the caller's other sessions, and the old tokens from before the caller's login.
func (a *App) EndOthers(ctx context.Context, caller rescind.Token) error {
	list, err := a.Sessions.List(ctx, caller.Subject)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(list, func(s sessions.Session) bool { return s.ID == caller.Session })
	if i < 0 {
		return token.ErrExpired // The caller has an old access token. After this 401, it refreshes and tries again.
	}

	earlier := rescind.Revocation{
		Key:          rescind.Key{Scope: rescind.ScopeSub, Issuer: caller.Issuer, ID: caller.Subject},
		IssuedBefore: list[i].LoggedInAt.Add(-time.Millisecond),
	}
	if _, err := a.Guard.Node().Revoke(ctx, earlier, rescind.AckDefault); err != nil {
		return err
	}
	return a.Sessions.EndOthers(ctx, caller.Subject, caller.Session)
}
