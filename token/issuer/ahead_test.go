package issuer

import (
	"context"
	"testing"
	"time"

	"rescind"
	"rescind/token"
)

// TestLogoutByASlowClock: a thief logs in at a node whose clock is four seconds ahead, and two
// seconds later the user is logged out at this one. Who logs in afterwards stays, also if the
// backend says by this clock when it authenticated the user.
func TestLogoutByASlowClock(t *testing.T) {
	const ahead = 4 * time.Second
	for name, logout := range map[string]func(*world, context.Context) error{
		"all": func(w *world, ctx context.Context) error { return errorOf(w.issuer.LogoutAll(ctx, "alice", 0)) },
		"password changed": func(w *world, ctx context.Context) error {
			return errorOf(w.issuer.PasswordChanged(ctx, "alice", time.Time{}, 0))
		},
		"password changed now": func(w *world, ctx context.Context) error {
			return errorOf(w.issuer.PasswordChanged(ctx, "alice", w.now, 0))
		},
		"by HTTP": func(w *world, ctx context.Context) error {
			completed, before := w.issuer.Complete(rescind.Revocation{Key: subjectKey(testIssuer, "alice")})
			for _, r := range append(before, completed) {
				if _, err := w.node.Revoke(ctx, r, rescind.AckDefault); err != nil {
					return err
				}
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			w.now = w.now.Add(ahead)
			thief := w.login(t, LoginOptions{})
			w.now = w.now.Add(2*time.Second - ahead)
			old := w.now
			w.node.Ahead = ahead
			w.now = w.now.Add(time.Millisecond)
			wantError(t, logout(w, t.Context()), nil)
			w.wantEnded(t, true, thief)

			_, err := w.issuer.Login(t.Context(), "alice", LoginOptions{AuthenticatedAt: old})
			wantError(t, err, token.ErrSuperseded)
			w.now = w.now.Add(time.Millisecond)
			w.wantEnded(t, false, w.login(t, LoginOptions{}), w.login(t, LoginOptions{AuthenticatedAt: w.now}))
		})
	}
}

// TestPasswordChangedFarAhead: a difference of clocks makes no time of a change invalid that
// was not so before.
func TestPasswordChangedFarAhead(t *testing.T) {
	w := newWorld(t, nil)
	w.node.Ahead = rescind.MaxClockSkew
	for ahead, good := range map[time.Duration]bool{
		0: true, rescind.MaxClockSkew: true, rescind.MaxClockSkew + time.Second: false,
	} {
		if err := errorOf(w.issuer.PasswordChanged(t.Context(), "alice", w.now.Add(ahead), 0)); (err == nil) != good {
			t.Errorf("%v ahead: %v", ahead, err)
		}
	}
}
