package exchange

import (
	"context"
	"slices"
	"time"

	"rescind"
	"rescind/guard/sessions"
	"rescind/token"
)

// EndOthers ends the caller's other sessions, and the old tokens of other devices.
func (a *App) EndOthers(ctx context.Context, caller rescind.Token) error {
	list, err := a.Sessions.List(ctx, caller.Subject)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(list, func(s sessions.Session) bool { return s.ID == caller.Session })
	if i < 0 {
		return token.ErrExpired // The caller has an old access token. After this 401, it refreshes and tries again.
	}

	// The cutoff stops every old refresh token that has no session yet.
	id := cutoffID(caller.Subject)
	if err := a.addRow(ctx, id); err != nil {
		return err
	}
	if _, err := a.exec(ctx, "UPDATE exchanges SET claimed_at = $1 WHERE id = $2", time.Now().Unix(), id); err != nil {
		return err
	}

	// The revocation stops old access tokens too, if they are from before the caller's login.
	earlier := rescind.Revocation{
		Key:          rescind.Key{Scope: rescind.ScopeSub, Issuer: caller.Issuer, ID: caller.Subject},
		IssuedBefore: list[i].LoggedInAt.Add(-time.Millisecond),
	}
	if _, err := a.Guard.Node().Revoke(ctx, earlier, rescind.AckDefault); err != nil {
		return err
	}
	return a.Sessions.EndOthers(ctx, caller.Subject, caller.Session)
}
