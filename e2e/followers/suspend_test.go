package followers_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/follow/follower"
	"rescind/internal/testing/fixtures"
)

var (
	suspendU   = rescind.Suspension{Issuer: "iss", Subject: "u"}
	reinstateU = rescind.Reinstatement{Issuer: "iss", Subject: "u"}
)

// tokenAt returns a token of the subject u that was issued at issuedAt.
func tokenAt(issuedAt time.Time) rescind.Token {
	t := tokenOf("t")
	t.IssuedAt = rescind.MillisOf(issuedAt)
	return t
}

func TestSuspendThroughARelay(t *testing.T) {
	t.Parallel()
	nodes, parents := members(t, 2)
	relay := open(t, asRelay, parents[0])
	pod := open(t, nil, relay.FollowAddr())
	all, later := []checker{nodes[0], nodes[1], relay, pod}, tokenAt(time.Now().Add(time.Minute))
	closed := make(chan struct{})
	defer pod.WatchToken(later, func() { close(closed) })()

	// Each node reports only its own feed readers.
	relayFeed, _ := relay.Feed()
	relayFeed.NoteOutdated("the relay's reader", time.Now().Add(time.Hour))
	memberFeed, _ := nodes[0].Feed()
	memberFeed.NoteOutdated("the member's reader", time.Now().Add(time.Hour))
	timed := suspendU
	timed.Until = time.Now().Add(time.Hour).Truncate(time.Second)
	receipt, err := pod.Suspend(patient(t), timed, rescind.AckAll)
	if err != nil || !receipt.IssuedBefore.Equal(timed.Until) || receipt.Digest != pod.Digest(timed.Key()) {
		t.Fatalf("%+v, %v", receipt, err)
	}
	<-closed
	for i, n := range all {
		if v := n.Check(later); v != rescind.Revoked {
			t.Errorf("node %d: a token that is issued during the suspension is %v", i, v)
		}
	}
	if err := nodes[0].Consume(patient(t), later, rescind.Available); !errors.Is(err, rescind.ErrRevoked) {
		t.Errorf("a one-time token of the suspended subject: %v", err)
	}
	if found := relay.Status().NotEnforcing; !slices.Equal(found, []string{"the relay's reader"}) {
		t.Errorf("the relay reports %q, want its own reader", found)
	}
	found := nodes[0].Status().NotEnforcing
	if found == nil || !slices.Equal(found.Followers, []string{"the member's reader"}) {
		t.Errorf("the relay's parent reports %+v, want its own reader", found)
	}
	if found := nodes[1].Status().NotEnforcing; found != nil {
		t.Errorf("a member without feed readers reports %+v", found)
	}
	receipt, err = pod.Suspend(patient(t), suspendU, rescind.AckAll)
	if err != nil || !strings.Contains(strings.Join(receipt.Warnings, " "), "Upgrade the member's reader.") {
		t.Errorf("warnings %q, %v", receipt.Warnings, err)
	}

	receipt, err = pod.Reinstate(patient(t), reinstateU, rescind.AckAll)
	if err != nil {
		t.Fatal(err)
	}
	for i, n := range all {
		fixtures.Eventually(t, "the reinstatement has arrived", func() bool { return n.Check(later) == rescind.Valid })
		if v := n.Check(tokenAt(receipt.IssuedBefore)); v != rescind.Revoked {
			t.Errorf("node %d: the last token of the suspension is %v", i, v)
		}
	}
	if found := nodes[0].Status().NotEnforcing; found != nil {
		t.Errorf("nobody is suspended, and the member reports %+v", found)
	}
}

func TestSuspendNeedsAMember(t *testing.T) {
	t.Parallel()
	nodes, parents := members(t, 1)
	pod := open(t, nil, parents...)
	nodes[0].Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := pod.Suspend(ctx, suspendU, rescind.AckLocal)
	if !errors.Is(err, rescind.ErrUnavailable) || errors.Is(err, rescind.ErrPending) {
		t.Errorf("got %v, want ErrUnavailable without a promise to retry", err)
	}
	if _, suspended := pod.SuspendedUntil("iss", "u"); suspended || pod.Status().Pending != 0 {
		t.Error("the failed suspension has had an effect")
	}
}

// Backups are merged in any order, and the data directory keeps the result.
func TestDecisionsSurviveBackupsAndRestarts(t *testing.T) {
	t.Parallel()
	member := func(dir string) *cluster.Node {
		n := must(cluster.Open(t.Context(), cluster.Config{
			Drivers: drivers.All,
			Name:    "m", Key: secret, DataDir: dir, Logger: quiet,
			EmptyUntil: fixtures.EmptyUntil(),
		}))
		t.Cleanup(func() { n.Close() })
		return n
	}
	var suspended, reinstated bytes.Buffer
	source, dir, later := member(t.TempDir()), t.TempDir(), tokenAt(time.Now().Add(time.Minute))
	must(source.Suspend(patient(t), suspendU, rescind.AckLocal))
	must(source.Backup(t.Context(), &suspended))
	last := tokenAt(must(source.Reinstate(patient(t), reinstateU, rescind.AckLocal)).IssuedBefore)
	must(source.Backup(t.Context(), &reinstated))

	for i, step := range []struct {
		backup []byte
		want   rescind.Verdict
	}{{suspended.Bytes(), rescind.Revoked}, {reinstated.Bytes(), rescind.Valid}, {suspended.Bytes(), rescind.Valid}} {
		n := member(dir)
		must(n.Restore(patient(t), bytes.NewReader(step.backup)))
		n.Close()
		n = member(dir)
		if n.Check(later) != step.want || n.Check(last) != rescind.Revoked {
			t.Errorf("after restore %d, a new token is %v and an old one %v", i+1, n.Check(later), n.Check(last))
		}
		n.Close()
	}
}

// confirmed repeats a write to a shared log, which reports an outage when a busy machine holds the server up.
func confirmed(write func() (rescind.Receipt, error)) (receipt rescind.Receipt) {
	must(0, fixtures.UntilConfirmed(func() (err error) {
		receipt, err = write()
		return err
	}))
	return receipt
}

// A decision is kept in a shared log that an earlier release has created, beyond the restart of its only member.
func TestSuspensionInASharedLog(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *recording) {
		cfg := r.sharedLog("shared-log")
		member, later := r.member(cfg), tokenAt(r.Now().Add(time.Hour))
		pod := r.withFollower(member)["follower"].(*follower.Node)
		receipt := confirmed(func() (rescind.Receipt, error) { return pod.Suspend(patient(t), suspendU, rescind.AckDefault) })
		if len(receipt.Warnings) > 0 {
			t.Errorf("warnings: %q", receipt.Warnings)
		}
		member.Close()
		member = r.member(cfg)
		if v := member.Check(later); v != rescind.Revoked {
			t.Errorf("after a restart, a token of the suspended subject is %v", v)
		}
		confirmed(func() (rescind.Receipt, error) { return member.Reinstate(patient(t), reinstateU, rescind.AckDefault) })
		member.Close()
		if v := r.member(cfg).Check(later); v != rescind.Valid {
			t.Errorf("after a restart, a token of the reinstated subject is %v", v)
		}
	})
}

// A caller repeats a reinstatement that is unconfirmed, and a follower repeats one whose connection has ended.
func TestReinstatementCanBeRepeatedWhenTheListIsFull(t *testing.T) {
	t.Parallel()
	member := loneMember(t, func(c *cluster.Config) { c.MaxRevocations = 2 })
	pod := open(t, nil, member.FollowAddr())
	must(member.Suspend(patient(t), suspendU, rescind.AckLocal)) // It stores a decision and a logout.
	for attempt := range 3 {
		if _, err := pod.Reinstate(patient(t), reinstateU, rescind.AckDefault); err != nil {
			t.Fatalf("attempt %d: %v", attempt, err)
		}
	}
	if until, suspended := pod.SuspendedUntil("iss", "u"); suspended {
		t.Errorf("the subject is suspended until %v", until)
	}
	neverSuspended := rescind.Reinstatement{Issuer: "iss", Subject: "other"}
	if _, err := pod.Reinstate(patient(t), neverSuspended, rescind.AckDefault); !errors.Is(err, rescind.ErrFull) {
		t.Errorf("the reinstatement of a subject that was never suspended returns %v, want ErrFull", err)
	}
}
