package apiwindow

// This file has the logouts that a request spans. They follow the run and are not among its trials, because an API may
// make the logout wait for that request, which would lengthen the window.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/measure"
)

const (
	// minSpanned gives each head start of [apiclient.Client.LogOutDuringCheck] one attempt.
	minSpanned = 3

	// Spanned logouts get one in this many parts of the time, and of the tokens of --tokens-file.
	spannedShare = 5
)

var errRestOfFile = errors.New("the rest of --tokens-file is for logouts that a request spans")

// spanLogouts makes spanned logouts at the pace of the run, until one of them leaves its token alive.
func (t *Thief) spanLogouts(ctx context.Context, run Trials) error {
	began := time.Now()
	duration := t.pace * time.Duration(len(run)) / (spannedShare - 1)

	for attempt := 0; attempt < minSpanned || time.Since(began) < duration; attempt++ {
		measure.Sleep(ctx, time.Until(began.Add(time.Duration(attempt)*t.pace)))
		switch err := t.spanLogout(ctx, attempt); {
		case errors.Is(err, apiclient.ErrNoSuchUser):
			return nil
		case err != nil:
			return fmt.Errorf("log out while a request is under way: %w", err)
		case slices.ContainsFunc(t.spanned, Trial.IsNeverRefused):
			return nil
		}
	}
	return nil
}

// spanLogout makes one spanned logout, and records its trial unless the API has refused that logout.
func (t *Thief) spanLogout(ctx context.Context, attempt int) error {
	t.users++
	token, err := t.steal(ctx, t.users, false)
	if errors.Is(err, apiclient.ErrNoSuchUser) && t.client.FileTokens() == 0 { // An account can log in again.
		t.users = 1
		token, err = t.steal(ctx, t.users, false)
	}
	if err != nil {
		return err
	}

	at := t.replicaOf(t.users)
	logout, refusal := t.client.LogOutDuringCheck(ctx, t.client.Replicas[at], token, attempt)
	if refusal != nil { // The check may have outdated a CSRF value. The user then knows that the logout has failed.
		return ctx.Err()
	}

	// The pursuit begins only now, because a refusal during the spanning request would not have to last.
	p := &pursuit{thief: t, token: token, isWary: true, began: logout.Sent}
	p.sendLogout = func(context.Context, *apiclient.Replica) (apiclient.Answer, error) { return logout, nil }
	trial, err := p.run(ctx, at)
	if err != nil {
		return err
	}
	t.spanned = append(t.spanned, trial)
	if trial.IsNeverRefused() || !trial.HasOutlivedAnswer {
		return nil
	}
	return p.checkExpiry(trial)
}

// needsRestOfFile reports whether the remaining tokens of --tokens-file are those for the spanned logouts.
func (t *Thief) needsRestOfFile() bool {
	reserved := t.client.FileTokens() / spannedShare
	return reserved > 0 && t.users >= t.client.FileTokens()-reserved && t.client.MaySpan()
}

// revivals returns the spanned trials whose token has lived longer than the run explains. A logout that waits for a
// check can double a window, because each window includes a check.
func (t *Thief) revivals(run Trials) Trials {
	explained := time.Duration(0)
	if slices.ContainsFunc(run, Trial.hasOutlivedAnswer) {
		explained = 2 * run.longestWindow()
	}
	return slices.DeleteFunc(slices.Clone(t.spanned), func(trial Trial) bool {
		isLonger := trial.HasOutlivedAnswer && trial.Window() > explained
		return !isLonger && !trial.IsNeverRefused()
	})
}
