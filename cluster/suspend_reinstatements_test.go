package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/testing/fixtures"
)

func reinstate(t *testing.T, n *Node, subject string) rescind.Receipt {
	t.Helper()
	receipt, err := n.Reinstate(t.Context(), rescind.Reinstatement{Issuer: iss, Subject: subject}, rescind.AckLocal)
	if err != nil {
		t.Fatalf("reinstate %s: %v", subject, err)
	}
	return receipt
}

// sweepIn drops from memory what will have expired after d.
func sweepIn(n *Node, d time.Duration) {
	for shard := range uint64(recordfmt.NumShards) {
		n.set.Sweep(shard, n.state.nowMillis().Add(d))
	}
}

func subjectOf(n *Node, subject string) rescind.Digest {
	return n.Digest(rescind.Key{Scope: rescind.ScopeSub, Issuer: iss, ID: subject})
}

// suspensionInTransit stamps a suspension now, and returns the function that makes it arrive at n.
func suspensionInTransit(t *testing.T, n *Node, subject string) (arrive func()) {
	s := rescind.Suspension{Issuer: iss, Subject: subject}
	request, err := n.replica.Suspension(s, rescind.AckLocal, n.cfg.Now().Add(-time.Second))
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		if _, err := n.suspensions.decide(t.Context(), iss, request, rescind.AckLocal); err != nil {
			t.Fatal(err)
		}
	}
}

func awaitLastingLift(t *testing.T, n *Node, subject string) {
	t.Helper()
	fixtures.Eventually(t, n.cfg.Name+" has a lasting reinstatement", func() bool {
		return n.set.Decision(subjectOf(n, subject)).Kind == recordfmt.Lift
	})
}

func TestReinstatementLastsOnlyIfItLiftsASuspension(t *testing.T) {
	runInVirtualTime(t, "disk", func(t *testing.T) { reinstateAndRestart(t, newRig(t, 2, true, false)) })
	runInVirtualTime(t, "memory", func(t *testing.T) { reinstateAndRestart(t, newReplicas(t, 2, true, false)) })
	t.Run("jetstream", func(t *testing.T) {
		inVirtualTimeWithNATS(t, func(t *testing.T) { reinstateAndRestart(t, newLogRig(t, 2, func(*Config) {}).rig) })
	})
}

// reinstateAndRestart reinstates four subjects, of which one was suspended, and checks what a restarted node keeps.
func reinstateAndRestart(t *testing.T, r *rig) {
	arrive := suspensionInTransit(t, r.nodes[1], "banned")
	for _, subject := range []string{"banned", "a", "b", "c"} {
		if lasts := time.Until(reinstate(t, r.nodes[0], subject).ExpiresAt); lasts > 16*time.Minute {
			t.Fatalf("the reinstatement of %s is kept for %v", subject, lasts)
		}
	}
	arrive()
	for _, n := range r.nodes {
		awaitLastingLift(t, n, "banned")
	}

	r.stop(0)
	if !r.nodes[1].InMemory() {
		r.stop(1)
		r.start(1)
	}
	n := r.start(0)
	fixtures.Eventually(t, "ready", n.life.isReady)
	sweepIn(n, 20*time.Minute)
	if _, suspended := n.SuspendedUntil(iss, "banned"); suspended {
		t.Error("the suspension is back after the reinstatement has expired")
	}
	if held := n.set.Len(); held != 2 {
		t.Errorf("%d records remain, want the suspension's logout and the decision", held)
	}
}

func TestReinstatementWaitsForAMemberThatIsCutOff(t *testing.T) {
	t.Parallel()
	for name, members := range map[string][]string{"open": nil, "named": threeNames} {
		runInVirtualTime(t, name, func(t *testing.T) {
			var ahead atomic.Int64
			r := newRigWith(t, 3, false, true, func(c *Config) {
				c.Members, c.Now = members, func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			})
			here, away := r.nodes[0], r.nodes[1]
			lagBehindAll := (&liftKeeper{state: here.state}).lagBehindAll
			fixtures.Eventually(t, "every member is reached", func() bool {
				_, known := lagBehindAll()
				return known
			})
			cutOff(away, true)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := away.Suspend(ctx, rescind.Suspension{Issuer: iss, Subject: "banned"}, rescind.AckLocal)
			if err != nil && !errors.Is(err, rescind.ErrUnconfirmed) {
				t.Fatal(err)
			}
			fixtures.Eventually(t, "the member is missed", func() bool {
				lag, known := lagBehindAll()
				return known && lag > 3*time.Second
			})
			reinstate(t, here, "banned")

			ahead.Store(int64(3 * time.Hour))
			_, provisional := recordfmt.DecisionDigests(subjectOf(here, "banned"))
			fixtures.Eventually(t, "the reinstatement is renewed", func() bool {
				held, _ := here.set.Lookup(provisional)
				return held.ExpiresAt > here.state.nowMillis()
			})
			sweepIn(here, 0)
			cutOff(away, false)
			for _, n := range r.nodes {
				awaitLastingLift(t, n, "banned")
				sweepIn(n, 2*time.Hour)
				if _, kept := n.set.Lookup(provisional); kept {
					t.Errorf("%s keeps the provisional record", n.cfg.Name)
				}
				if _, suspended := n.SuspendedUntil(iss, "banned"); suspended {
					t.Errorf("%s enforces the earlier suspension", n.cfg.Name)
				}
			}
		})
	}
}

func TestReinstatementIsRenewedOnlyWhileNeeded(t *testing.T) {
	inVirtualTime(t, testReinstatementIsRenewedOnlyWhileNeeded)
}

func testReinstatementIsRenewedOnlyWhileNeeded(t *testing.T) {
	var ahead atomic.Int64
	n := alone(t, func(c *Config) {
		c.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	reinstate(t, n, "a")
	ahead.Store(int64(14 * time.Minute))
	fixtures.Eventually(t, "the node accepts writes", func() bool { return n.state.checkAccepting() == nil })
	(&liftKeeper{state: n.state, set: n.set, writer: n.writer}).step(t.Context())
	if sweepIn(n, 5*time.Minute); n.set.Len() != 0 {
		t.Error("the record was renewed although no member is missing")
	}
	const stamp = rescind.Millis(1_800_000_000_000)
	if got := renewedExpiry(stamp, stamp.Add(1000*time.Hour)); got != stamp.Add(recordfmt.MaxLiftUnknownRetention) {
		t.Errorf("the record is renewed until %v after its stamp", got.Time().Sub(stamp.Time()))
	}
}

// The second reinstatement finds the first one only just overtaken by its suspension.
func TestRepeatedReinstatementEndsNoLogin(t *testing.T) {
	inVirtualTime(t, testRepeatedReinstatementEndsNoLogin)
}

func testRepeatedReinstatementEndsNoLogin(t *testing.T) {
	n := alone(t, func(*Config) {})
	arrive := suspensionInTransit(t, n, "u")
	reinstate(t, n, "u")
	arrive()
	login := rescind.Token{Issuer: iss, Subject: "u", IssuedAt: n.set.Decision(subjectOf(n, "u")).End + 1}
	reinstate(t, n, "u")
	wantVerdict(t, n, login, rescind.Valid)
}

func TestAReinstatementIsAnEventOnlyIfItLiftsASuspension(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := alone(t, func(*Config) {})
		events := n.Watch(t.Context())
		arrive := suspensionInTransit(t, n, "banned")
		reinstate(t, n, "never banned")
		reinstate(t, n, "banned")
		arrive()
		awaitLastingLift(t, n, "banned")
		n.Close()

		var lifted []rescind.Digest
		for e := range events {
			if e.Kind == EventDecided && !e.Decision.Suspended {
				lifted = append(lifted, e.Decision.Subject)
			}
		}
		if len(lifted) != 1 || lifted[0] != subjectOf(n, "banned") {
			t.Errorf("the events reinstate %v, want only %v", lifted, subjectOf(n, "banned"))
		}
	})
}

func TestReinstatementsLeaveCapacityForLogouts(t *testing.T) {
	inVirtualTime(t, testReinstatementsLeaveCapacityForLogouts)
}

func testReinstatementsLeaveCapacityForLogouts(t *testing.T) {
	for name, ctx := range map[string]context.Context{
		"client": t.Context(), "administrator": rescind.AsAdministrator(t.Context()),
	} {
		n := openReplica(t, Config{Name: "n", MaxRevocations: 100, IssuerShare: 50, Memory: &Memory{
			EmptyUntil: time.Now().Add(time.Hour),
		}})
		var err error
		for i := 0; err == nil; i++ {
			_, err = n.Reinstate(ctx, rescind.Reinstatement{Issuer: iss, Subject: fmt.Sprint(i)}, rescind.AckLocal)
		}
		if !errors.Is(err, rescind.ErrFull) || n.set.Len() != 90 {
			t.Errorf("%s: %v after %d reinstatements", name, err, n.set.Len())
		}
		reinstate(t, n, "0") // It needs no new record.
		if _, err := n.Revoke(t.Context(), logoutOf("t"), rescind.AckLocal); err != nil {
			t.Errorf("%s: a logout: %v", name, err)
		}
		if sweepIn(n, 20*time.Minute); !n.set.TakesAuxiliary(0) {
			t.Errorf("%s: the expired records still count", name)
		}
	}
}
