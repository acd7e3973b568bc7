package logout

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/protocol/nodeapi"
)

// stalling is a context whose Done calls stall first, as if the process got no processor time.
type stalling struct {
	context.Context
	stall func()
}

func (s stalling) Done() <-chan struct{} {
	s.stall()
	return s.Context.Done()
}

func TestAStallDoesNotHideAHangUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stall = 5 * hangUpWait
		request, hangUp := context.WithCancel(t.Context())
		defer hangUp()
		time.AfterFunc(stall+hangUpWait/2, hangUp) // net/http runs only after the stall.

		if !hasHungUp(stalling{request, sync.OnceFunc(func() { synctest.Sleep(stall) })}) {
			t.Error("the caller has hung up, but counts as waiting")
		}
	})
}

func TestAWaitingCallerIsDelayedByHangUpWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if hasHungUp(t.Context()) {
			t.Error("the caller waits, but counts as having hung up")
		}
		if waited := time.Since(began); waited != hangUpWait {
			t.Errorf("waited %v; want %v", waited, hangUpWait)
		}
	})
}

// woken is a node that was frozen for a minute. As with a real node, its pause is recent for two seconds.
type woken struct {
	nodeapi.StandIn
	woke, caughtUp time.Time
}

func (n woken) RecentPause() (began, ended time.Duration, ok bool) {
	ended = time.Since(n.woke)
	return ended + time.Minute, ended, ended <= 2*time.Second
}

func (n woken) FreshWithin(most time.Duration) bool {
	return !time.Now().Before(n.caughtUp) || most > time.Since(n.woke)+time.Minute
}

func TestAwaitCatchUp(t *testing.T) {
	for name, c := range map[string]struct {
		wokeAgo, catchesUpIn, wantWait time.Duration
		want                           error
	}{
		"the pause is long over":   {wokeAgo: time.Minute, catchesUpIn: time.Hour},
		"the node has caught up":   {wokeAgo: time.Second},
		"the node catches up soon": {catchesUpIn: time.Second, wantWait: time.Second},
		"the node catches up late": {wokeAgo: 2 * time.Second, catchesUpIn: time.Second, wantWait: time.Second},
		"the node stays behind":    {wokeAgo: time.Second, catchesUpIn: time.Hour, wantWait: catchUpWait, want: errJustWoken},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			n := woken{woke: began.Add(-c.wokeAgo), caughtUp: began.Add(c.catchesUpIn)}
			err := (&Service{Node: nodeapi.Adapt(n)}).AwaitCatchUp(t.Context())
			if waited := time.Since(began); !errors.Is(err, c.want) || waited != c.wantWait {
				t.Errorf("%s: got %v after %v; want %v after %v", name, err, waited, c.want, c.wantWait)
			}
		})
	}
}

func TestOnlyAHangUpAfterAPauseIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		wokeAgo time.Duration
		hangsUp bool
		want    error
	}{
		"the caller waits":       {},
		"the caller has hung up": {hangsUp: true, want: errAbandoned},
		"the pause is long over": {wokeAgo: time.Minute, hangsUp: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			request, hangUp := context.WithCancel(t.Context())
			defer hangUp()
			if c.hangsUp {
				hangUp()
			}
			s := &Service{Node: nodeapi.Adapt(woken{woke: time.Now().Add(-c.wokeAgo)}), Log: slog.New(slog.DiscardHandler)}

			if err := s.Abandoned(request); !errors.Is(err, c.want) {
				t.Errorf("%s: Abandoned returns %v; want %v", name, err, c.want)
			}
			err := s.allowForPause(request, Sender{Remote: "192.0.2.1"}, &Target{Action: Reinstate})
			if !errors.Is(err, c.want) {
				t.Errorf("%s: a reinstatement gets %v; want %v", name, err, c.want)
			}
		})
	}
}
