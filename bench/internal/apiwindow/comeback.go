package apiwindow

// This file has the thief's attempts to get in again after a window.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rescind/bench/internal/apiclient"
)

// confirmation is what [Thief.Confirm] has found after the run.
type confirmation struct {
	revival error  // This error is nil unless a logged-out token works again.
	early   *Trial // In this trial, the thief has refreshed before the logout. It is nil if there was none.

	spanned      Trials  // In each of these trials, a request has spanned the logout.
	spanRefusals []error // The API has refused these spanned logouts, or has not answered them.
	spanFailure  error   // This error has ended the spanned logouts early.
}

// renews reports whether --refresh still gives a working token at some replica.
//
// An API may end the whole session when it sees a dead refresh token. So the window must be over, and the replica that
// has got the logout comes last.
func (t *Thief) renews(ctx context.Context, token apiclient.Token, user int) (bool, error) {
	tries := 1
	if user == 1 || t.hasWorkers() {
		tries = apiclient.BalancerConnections
	}
	for i := range t.client.Replicas {
		at := t.client.Replicas[t.replicaOf(user+1+i)]
		renews, err := t.client.Renews(ctx, at, token, tries)
		if err != nil {
			// The cause is not wrapped, because the run would then only leave this trial out.
			return false, fmt.Errorf("after a logout, the refresh gets no verdict: %v", err)
		}
		if renews {
			return true, nil
		}
	}
	return false, nil
}

// Confirm checks that the run's first and last tokens are still refused while a new login passes, also at --refresh.
// Without that control, an API that blocks the bench with 403 would seem to have logged them out. Call it after Run,
// with its trials. With --refresh, it then lets the thief refresh before one more logout. Last come the logouts that a
// request spans. A thief who still has access is no error here, but a verdict, which [Thief.Show] reports.
func (t *Thief) Confirm(ctx context.Context, trials Trials) error {
	hasFailed := func(trial Trial) bool { return trial.IsNeverRefused() || trial.Renewed }
	if trials.count(hasFailed) > 0 {
		return nil
	}

	control, err := t.client.Acquire(ctx, t.client.Replicas[0], t.users+1)
	if err != nil && !errors.Is(err, apiclient.ErrNoSuchUser) {
		return err
	}
	if t.client.FileTokens() == 0 { // A user may be able to log in only once, but a file's token can serve again.
		t.users++
	}
	for _, token := range []apiclient.Token{t.first, t.tally.last} {
		if token.Equal(control) && token.Expiry().After(time.Now()) { // JWTs without an ID are equal within a second.
			continue
		}
		switch err := t.client.SeeRefused(ctx, token); {
		case errors.Is(err, apiclient.ErrWorksAgain):
			t.confirmation.revival = err
			return nil
		case err != nil:
			return err
		}
	}

	if t.client.HasRefresh() {
		if err := t.refreshEarly(ctx); err != nil {
			return err
		}
	}
	early := t.confirmation.early
	if !t.client.MaySpan() || (early != nil && hasFailed(*early)) {
		return nil
	}
	return t.spanLogouts(ctx, trials)
}

// refreshEarly makes a trial in which the thief refreshes first. The user's logout then names none of the thief's
// tokens, so it must end the whole session. The other trials cannot do this, because a refresh may end their token.
func (t *Thief) refreshEarly(ctx context.Context) error {
	login, renewed, err := t.client.LogInAndRefresh(ctx)
	if err != nil {
		return err
	}
	if err := t.client.WarmWorkers(ctx, renewed); err != nil {
		return err
	}

	p := &pursuit{thief: t, token: renewed, seeksWorkers: true}
	p.sendLogout = func(ctx context.Context, at *apiclient.Replica) (apiclient.Answer, error) {
		return t.client.LogOutStale(ctx, at, login)
	}
	trial, err := p.run(ctx, 0)
	if err == nil {
		trial.Renewed, err = t.renews(ctx, renewed, 1)
	}
	if err == nil && !trial.IsNeverRefused() && !trial.Renewed {
		err = p.checkExpiry(trial)
	}
	if err != nil {
		return fmt.Errorf("log out after the thief's refresh: %w", err)
	}
	t.confirmation.early = &trial
	return nil
}
