package cluster

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/gossip"
	"rescind/internal/protocol/lease"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/sqlmodel"
)

// roundTrips is ample virtual time for the statements and messages of one write.
const roundTrips = 20 * time.Millisecond

// wantWait fails the test unless write waits for the given virtual time, apart from its round trips.
func wantWait(t *testing.T, what string, want time.Duration, write func()) {
	t.Helper()
	began := time.Now()
	write()
	if took := time.Since(began); took < want || took > want+roundTrips {
		t.Errorf("%s took %v, want %v", what, took, want)
	}
}

// wantRefusedAtOnce checks the token at every running node, without waiting first.
func (r *rig) wantRefusedAtOnce(token rescind.Token) {
	r.t.Helper()
	for _, n := range r.nodes {
		if n != nil && n.Check(token) == rescind.Valid {
			r.t.Errorf("%s accepts the token %q", n.cfg.Name, token.ID)
		}
	}
}

func TestHowLongAWriteWaitsWithADatabase(t *testing.T) {
	t.Parallel()
	allAnswer := func(*databaseRig) {}
	oneIsCutOff := func(r *databaseRig) { cutOff(r.nodes[2], true) }
	oneHasStopped := func(r *databaseRig) { r.stop(2) }
	oneHasNoGossip := func(r *databaseRig) { r.add(withoutGossip) }
	for name, c := range map[string]struct {
		fleet    func(*databaseRig)
		ack      rescind.Ack
		purpose  nodeapi.Purpose
		deadline time.Duration

		want       time.Duration
		wantErr    error
		isEnforced bool
	}{
		"all answer":             {fleet: allAnswer, isEnforced: true},
		"all answer ack=all":     {fleet: allAnswer, ack: rescind.AckAll, isEnforced: true},
		"one has stopped":        {fleet: oneHasStopped, isEnforced: true},
		"one is cut off":         {fleet: oneIsCutOff, want: sqllog.FreshFor, isEnforced: true},
		"one has no gossip":      {fleet: oneHasNoGossip, want: sqllog.FreshFor, isEnforced: true},
		"a level that is met":    {fleet: oneIsCutOff, ack: 1, want: sqllog.FreshFor, isEnforced: true},
		"an impatient caller":    {fleet: oneIsCutOff, deadline: roundTrips, want: sqllog.FreshFor, isEnforced: true},
		"ack=local":              {fleet: oneIsCutOff, ack: rescind.AckLocal},
		"an import":              {fleet: oneIsCutOff, purpose: nodeapi.ForImport},
		"the write of a refresh": {fleet: oneIsCutOff, purpose: nodeapi.ForRefresh},
		"a level that is not met": {
			fleet: oneIsCutOff, ack: rescind.AckAll,
			want: sqllog.FreshFor + gossip.UrgentFor + ackTimeout, wantErr: rescind.ErrUnconfirmed, isEnforced: true,
		},
		"a level that is not met by a deadline": {
			fleet: oneIsCutOff, ack: rescind.AckAll, deadline: 2 * ackTimeout,
			want: 2 * ackTimeout, wantErr: rescind.ErrUnconfirmed, isEnforced: true,
		},
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			r := newDatabaseRig(t, 3)
			c.fleet(r)
			ctx := t.Context()
			rev := logoutOf("a")
			rev.Purpose = c.purpose
			if c.deadline != 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, c.deadline)
				defer cancel()
			}

			wantWait(t, "the write", c.want, func() {
				if _, err := r.nodes[0].Revoke(ctx, rev, c.ack); !errors.Is(err, c.wantErr) {
					t.Errorf("got %v, want %v", err, c.wantErr)
				}
			})
			if c.isEnforced {
				r.wantRefusedAtOnce(tokenOf("a"))
			}
		})
	}
}

func TestAParentWaitsForItsFollowersToReturn(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 0)
		r.add(followed)
		wantWait(t, "a logout with ack=local", 0, func() { r.revoke(0, "local", rescind.AckLocal) })

		time.Sleep(3 * time.Second) // The balancer's probe comes only now.
		wantWait(t, "the first logout", followersRedialWithin, func() { r.revoke(0, "first", rescind.AckDefault) })
		r.settle()
		wantWait(t, "a later logout", 0, func() { r.revoke(0, "later", rescind.AckDefault) })
	})
}

// slowFollowers is a feed whose lease holders acknowledge each position after a delay.
type slowFollowers struct {
	lease.Feed
	delay time.Duration
}

func (s slowFollowers) AfterAcks(done func()) { time.AfterFunc(s.delay, done) }

func TestALogoutWaitsForTheLeaseHolders(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const delay = 300 * time.Millisecond
		r := newDatabaseRig(t, 1)
		parent := r.add(followed)
		r.settle()
		parent.writer.followers = &followerFeed{feed: &follow.Feed{Log: slowFollowers{delay: delay}}}

		rev := lastingLogoutOf("a", time.Now())
		wantWait(t, "ack=local", 0, func() { must(parent.Revoke(t.Context(), rev, rescind.AckLocal)) })
		wantWait(t, "its repeat, by an impatient caller", delay, func() {
			ctx, cancel := context.WithTimeout(t.Context(), roundTrips)
			defer cancel()
			must(parent.Revoke(ctx, rev, rescind.AckDefault))
		})

		cutOff(r.nodes[0], true)
		wantWait(t, "a logout that also waits for a member", sqllog.FreshFor, func() {
			r.revoke(1, "b", rescind.AckDefault)
		})
	})
}

func TestAWriteWaitsForItsOwnDatabaseBeyondItsDeadline(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 1)
		r.links[0].SetFaults(sqlmodel.Faults{IsSilent: true})
		defer r.links[0].SetFaults(sqlmodel.Faults{})
		ctx, cancel := context.WithTimeout(t.Context(), roundTrips)
		defer cancel()

		wantWait(t, "the logout", roundTrips+storageGrace, func() {
			_, err := r.nodes[0].Revoke(ctx, logoutOf("a"), rescind.AckDefault)
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("got %v, want the context's error", err)
			}
		})
	})
}

func TestAReceiptNamesTheMemberThatWasCutOff(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 3)
		cutOff(r.nodes[2], true)
		receipt := r.revoke(0, "a", rescind.AckDefault)
		if len(receipt.Acknowledged) != 1 || !slices.Equal(receipt.Missing, []string{"n2"}) {
			t.Errorf("acknowledged %v, missing %v; want n1 and n2", receipt.Acknowledged, receipt.Missing)
		}
	})
}
