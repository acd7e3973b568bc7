package replica

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/protocol/progress"
)

// beginWait calls WaitFor in the background, and returns when the call blocks or has returned.
func (n *waitingNode) beginWait(ctx context.Context, version string) <-chan error {
	done := make(chan error, 1)
	go func() { done <- n.WaitFor(ctx, version) }()
	synctest.Wait()
	return done
}

// waitWhileUpToDate returns the result of a call during which the node becomes up to date.
func (n *waitingNode) waitWhileUpToDate(ctx context.Context, version string) error {
	done := n.beginWait(ctx, version)
	n.catchUp(0)
	return <-done
}

func TestUnknownOriginWaitsUntilTheNodeIsUpToDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWaitingNode()
		done := n.beginWait(t.Context(), versionOf(1, 5, 10)+","+versionOf(2, 1, 1))
		time.Sleep(200 * time.Millisecond)

		n.catchUp(201 * time.Millisecond)
		synctest.Wait()
		if len(done) > 0 {
			t.Fatalf("a bound from before the call ends the wait with %v", <-done)
		}
		n.catchUp(200 * time.Millisecond)
		if err := <-done; err != nil || n.hurried.Load() != 1 {
			t.Errorf("WaitFor returns %v, and has hurried the node %d times", err, n.hurried.Load())
		}
	})
}

// The staleness bound does not cover every revocation of a known member, such as one that a minority has accepted.
func TestKnownOriginWaitsAlthoughTheNodeIsUpToDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWaitingNode()
		for _, version := range []string{versionOf(1, 5, 11), versionOf(2, 1, 1) + "," + versionOf(1, 5, 11)} {
			if err := n.waitWhileUpToDate(t.Context(), version); !errors.Is(err, rescind.ErrBehind) {
				t.Errorf("%s: %v", version, err)
			}
		}

		time.Sleep(time.Second)
		done := n.beginWait(t.Context(), versionOf(2, 1, 2))
		n.Publish([]progress.Stream{heldTo(1, 5, 10), heldTo(2, 1, 1)})
		n.catchUp(0)
		if err := <-done; !errors.Is(err, rescind.ErrBehind) {
			t.Errorf("an origin that became known during the wait: %v", err)
		}
	})
}

// A node that always lags by more than the longest wait answers the retry, and other callers get no such shortcut.
func TestRetryCountsFromTheFirstSighting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWaitingNode()
		ann := rescind.ForCaller(t.Context(), "ann")
		version := versionOf(2, 1, 1)
		if err := n.WaitFor(ann, version); !errors.Is(err, rescind.ErrBehind) {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		n.catchUp(2 * time.Second)

		if err := n.WaitFor(ann, version); err != nil || n.Waits.Load() != 1 {
			t.Errorf("the retry returns %v, and %d calls have waited", err, n.Waits.Load())
		}
		if err := n.WaitFor(ann, versionOf(2, 1, 2)); !errors.Is(err, rescind.ErrBehind) {
			t.Errorf("a later version: %v", err)
		}
		if err := n.WaitFor(rescind.ForCaller(t.Context(), "bob"), version); !errors.Is(err, rescind.ErrBehind) {
			t.Errorf("another caller: %v", err)
		}
	})
}

func TestFormerOriginsKeepTheirPositions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWaitingNode()
		n.keepsFormer = true
		n.Publish([]progress.Stream{heldTo(1, 5, 10), heldTo(2, 1, 7)})
		n.Publish([]progress.Stream{heldTo(1, 5, 10)})
		n.Publish([]progress.Stream{heldTo(1, 5, 11)})
		if err := n.WaitFor(t.Context(), versionOf(2, 1, 7)); err != nil || n.Waits.Load() != 0 {
			t.Errorf("a version that is held returns %v, and %d calls have waited", err, n.Waits.Load())
		}
		if err := n.waitWhileUpToDate(t.Context(), versionOf(2, 1, 8)); !errors.Is(err, rescind.ErrBehind) {
			t.Errorf("a later version: %v", err)
		}

		n.Publish([]progress.Stream{heldTo(1, 5, 11), heldTo(2, 1, 8)})
		n.Publish([]progress.Stream{heldTo(1, 5, 11)})
		if err := n.WaitFor(t.Context(), versionOf(2, 1, 8)); err != nil {
			t.Errorf("after the origin has come back and has gone again: %v", err)
		}
	})
}

func TestMemoryOfVersionsIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWaitingNode()
		n.keepsFormer = true
		n.catchUp(0)
		for i := range progress.Origin(maxFormer + 10) {
			n.Publish([]progress.Stream{heldTo(1, 5, 10), heldTo(i+2, 1, 1)})
		}
		for i := range uint64(2*maxSightings + 1) {
			if err := n.WaitFor(t.Context(), versionOf(2, 1, i)); err != nil {
				t.Fatal(err)
			}
		}
		if former := len(n.reach.Load().former); former != maxFormer || len(n.sightings.at) > maxSightings {
			t.Errorf("the node remembers %d origins and %d sightings", former, len(n.sightings.at))
		}
	})
}
