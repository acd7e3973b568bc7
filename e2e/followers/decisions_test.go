package followers_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
)

// decider is a member or a follower.
type decider interface {
	checker
	nodeapi.Suspender
	SuspendedUntil(issuer, subject string) (time.Time, bool)
}

// decide suspends or reinstates the subject u.
func decide(ctx context.Context, n decider, suspend bool) (rescind.Receipt, error) {
	if suspend {
		return n.Suspend(ctx, suspendU, rescind.AckLocal)
	}
	return n.Reinstate(ctx, reinstateU, rescind.AckLocal)
}

func isSuspended(n decider) bool {
	_, suspended := n.SuspendedUntil("iss", "u")
	return suspended
}

// inBothOrders runs test for a first decision that suspends, and for one that reinstates.
func inBothOrders(t *testing.T, test func(t *testing.T, suspendFirst bool)) {
	for name, suspendFirst := range map[string]bool{"suspend first": true, "reinstate first": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, suspendFirst)
		})
	}
}

// clock is a wall clock that a test can set ahead or back.
type clock struct{ offset atomic.Int64 }

func (c *clock) now() time.Time          { return time.Now().Add(time.Duration(c.offset.Load())) }
func (c *clock) advance(d time.Duration) { c.offset.Add(int64(d)) }

func clockOffBy(d time.Duration) func(*follower.Config) {
	return func(c *follower.Config) { c.Now = func() time.Time { return time.Now().Add(d) } }
}

// wakeAndDrain wakes f, and waits until member has stored the records of the waiting write.
func wakeAndDrain(t *testing.T, f *freezer, member *cluster.Node) {
	t.Helper()
	feed, _ := member.Feed()
	before := must(feed.Read(t.Context(), ""))
	recordsOf(t, before)
	f.wake()
	if len(recordsOf(t, must(feed.Read(patient(t), before.After)))) == 0 {
		t.Fatal("the member has not handled the late copy")
	}
	for i := range 2 { // A decision has up to two records, and each waits for a commit.
		must(member.Revoke(patient(t), revocation(fmt.Sprint("commit ", i)), rescind.AckAll))
	}
}

// A request waits at a frozen parent, while its copy and the opposite decision succeed through the next parent.
func TestLateCopyUndoesNoDecision(t *testing.T) {
	t.Parallel()
	for _, frozen := range []string{"member", "relay"} {
		t.Run(frozen, func(t *testing.T) {
			t.Parallel()
			inBothOrders(t, func(t *testing.T, suspendFirst bool) {
				nodes, parents := members(t, 2)
				if frozen == "relay" {
					parents[0] = open(t, asRelay, parents[0]).FollowAddr()
				}
				pod, link, f := followThrough(t, parents[0], nil)
				must(decide(patient(t), pod, !suspendFirst))
				done := f.freezeWith(t, func() {
					if _, err := decide(patient(t), pod, suspendFirst); err != nil {
						t.Error(err)
					}
				})
				redirect(link, nodes[1])
				done()
				last := must(decide(patient(t), pod, !suspendFirst))
				login := tokenAt(last.IssuedBefore.Add(time.Millisecond))
				fixtures.Eventually(t, "the login lies in the past", func() bool {
					return !suspendFirst || time.Since(login.IssuedAt.Time()) > 0
				})

				wakeAndDrain(t, f, nodes[0])
				for i, n := range nodes { // Every node then has what the members have stored so far.
					must(n.Revoke(patient(t), revocation(fmt.Sprint(i)), rescind.AckAll))
					fixtures.Eventually(t, "the follower has caught up", func() bool {
						return pod.Check(rescind.Token{Issuer: "iss", ID: fmt.Sprint(i)}) == rescind.Revoked
					})
				}
				for i, n := range []decider{nodes[0], nodes[1], pod} {
					if isSuspended(n) == suspendFirst || n.Check(login) != rescind.Valid {
						t.Errorf("node %d: suspended is %v, and a login after the last decision is %v",
							i, isSuspended(n), n.Check(login))
					}
				}
			})
		})
	}
}

// The only copy of a request waits, while the opposite decision is made at a member. The follower's clock is wrong.
func TestDelayedDecisionLosesToALaterOne(t *testing.T) {
	t.Parallel()
	for _, off := range []time.Duration{-20 * time.Second, 20 * time.Second} {
		t.Run(off.String(), func(t *testing.T) {
			t.Parallel()
			inBothOrders(t, func(t *testing.T, suspendFirst bool) {
				member := loneMember(t, nil)
				pod, _, f := followThrough(t, member.FollowAddr(), clockOffBy(off))
				done := f.freezeWith(t, func() {
					receipt, err := decide(patient(t), pod, suspendFirst)
					if err != nil || !slices.Contains(receipt.Warnings, nodeapi.Superseded) {
						t.Errorf("warnings %q, %v", receipt.Warnings, err)
					}
				})
				must(decide(patient(t), member, !suspendFirst))
				f.wake()
				done()
				if isSuspended(member) == suspendFirst || isSuspended(pod) == suspendFirst {
					t.Error("the delayed decision has won")
				}
			})
		})
	}
}

// A decision at a follower follows one that the follower has not seen, whichever clock is wrong.
func TestDecisionFollowsAnUnseenOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ follower, otherMember time.Duration }{
		// A follower knows its parent's clock only to within a round trip, so the earlier decision is clearly earlier.
		"slow follower": {follower: -20 * time.Second, otherMember: -5 * time.Second},
		"fast member":   {otherMember: 20 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inBothOrders(t, func(t *testing.T, suspendFirst bool) {
				fixtures.Eventually(t, "the member answers promptly", func() bool {
					return tryAfterUnseenDecision(t, c.follower, c.otherMember, suspendFirst)
				})
			})
		})
	}
}

// tryAfterUnseenDecision returns false, and asserts nothing, if the trial takes a second or more. The follower then
// cannot order the two decisions, so the member's decision stays in effect.
func tryAfterUnseenDecision(t *testing.T, followerOff, memberOff time.Duration, suspendFirst bool) (isJudged bool) {
	var wall clock
	member := loneMember(t, func(c *cluster.Config) { c.Now = wall.now })
	link := balancer(t, member.FollowAddr())
	pod := open(t, clockOffBy(followerOff), link.Addr())

	link.Back.Set(netfault.Hold)
	began := time.Now()
	wall.advance(memberOff)
	must(decide(patient(t), member, suspendFirst))
	wall.advance(-memberOff)

	before := link.There.Bytes()
	var receipt rescind.Receipt
	var err error
	var deciding sync.WaitGroup
	deciding.Go(func() { receipt, err = decide(patient(t), pod, !suspendFirst) })
	fixtures.Eventually(t, "the follower sends", func() bool { return link.There.Bytes() > before })
	link.Restore()
	deciding.Wait()
	if took := time.Since(began); took >= time.Second {
		t.Logf("a trial took %v, and returned %v", took, err)
		return false
	}

	if err != nil || len(receipt.Warnings) > 0 {
		t.Errorf("warnings %q, %v", receipt.Warnings, err)
	}
	if isSuspended(member) == suspendFirst {
		t.Error("the earlier decision has won")
	}
	return true
}

// A failed call may leave its request behind. The next decision wins even if the follower's clock was set back.
func TestFailedDecisionStaysTheEarlierOne(t *testing.T) {
	t.Parallel()
	var wall clock
	nodes, parents := members(t, 2)
	member := nodes[0]
	pod, link, f := followThrough(t, parents[0], func(c *follower.Config) { c.Now = wall.now })
	ctx, giveUp := context.WithCancel(patient(t))
	wall.advance(10 * time.Second)
	done := f.freezeWith(t, func() {
		if _, err := decide(ctx, pod, false); !errors.Is(err, rescind.ErrUnavailable) {
			t.Errorf("got %v, want ErrUnavailable", err)
		}
	})
	giveUp()
	done()
	wall.advance(-10 * time.Second)
	redirect(link, nodes[1])
	must(pod.Suspend(patient(t), suspendU, rescind.AckAll))
	wakeAndDrain(t, f, member)
	if !isSuspended(member) {
		t.Error("the failed reinstatement has undone the suspension")
	}
}

// A logout everywhere that waits in a frozen parent and in the follower's outbox ends no later login.
func TestLateLogoutEndsNoLaterLogin(t *testing.T) {
	t.Parallel()
	member := loneMember(t, nil)
	pod, link, f := followThrough(t, open(t, asRelay, member.FollowAddr()).FollowAddr(), nil)
	earlier := tokenAt(time.Now())
	f.freezeWith(t, func() { pod.Revoke(impatient(t), rescind.Revocation{Key: suspendU.Key()}, rescind.AckLocal) })()
	login := tokenAt(time.Now().Add(-time.Millisecond))
	wakeAndDrain(t, f, member)
	redirect(link, member)
	fixtures.Eventually(t, "the outbox is empty", func() bool { return pod.Status().Pending == 0 })
	if member.Check(earlier) != rescind.Revoked || member.Check(login) != rescind.Valid {
		t.Errorf("the earlier token is %v, and the later login %v", member.Check(earlier), member.Check(login))
	}
}

// The reinstatement that would win over such a suspension may have expired.
func TestMemberRefusesAnOldDecision(t *testing.T) {
	t.Parallel()
	var wall clock
	member := loneMember(t, func(c *cluster.Config) { c.Now = wall.now })
	pod, _, f := followThrough(t, member.FollowAddr(), nil)
	done := f.freezeWith(t, func() {
		if _, err := decide(patient(t), pod, true); !errors.Is(err, rescind.ErrUnavailable) {
			t.Errorf("got %v, want ErrUnavailable", err)
		}
	})
	wall.advance(3 * time.Minute)
	fixtures.Eventually(t, "the member accepts writes", func() bool {
		_, err := member.Revoke(patient(t), revocation(fmt.Sprint(time.Now())), rescind.AckLocal)
		return err == nil
	})
	f.wake()
	done()
	if isSuspended(member) {
		t.Error("the subject is suspended")
	}
}
