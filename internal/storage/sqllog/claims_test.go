package sqllog

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/sqldb"
	"rescind/internal/testing/storetest"
)

func TestClaimSurvivesALostAnswer(t *testing.T) {
	t.Parallel()
	inWorld(t, func(t *testing.T, w *world) {
		first := w.start()
		second := w.start()
		use := storetest.Record(1, rescind.MillisOf(time.Now().Add(time.Hour)))
		use.IssuedBefore = rescind.Use{At: rescind.MillisOf(time.Now())}.IssuedBefore()
		w.change(func() { first.lose = insertClaims })
		for i, n := range []*node{first, second, first} {
			if hasWon, winner, err := n.Claim(t.Context(), use); hasWon != (i == 0) || winner != use.IssuedBefore {
				t.Errorf("claim %d: %v, %v, %v", i, hasWon, winner, err)
			}
		}
		time.Sleep(time.Hour)
		if len(w.dump().Claims) != 1 {
			t.Error("the claim does not outlast its token")
		}
		time.Sleep(5 * time.Minute)
		if len(w.dump().Claims) != 0 {
			t.Error("the claim stays")
		}
	})
}

// useOf returns the record of a one-time token's use. The token expires after the given time.
func useOf(lifetime time.Duration) rescind.Record {
	use := storetest.Record(1, rescind.MillisOf(time.Now().Add(lifetime)))
	use.IssuedBefore = rescind.Use{At: rescind.MillisOf(time.Now())}.IssuedBefore()
	return use
}

func counterAt(value rescind.Counter) rescind.Record {
	counter := storetest.Record(2, rescind.MillisOf(time.Now().Add(time.Hour)))
	counter.Digest = recordfmt.MakeDigest(rescind.ScopeSID, 2, 0)
	counter.IssuedBefore = value.IssuedBefore()
	return counter
}

func (n *node) wins(r rescind.Record) bool {
	n.world.t.Helper()
	hasWon, _, err := n.Claim(n.world.t.Context(), r)
	if err != nil {
		n.world.t.Fatal(err)
	}
	return hasWon
}

// The database stores the claim at once, but its answer comes after the caller has given up, or never.
func TestClaimThatItsCallerGaveUpIsWithdrawn(t *testing.T) {
	for _, answerAfter := range []time.Duration{1500 * time.Millisecond, time.Hour} {
		inWorld(t, func(t *testing.T, w *world) {
			n := w.start()
			other := w.start()
			n.wins(counterAt(4))
			for _, r := range []rescind.Record{useOf(time.Hour), counterAt(5)} {
				w.change(func() { n.claimLatency = answerAfter })
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				_, _, err := n.Claim(ctx, r)
				cancel()
				if !errors.Is(err, rescind.ErrUndecided) {
					t.Fatalf("the claim ends with %v", err)
				}
				time.Sleep(2 * answerGrace)
				if other.wins(counterAt(4)) {
					t.Error("the counter's earlier value wins again")
				}
				if !other.wins(r) || n.wins(r) {
					t.Errorf("with an answer after %v, the first retry must win, and the second must lose", answerAfter)
				}
			}
		})
	}
}

// By the time a delayed claim arrives, the row of the token's first use may have expired.
func TestClaimFailsOnceItsTokenHasExpired(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		use := useOf(time.Second)
		if !n.wins(use) {
			t.Fatal("the first use loses")
		}
		time.Sleep(5 * time.Minute)
		if hasWon, _, err := n.Claim(t.Context(), use); hasWon || !errors.Is(err, rescind.ErrUndecided) {
			t.Errorf("the second use: %v, %v", hasWon, err)
		}
	})
}

func TestClaimOfACallerThatHasGoneBlamesNoDatabase(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		w.change(func() { n.claimLatency = time.Hour })
		for range 2 { // The second claim waits behind the first.
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			_, _, err := n.Claim(ctx, useOf(time.Hour))
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, sqldb.ErrNoAnswer) {
				t.Errorf("the claim ends with %v", err)
			}
		}
	})
}

// numbered returns r with the digest of another token or session.
func numbered(r rescind.Record, number int) rescind.Record {
	r.Digest = recordfmt.MakeDigest(r.Digest.Scope(), uint64(number), 0)
	return r
}

// Each of 1,000 links and refreshes arrives three times at once, at two replicas.
func TestSimultaneousClaimsShareTheirStatements(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		replicas := []*node{w.start(), w.start()}
		var statements int
		for _, n := range replicas {
			w.change(func() {
				n.latency = 10 * time.Millisecond
				n.after = func(ran statement) {
					if insertClaims <= ran && ran <= lowerClaims {
						statements++
					}
				}
			})
		}

		kinds := []rescind.Record{useOf(time.Hour), counterAt(4)}
		winners := make([]atomic.Int32, 1000)
		var callers sync.WaitGroup
		for i := range 3 * len(winners) {
			callers.Go(func() {
				number := i / 3
				hasWon, _, err := replicas[i%2].Claim(t.Context(), numbered(kinds[number%2], number))
				if err != nil {
					t.Errorf("claim %d fails: %v", i, err)
				}
				if hasWon {
					winners[number].Add(1)
				}
			})
		}
		callers.Wait()

		for number := range winners {
			if count := winners[number].Load(); count != 1 {
				t.Errorf("token %d has %d winners, want one", number, count)
			}
		}
		w.change(func() {
			if statements > 300 {
				t.Errorf("3,000 claims take %d statements, want at most 300", statements)
			}
		})
	})
}

func TestFloodOfOneTokenTakesFewStatements(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		w.change(func() { n.latency = 10 * time.Millisecond }) // A statement for each claim would take 20 s.
		use := useOf(time.Hour)
		var winners atomic.Int32
		var callers sync.WaitGroup
		for range 2000 {
			callers.Go(func() {
				hasWon, winner, err := n.Claim(t.Context(), use)
				if err != nil || winner != use.IssuedBefore {
					t.Errorf("a claim ends with the winner %v and the error %v", winner, err)
				}
				if hasWon {
					winners.Add(1)
				}
			})
		}
		callers.Wait()
		if count := winners.Load(); count != 1 {
			t.Errorf("%d claims win, want one", count)
		}
	})
}

// The first caller of a batch gives up while the answer is under way.
func TestCallerThatGivesUpHarmsNoOtherOfItsBatch(t *testing.T) {
	for name, newRecord := range map[string]func() rescind.Record{
		"uses":     func() rescind.Record { return useOf(time.Hour) },
		"counters": func() rescind.Record { return counterAt(5) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				n := w.start()
				r := newRecord()
				var callers sync.WaitGroup
				send := func(number int, patience time.Duration, wantWin bool) {
					callers.Go(func() {
						ctx, cancel := context.WithTimeout(t.Context(), patience)
						defer cancel()
						if hasWon, _, err := n.Claim(ctx, numbered(r, number)); hasWon != wantWin {
							t.Errorf("a claim of token %d ends with %v, %v; want %v", number, hasWon, err, wantWin)
						}
					})
					synctest.Wait()
				}

				w.change(func() { n.claimLatency = 100 * time.Millisecond })
				send(1, time.Minute, true) // The following claims wait behind this one.
				time.Sleep(50 * time.Millisecond)
				w.change(func() { n.claimLatency = 2 * time.Second })
				send(2, 500*time.Millisecond, false)
				send(3, time.Minute, true)
				send(3, time.Minute, false)
				send(2, time.Minute, true)
				callers.Wait()

				if n.wins(numbered(r, 2)) || n.wins(numbered(r, 3)) {
					t.Error("a token wins twice")
				}
			})
		})
	}
}
