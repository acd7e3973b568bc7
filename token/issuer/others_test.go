package issuer

import (
	"errors"
	"testing"
	"time"

	"rescind"
	"rescind/token"
)

// A follower without members applies a revocation and fails.
func TestFailedLogoutOthersCanBeRepeated(t *testing.T) {
	w := newWorld(t, nil)
	own, other := w.login(t, LoginOptions{}), w.login(t, LoginOptions{})
	try := func(p Pair) (Pair, rescind.Receipt, error) {
		w.now = w.now.Add(time.Second)
		return w.issuer.LogoutOthers(t.Context(), p.RefreshToken, RefreshOptions{}, 0)
	}
	w.node.After = rescind.ErrPending
	for range 2 {
		if _, _, err := try(own); !errors.Is(err, rescind.ErrPending) {
			t.Fatalf("without members: %v", err)
		}
	}
	w.node.After = nil
	_, _, err := try(other)
	wantError(t, err, token.ErrRevoked)
	later := w.login(t, LoginOptions{})
	kept, _, err := try(own)
	wantError(t, err, nil)
	w.wantEnded(t, true, own, other)
	w.wantEnded(t, false, kept, later)
	_, _, err = try(own)
	wantError(t, err, token.ErrRevoked)
}

func TestFailedLogoutOthersDoesNotSurviveALogout(t *testing.T) {
	w := newWorld(t, nil)
	own := w.login(t, LoginOptions{})
	w.node.After = rescind.ErrPending
	if _, _, err := w.issuer.LogoutOthers(t.Context(), own.RefreshToken, RefreshOptions{}, 0); err == nil {
		t.Fatal("it did not fail")
	}
	w.node.After = nil
	must(w.issuer.PasswordChanged(t.Context(), "alice", time.Time{}, 0))
	_, _, err := w.issuer.LogoutOthers(t.Context(), own.RefreshToken, RefreshOptions{}, 0)
	wantError(t, err, token.ErrRevoked)
}

func TestLoginSaysThatEndingOthersIsUnconfirmed(t *testing.T) {
	w := newWorld(t, nil)
	if w.login(t, LoginOptions{Only: OnePerSubject}).Unconfirmed {
		t.Error("a confirmed login is marked")
	}
	w.node.After = rescind.ErrUnconfirmed
	if !w.login(t, LoginOptions{Only: OnePerSubject}).Unconfirmed {
		t.Error("an unconfirmed login is not marked")
	}
}

// Each login under OnePerClient is dated after the one before, so frequent logins get far ahead.
func TestEndingOthersReachesSessionsThatAreDatedAhead(t *testing.T) {
	for name, endOthers := range map[string]func(*world, Pair) Pair{
		"LogoutOthers": func(w *world, own Pair) Pair {
			return must(pairOf(w.issuer.LogoutOthers(t.Context(), own.RefreshToken, RefreshOptions{}, 0)))
		},
		"OnePerSubject": func(w *world, _ Pair) Pair { return w.login(t, LoginOptions{Only: OnePerSubject}) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			own := w.login(t, LoginOptions{Only: OnePerClient, ClientID: "laptop"})
			var other Pair
			for range 50 {
				other = w.login(t, LoginOptions{Only: OnePerClient, ClientID: "phone"})
			}
			w.wantEnded(t, false, endOthers(w, own))
			w.wantEnded(t, true, other)
		})
	}
}
