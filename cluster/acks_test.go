package cluster

import (
	"testing"
	"time"

	"rescind/gossip"
	"rescind/internal/base/telemetry"
)

func TestWindowsAreForgottenAndBounded(t *testing.T) {
	t.Parallel()
	var tracker ackTracker
	all := telemetry.NewHistogram(ackWindowBounds)
	tracker.Meet(membersFrom(0, maxAckWindows+10))
	tracker.Enter(&ackWaiter{start: time.Now(), isMeasured: true}, 1)
	for o := range gossip.Origin(maxAckWindows + 10) {
		tracker.Acked(gossip.PeerAck{Origin: o + 1, Seq: 1}, all)
	}
	if got := len(tracker.WindowsOf()); got != maxAckWindows {
		t.Errorf("%d windows", got)
	}
	if got := all.Snapshot().Count(); got != maxAckWindows+10 {
		t.Errorf("%d samples in all", got)
	}
	tracker.Meet([]gossip.Member{{Origin: 3}})
	if w := tracker.WindowsOf(); len(w) != 1 || w[3].Count() != 1 {
		t.Errorf("windows %v", w)
	}
}

// The measurements of a member are dropped after the member has gone.
func TestMeasuredIsPruned(t *testing.T) {
	t.Parallel()
	var acks ackTracker
	w := telemetry.NewHistogram(ackWindowBounds)
	for i := range 5000 {
		now := membersFrom(i, 3)
		acks.Meet(now)
		acks.Acked(ackOf(now[0].Origin), w)
		acks.Acked(ackOf(1<<40), w) // somebody who is not listed
		if len(acks.measured) > 3 || len(acks.windows) > 3 {
			t.Fatalf("after %d: %d and %d are kept", i, len(acks.measured), len(acks.windows))
		}
	}
}

// A peer that was not asked acknowledges whenever it next reads the log, which says nothing about the propagation.
func TestAnUnaskedAcknowledgementIsNotMeasured(t *testing.T) {
	t.Parallel()
	var acks ackTracker
	delays := telemetry.NewHistogram(ackWindowBounds)
	acks.Meet(membersFrom(0, 1))
	acks.Enter(&ackWaiter{start: time.Now(), isMeasured: true}, 1)
	acks.Enter(&ackWaiter{start: time.Now(), isMeasured: true}, 2)

	acks.Acked(gossip.PeerAck{Origin: 1, Seq: 1, Unasked: true}, delays)
	if got := delays.Snapshot().Count(); got != 0 {
		t.Errorf("an unasked acknowledgement gave %d samples, want none", got)
	}

	acks.Acked(gossip.PeerAck{Origin: 1, Seq: 2}, delays)
	if got := delays.Snapshot().Count(); got != 1 {
		t.Errorf("the next acknowledgement gave %d samples, want only that of its own record", got)
	}
}

// membersFrom returns n members with consecutive origins.
func membersFrom(first, n int) (members []gossip.Member) {
	for i := range n {
		members = append(members, gossip.Member{Origin: gossip.Origin(first + i + 1)})
	}
	return members
}

func ackOf(o gossip.Origin) gossip.PeerAck { return gossip.PeerAck{Origin: o, Seq: 1} }
