package seal

import (
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

// A Guard admits each message once. It reports a copy from the other transport as a duplicate, and rejects messages
// below the window.
func TestGuard(t *testing.T) {
	var g Guard
	s := newSealer(t, 1, "prod")
	var all [][]byte
	for range guardWindow + 100 {
		all = append(all, s.Seal([]byte("x")))
	}
	for i, c := range []struct {
		n, path int
		want    error
	}{
		{10, 0, nil}, {10, 0, ErrReplayed}, {10, 1, ErrDuplicate}, {10, 1, ErrReplayed},
		{12, 1, nil}, {11, 0, nil}, {12, 0, ErrDuplicate}, {11, 0, ErrReplayed},
		{5, 0, nil}, {5, 0, ErrReplayed}, // The timestamp is current.
		{guardWindow + 50, 0, nil}, {49, 0, ErrReplayed}, {60, 0, nil}, {60, 1, ErrDuplicate}, {12, 0, ErrReplayed},
	} {
		if seen := g.Seen(c.path, all[c.n]); seen != nil && !errors.Is(seen, c.want) {
			t.Errorf("%d: message %d by %d has been seen: %v, want %v", i, c.n, c.path, seen, c.want)
		}
		if err := g.Admit(c.path, all[c.n], true); !errors.Is(err, c.want) {
			t.Errorf("%d: message %d by %d: %v, want %v", i, c.n, c.path, err, c.want)
		}
	}
}

// For any order of arrival, a Guard agrees with a set that remembers every message.
func TestGuardAgainstAModel(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	p := &process{seen: new(bitmaps)}
	seen := map[[2]uint64]bool{}
	for range 200_000 {
		top := p.top
		counter := top + rng.Uint64N(200) - min(top, 150)
		if rng.IntN(1000) == 0 {
			counter = top + rng.Uint64N(2*guardWindow)
		}
		path := rng.IntN(2)
		err := p.check(path, counter)
		late := counter <= top && top-counter >= guardWindow
		switch {
		case late || seen[[2]uint64{uint64(path), counter}]:
			if !errors.Is(err, ErrReplayed) {
				t.Fatalf("%d by %d again: %v", counter, path, err)
			}
			continue
		case seen[[2]uint64{uint64(1 - path), counter}]:
			if !errors.Is(err, ErrDuplicate) {
				t.Fatalf("%d by %d after the other: %v", counter, path, err)
			}
		case err != nil:
			t.Fatalf("%d by %d for the first time: %v", counter, path, err)
		}
		p.mark(path, counter)
		seen[[2]uint64{uint64(path), counter}] = true
	}
}

// A node that outlives many others keeps bitmaps only for the latest, and still rejects the replays of all.
func TestGuardFreesTheWindowsOfEndedProcesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Guard
		admit := func(sealed []byte, want error) {
			t.Helper()
			if err := g.Admit(0, sealed, true); !errors.Is(err, want) {
				t.Fatalf("got %v, want %v", err, want)
			}
		}
		live, paused := newSealer(t, 1, "prod"), newSealer(t, 1, "prod")
		delayed, recorded := live.Seal(nil), paused.Seal(nil)
		admit(recorded, nil)
		for _, s := range manySealers(t, 700) {
			admit(live.Seal(nil), nil)
			admit(s.Seal(nil), nil)
			time.Sleep(time.Second)
		}
		kept := 0
		for _, p := range g.trusted {
			if p.seen != nil {
				kept++
			}
		}
		if kept > 25 {
			t.Errorf("%d processes have bitmaps", kept)
		}
		admit(delayed, nil)
		admit(recorded, ErrReplayed)
		first, second := paused.Seal(nil), paused.Seal(nil)
		admit(second, nil)
		admit(first, nil)
		admit(recorded, ErrReplayed)
	})
}

// Recordings of many processes cannot evict the window of a current sender, and a recording from before a process
// was first seen is rejected.
func TestGuardIsBounded(t *testing.T) {
	var g Guard
	live := newSealer(t, 1, "prod")
	before := live.Seal([]byte("x"))
	now := live.Seal([]byte("x"))
	if err := g.Admit(0, now, true); err != nil {
		t.Fatal(err)
	}
	if err := g.Admit(0, before, false); !errors.Is(err, ErrReplayed) {
		t.Errorf("recorded before the process was first seen: %v", err)
	}
	for _, old := range manySealers(t, 3*maxDoubtful) {
		if err := g.Admit(0, old.Seal([]byte("x")), false); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(g.doubtful); n != maxDoubtful {
		t.Errorf("%d doubtful processes are remembered, want %d", n, maxDoubtful)
	}
	if err := g.Seen(0, now); !errors.Is(err, ErrReplayed) {
		t.Errorf("a flood of recorded messages has displaced a process that is sending: %v", err)
	}
	for _, other := range manySealers(t, maxGuarded+10) {
		if err := g.Admit(0, other.Seal([]byte("x")), true); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(g.trusted); n != maxGuarded {
		t.Errorf("%d processes are remembered, want %d", n, maxGuarded)
	}
}

// BenchmarkGuard decrypts and admits each message. A second copy is rejected without decryption.
func BenchmarkGuard(b *testing.B) {
	s, msg := newSealer(b, 1, "prod"), big(100)
	b.Run("new", func(b *testing.B) {
		var g Guard
		sealed := s.Seal(msg)
		b.ReportAllocs()
		for i := uint64(1); b.Loop(); i++ {
			sealed[counterAt+7] = byte(i)
			sealed[counterAt+6] = byte(i >> 8)
			sealed[counterAt+5] = byte(i >> 16)
			sealed[counterAt+4] = byte(i >> 24)
			if g.Seen(0, sealed) != nil || g.Admit(0, sealed, true) != nil {
				b.Fatal("seen")
			}
		}
	})
	b.Run("again", func(b *testing.B) {
		var g Guard
		sealed := s.Seal(msg)
		if err := g.Admit(0, sealed, true); err != nil {
			b.Fatal(err)
		}
		for b.Loop() {
			if g.Seen(1, sealed) == nil {
				b.Fatal("new")
			}
		}
	})
}
