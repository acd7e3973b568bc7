package replica

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/protocol/progress"
)

func TestVersionsHaveOneForm(t *testing.T) {
	t.Parallel()
	v := Version{0xab, progress.Position{Epoch: 12, Seq: 1<<64 - 1}}
	if got, ok := parseVersion(v.String()); !ok || got != v {
		t.Errorf("%s is read as %v, %v", v, got, ok)
	}
	good := "00000000000000ab.12.3"
	for _, list := range []string{
		good, good + "," + good, " " + good + "\t, " + good, strings.Repeat(good+",", 7) + good,
	} {
		if _, err := parseVersions(list); err != nil {
			t.Errorf("%q: %v", list, err)
		}
	}
	for _, list := range []string{
		"", ",", good + ",", "," + good, strings.Repeat(good+",", 8) + good, strings.Repeat(",", 1<<20),
		strings.Repeat("9", 1<<20),
		"x", "ab.12.3", "00000000000000AB.12.3", "00000000000000ab.12", "00000000000000ab.12.", "00000000000000ab..3",
		"00000000000000ab.12.3.4",
		"00000000000000ab.012.3", "00000000000000ab.+12.3", "00000000000000ab.12.-3", "00000000000000ab.1_2.3",
		"0x000000000000ab.12.3",
		"00000000000000ab.12.18446744073709551616", "10000000000000000ab.12.3", good + " " + good, good + "\n",
		good + "\x00", "００000000000000ab.12.3",
	} {
		_, err := parseVersions(list)
		if invalid, ok := errors.AsType[*rescind.InvalidError](err); !ok || invalid.Field != "version" ||
			len(err.Error()) > 200 {
			t.Errorf("%.40q: %v", list, err)
		}
	}
}

// waitingNode is a node without a loop, which the test plays. Its staleness is unknown until the first catchUp.
type waitingNode struct {
	Versions
	asOf    atomic.Int64
	hurried atomic.Int64
}

func newWaitingNode() *waitingNode {
	n := new(waitingNode)
	n.alive = context.Background()
	n.hurry = func() { n.hurried.Add(1) }
	n.staleness = func() (time.Duration, bool) {
		asOf := time.Duration(n.asOf.Load())
		return SteadyClock() - asOf, asOf != 0
	}
	n.Publish([]progress.Stream{heldTo(1, 5, 10)})
	return n
}

// catchUp makes the node up to date as of the given time ago.
func (n *waitingNode) catchUp(ago time.Duration) {
	n.asOf.Store(int64(SteadyClock() - ago))
	n.BoundMoved()
}

func (n *waitingNode) WaitFor(ctx context.Context, version string) error {
	return n.Versions.WaitFor(ctx, version, time.Second)
}

func heldTo(o progress.Origin, epoch, seq uint64) progress.Stream {
	return progress.Stream{Origin: o, At: progress.Position{Epoch: epoch, Seq: seq}, Based: true}
}

func versionOf(o progress.Origin, epoch, seq uint64) string {
	return Version{o, progress.Position{Epoch: epoch, Seq: seq}}.String()
}

// TestInventedVersionsCostTheBoundedWait: on a fake clock, to the nanosecond.
func TestInventedVersionsCostTheBoundedWait(t *testing.T) {
	const most = 1<<64 - 1
	for name, v := range map[string]string{
		"number of the future": versionOf(1, 5, 11), "last number": versionOf(1, 5, most),
		"epoch of the future": versionOf(1, 6, 0), "last epoch": versionOf(1, most, most),
		"unknown origin": versionOf(2, 1, 1), "origin 0": versionOf(0, 0, 0),
		"one of two": versionOf(1, 5, 10) + "," + versionOf(2, 5, 1),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, start := newWaitingNode(), time.Now()
				if err := n.WaitFor(t.Context(), v); !errors.Is(err, rescind.ErrBehind) || time.Since(start) != time.Second {
					t.Errorf("%v after %v", err, time.Since(start))
				}
				ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
				defer cancel()
				start = time.Now()
				if err := n.WaitFor(ctx, v); !errors.Is(err, rescind.ErrBehind) || time.Since(start) != 100*time.Millisecond {
					t.Errorf("with a deadline of the caller's: %v after %v", err, time.Since(start))
				}
				if n.Waits.Load() != 2 || n.Timeouts.Load() != 2 || n.waiting.len() != 0 {
					t.Errorf("%d waits, %d time-outs, %d waiting", n.Waits.Load(), n.Timeouts.Load(), n.waiting.len())
				}
			})
		})
	}
}

func TestWaitEndsWhenTheVersionIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWaitingNode()
		if err := n.WaitFor(t.Context(), versionOf(1, 5, 10)+","+versionOf(1, 4, 99)); err != nil || n.Waits.Load() != 0 {
			t.Errorf("held already: %v, %d waits", err, n.Waits.Load())
		}
		done := make(chan error, 1)
		go func() { done <- n.WaitFor(t.Context(), versionOf(1, 5, 12)+","+versionOf(2, 1, 1)) }()
		for _, held := range [][]progress.Stream{
			{heldTo(1, 5, 10)}, {heldTo(1, 5, 12)}, {heldTo(1, 5, 11), heldTo(2, 1, 1)},
			{heldTo(1, 5, 12), {Origin: 2, At: progress.Position{Epoch: 1, Seq: 1}}},
		} {
			n.Publish(held)
			synctest.Wait()
			select {
			case err := <-done:
				t.Fatalf("with %+v: %v", held, err)
			default:
			}
		}
		n.Publish([]progress.Stream{heldTo(1, 6, 0), heldTo(2, 1, 3)})
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// hookedContext calls hook when a value is looked up.
type hookedContext struct {
	context.Context
	hook func()
}

func (c hookedContext) Value(key any) any {
	c.hook()
	return c.Context.Value(key)
}

// WaitFor calls ctx.Value after it finds the version missing and before it registers as a waiter. The hook publishes
// the version in that gap. Publish then sees no waiter and closes no channel, so WaitFor must check again.
func TestWaitSeesAVersionThatArrivesBeforeItRegisters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWaitingNode()
		ctx := hookedContext{t.Context(), sync.OnceFunc(func() { n.Publish([]progress.Stream{heldTo(1, 5, 11)}) })}
		if err := n.WaitFor(ctx, versionOf(1, 5, 11)); err != nil || n.Waits.Load() != 1 {
			t.Errorf("WaitFor returned %v after %d waits, want nil after 1", err, n.Waits.Load())
		}
	})
}

func TestWaitingCallersAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, start := newWaitingNode(), time.Now()
		var wg sync.WaitGroup
		for range MaxWaiting {
			wg.Go(func() {
				if err := n.WaitFor(t.Context(), versionOf(2, 1, 1)); !errors.Is(err, rescind.ErrBehind) {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if err := n.WaitFor(t.Context(), versionOf(2, 1, 1)); !errors.Is(err, rescind.ErrBusy) || time.Since(start) != 0 {
			t.Errorf("one too many: %v after %v", err, time.Since(start))
		}
		if err := n.WaitFor(t.Context(), versionOf(1, 5, 1)); err != nil {
			t.Errorf("a version that is held: %v", err)
		}
		wg.Wait()
		if n.waiting.len() != 0 || n.Refused.Load() != 1 {
			t.Errorf("%d waiting, %d refused", n.waiting.len(), n.Refused.Load())
		}
	})
}

// A caller that holds a thousand calls with invented versions does not keep other callers from reading their own
// writes.
func TestOneCallerWaitsWithinItsPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWaitingNode()
		mallory := rescind.ForCaller(t.Context(), "mallory")
		var wg sync.WaitGroup
		var busy atomic.Int64
		for range MaxWaiting {
			wg.Go(func() {
				if errors.Is(n.WaitFor(mallory, versionOf(2, 1, 1)), rescind.ErrBusy) {
					busy.Add(1)
				}
			})
		}
		synctest.Wait()
		if got := busy.Load(); got != MaxWaiting-maxWaitingEach {
			t.Errorf("%d of one caller's %d calls are refused", got, MaxWaiting)
		}
		if err := n.WaitFor(mallory, versionOf(1, 5, 1)); err != nil {
			t.Errorf("a version that is held: %v", err)
		}
		for i := range 60 {
			wg.Go(func() {
				if err := n.WaitFor(rescind.ForCaller(t.Context(), fmt.Sprint(i)), versionOf(1, 5, 11)); err != nil {
					t.Errorf("an honest caller: %v", err)
				}
			})
		}
		synctest.Wait()
		n.Publish([]progress.Stream{heldTo(1, 5, 11)})
		wg.Wait()
		if n.waiting.len() != 0 || len(n.waiting.by) != 0 {
			t.Errorf("%d wait, of %d callers", n.waiting.len(), len(n.waiting.by))
		}
	})
}

func TestWaitBeforeTheDiskIsLoaded(t *testing.T) {
	t.Parallel()
	n := new(waitingNode)
	if err := n.WaitFor(t.Context(), versionOf(1, 5, 10)); !errors.Is(err, rescind.ErrNotReady) {
		t.Error(err)
	}
}
