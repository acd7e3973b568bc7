package follower

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow"
)

// due returns the one write that is to be sent at some second, or nil.
func due(t *testing.T, w *writes, second time.Duration) *follow.Write {
	t.Helper()
	frames := w.due(follow.Now{Steady: second * time.Second})
	if len(frames) == 0 {
		return nil
	}
	sent, ok := frames[0].(*follow.Write)
	if len(frames) > 1 || !ok {
		t.Fatalf("%d frames, the first %T", len(frames), frames[0])
	}
	return sent
}

// A revocation is asked for until a member says that it has it. One whose disk was too
// slow for the caller's deadline does not say so; once the caller is gone it has time.
func TestWriteIsKeptUntilItsFateIsKnown(t *testing.T) {
	var w writes
	q := &question{
		write:  &follow.Write{Record: rescind.Record{ExpiresAt: 1 << 40}, Ack: rescind.AckAll, Wait: time.Millisecond},
		answer: make(chan *follow.Receipt, 1),
	}
	w.add(q)
	first := due(t, &w, 1)
	if first == nil || first.Ack != rescind.AckAll || first.Wait != time.Millisecond {
		t.Fatalf("sent %+v", first)
	}
	code, problem := follow.CodeOf(context.DeadlineExceeded)
	w.answered(&follow.Receipt{ID: first.ID, Code: code, Problem: problem}, time.Second)
	q.gone.Store(true)
	again := due(t, &w, 10)
	if again == nil || again.Ack != rescind.AckLocal || again.Wait != memberWait {
		t.Fatalf("sent %+v after a member's disk was too slow", again)
	}
	w.answered(&follow.Receipt{ID: again.ID}, 10*time.Second)
	if more := due(t, &w, 1000); more != nil {
		t.Errorf("a member has it, and it is sent again: %+v", more)
	}
}

// A relay keeps nothing of its followers: they ask again, and each time it would have one more.
func TestRelayKeepsNoWritesOfOthers(t *testing.T) {
	var w writes
	for range 3 {
		q := &question{
			write:  &follow.Write{Record: rescind.Record{ExpiresAt: 1 << 40}},
			passed: true,
			answer: make(chan *follow.Receipt, 1),
		}
		w.add(q)
		q.gone.Store(true)
	}
	if sent := w.due(follow.Now{}); len(sent) != 0 || len(w.waiting) != 0 {
		t.Errorf("%d sent, and %d kept, for which nobody waits", len(sent), len(w.waiting))
	}
}

// Who follows a relay compares clocks with it. One that knows that its own is off must not
// be taken for right: on the same machine both would agree.
func TestRelayWithWrongClockKnowsNothing(t *testing.T) {
	n := &Node{}
	child := follow.NewChild(follow.ChildConfig{Name: "relay", Instance: 1})
	child.Connected(now())
	for _, f := range []follow.Frame{
		&follow.Welcome{Version: follow.Version}, &follow.Mark{Loaded: true},
		&follow.Echo{N: 1, Told: follow.Told{Known: true}},
	} {
		if err := child.Step(now(), f); err != nil {
			t.Fatal(err)
		}
	}
	for off, want := range map[time.Duration]bool{0: true, time.Hour: false} {
		n.standing.Store(&standing{proof: child.Proof(), clockOff: off})
		if told := n.tell(); told.Known != want {
			t.Errorf("with a clock that is %v off it says that it knows: %v", off, told.Known)
		}
	}
}

// Nobody could tell a use that is sent again from a theft.
func TestAUseIsAskedOnce(t *testing.T) {
	var w writes
	q := &question{use: new(follow.Use), answer: make(chan *follow.Receipt, 1)}
	w.add(q)
	w.due(follow.Now{})
	if w.lost(); len(w.due(follow.Now{})) > 0 || !errors.Is((<-q.answer).Err(), rescind.ErrUndecided) {
		t.Error("a use whose answer was lost is not left undecided")
	}
}

// A follower's own clock decides nothing: it forgets only up to the time that its parent states.
func TestForgetsByTheParentsClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Node{set: filter.New(filter.Options{})}
		n.set.Merge(rescind.Record{Digest: rescind.Digest{Hi: 1, Lo: 1}, ExpiresAt: now().Wall})
		n.standing.Store(&standing{})
		go n.sweep(t.Context())
		if <-time.After(10 * time.Minute); n.set.Len() != 1 {
			t.Error("it has forgotten by its own clock")
		}
		n.standing.Store(&standing{told: follow.Told{Lapsing: now().Wall}})
		if <-time.After(time.Minute); n.set.Len() != 0 {
			t.Error("it does not forget")
		}
	})
}
