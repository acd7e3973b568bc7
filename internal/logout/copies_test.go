package logout

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/nodeapi"
	"rescind/rescindtest"
	"rescind/token"
)

func TestARequestAppliesUnderItsOtherNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := rescind.Key{Scope: rescind.ScopeSub, Issuer: "shop", ID: "ada"}
		alias := rescind.Key{Scope: rescind.ScopeSub, Issuer: "app", ID: "ada"}
		list := rescindtest.NewNode(time.Now)
		s := &Service{Node: list, Abilities: nodeapi.Resolve(list), Log: slog.New(slog.DiscardHandler), AckTimeout: time.Hour}
		s.Names = func(rescind.Key) []rescind.Key { return []rescind.Key{own, alias} }

		for i, step := range []struct {
			action Action
			issued time.Duration // The token is this much newer than the request.
			want   rescind.Verdict
		}{
			{Revoke, -time.Second, rescind.Revoked},
			{Suspend, time.Second, rescind.Revoked},
			{Suspend, time.Second, rescind.Revoked}, // A suspension otherwise lifts the one under an alias.
			{Reinstate, time.Second, rescind.Valid},
		} {
			req := Request{Revocation: rescind.Revocation{Key: own}, Action: step.action}
			AlsoUnder(&req, []string{"app"})
			_, err := s.Revoke(t.Context(), req)

			lookup := rescind.Token{Issuer: "app", Subject: "ada", IssuedAt: rescind.MillisOf(time.Now().Add(step.issued))}
			time.Sleep(time.Minute)
			if got := list.Check(lookup); err != nil || got != step.want {
				t.Errorf("after step %d, the token is %v, and the error is %v", i, got, err)
			}
		}
	})
}

func TestAReinstatementReportsTheCutoffOfAnyName(t *testing.T) {
	list := rescindtest.NewNode(time.Now)
	began := time.Now().Truncate(time.Second)
	ban := rescind.Suspension{Issuer: "shop", Subject: "ada"}
	if _, err := list.Suspend(t.Context(), ban, rescind.AckLocal); err != nil {
		t.Fatal(err)
	}

	keys := []rescind.Key{ban.Key(), {Scope: rescind.ScopeSub, Issuer: "app", ID: "ada"}}
	receipt, err := reinstate(t.Context(), list, keys, time.Time{}, rescind.AckLocal)
	if err != nil || receipt.IssuedBefore.Before(began) {
		t.Errorf("got the cutoff %v and the error %v", receipt.IssuedBefore, err)
	}
}

func TestALogoutThatCancelsItsOwnContextStillWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(token.ErrRevoked)
		if isCutShort := awaitNextLogin(ctx, Request{}, NextLogin(time.Now()), maxLoginWait); isCutShort {
			t.Error("the wait for the next login has ended early")
		}
	})
}
