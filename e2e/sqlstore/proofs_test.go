package sqlstore

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/base/defaults"
	"rescind/internal/protocol/lease"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
)

// These tests join real members, followers and databases. Package follow simulates the same rules under faults.

// parent is a replica without gossip that listens for followers.
type parent struct {
	replica
	key string
}

func openParent(t *testing.T, d *sqltest.Database, name string) (p parent) {
	p.replica = open(t, d, func(c *cluster.Config) {
		c.Name = name
		c.Followers = &cluster.Followers{Listen: "127.0.0.1:0"}
		p.key = stream.DeriveKeys(c.Key, defaults.Cluster).FollowerText()
	})
	return p
}

// provenFollower asks for proofs, through a link of its own.
type provenFollower struct {
	*follower.Node
	link *netfault.Link
	log  logbook
}

func (p parent) follower(t *testing.T) *provenFollower {
	f := &provenFollower{link: must(netfault.NewLink(netfault.Config{To: p.FollowAddr()}))(t)}
	t.Cleanup(f.link.Close)
	cfg := follower.Config{Parents: []string{f.link.Addr()}, Key: p.key, Logger: f.log.logger()}
	cfg.Leases = true
	f.Node = must(follower.Start(cfg))(t)
	t.Cleanup(func() { f.Close() })
	f.awaitPromise(t)
	return f
}

func (f *provenFollower) awaitPromise(t *testing.T) {
	t.Helper()
	fixtures.Eventually(t, "the promise", func() bool {
		return f.Check(tokenOf("live")) == rescind.Valid && f.Promise() == nil
	})
}

// wantEnforced logs tokens out at writer until the follower has checked one under its promise. A busy machine can
// suspend that promise.
func (f *provenFollower) wantEnforced(t *testing.T, writer replica, prefix string) {
	t.Helper()
	attempts := 0
	fixtures.Eventually(t, "a check with the promise", func() bool {
		attempts++
		id := fmt.Sprint(prefix, attempts)
		writer.revoke(t, id)
		before := f.Promise()
		verdict := f.Check(tokenOf(id))
		isPromised := before == nil && f.Promise() == nil
		if isPromised && verdict != rescind.Revoked {
			t.Errorf("after its logout, the token is %v", verdict)
		}
		return isPromised
	})
}

// fill stores count records, without waiting for other nodes.
func (r replica) fill(t *testing.T, count int) {
	const writers = 200
	var writing sync.WaitGroup
	for first := range writers {
		writing.Go(func() {
			for i := first; i < count; i += writers {
				fixtures.Poll(func() bool {
					_, err := r.tryImport(t.Context(), fmt.Sprint("filled", i))
					return err == nil
				})
			}
		})
	}
	writing.Wait()
}

func TestStalledFollowerHoldsUpOnlyItsOwnChecks(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		p := openParent(t, d, "parent")
		healthy := p.follower(t)
		stalled := p.follower(t)

		waits := stalled.Status().Waits
		stalled.link.Back.Set(netfault.Hold) // Its probes still arrive.

		// The checks begin at once, because a follower that has been cut off for long lets no check wait.
		var checking sync.WaitGroup
		defer checking.Wait()
		checking.Go(func() {
			fixtures.Poll(func() bool {
				stalled.Check(tokenOf("live"))
				return stalled.Status().Waits > waits
			})
		})
		healthy.wantEnforced(t, p.replica, "here")
		healthy.wantEnforced(t, open(t, d), "elsewhere")
		checking.Wait()

		verdict := stalled.Check(tokenOf("live"))
		if verdict != rescind.Valid || stalled.Status().Waits == waits || !errors.Is(stalled.Promise(), lease.ErrOverdue) {
			t.Errorf("cut off, a check says %v after %d waits: %v", verdict, stalled.Status().Waits-waits, stalled.Promise())
		}
		fixtures.Eventually(t, "a warning", func() bool { return strings.Contains(stalled.log.String(), "may pass") })

		stalled.link.Restore()
		stalled.awaitPromise(t)
		if verdict := stalled.Check(tokenOf("elsewhere1")); verdict != rescind.Revoked {
			t.Errorf("with the promise back, the token is %v", verdict)
		}
	})
}

func TestFollowerResumesAtAMemberThatStartedLater(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		const records = 5000
		first := openParent(t, d, "first")
		first.fill(t, records)
		f := first.follower(t)
		f.wantEnforced(t, first.replica, "before")
		snapshot := f.link.Back.Bytes()

		f.link.Break()
		first.revoke(t, "missed")
		first.Close()
		second := openParent(t, d, "second")
		f.link.Lead(second.FollowAddr())
		f.link.Restore()
		fixtures.Eventually(t, "the missed logout", func() bool { return f.Check(tokenOf("missed")) == rescind.Revoked })

		f.wantEnforced(t, second.replica, "after")
		if resumed := f.link.Back.Bytes() - snapshot; resumed > snapshot/4 {
			t.Errorf("the reconnect took %d bytes, and the snapshot %d", resumed, snapshot)
		}
	})
}

// A slow machine only lengthens the time, so it cannot fail this test.
func TestParentAnswersNoLogoutInItsFirstSecond(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	open(t, d).Close() // Only the first start on a database is slow.

	began := time.Now()
	openParent(t, d, "parent").revoke(t, "early")
	if took := time.Since(began); took < time.Second {
		t.Errorf("the logout returned %v after the start", took)
	}
}
