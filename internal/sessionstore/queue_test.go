package sessionstore

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func queueOfPool(size int) *queue {
	return &queue{stats: func() sql.DBStats { return sql.DBStats{MaxOpenConnections: size} }}
}

// occupiedQueue returns a queue whose only turn is taken.
func occupiedQueue(t *testing.T) *queue {
	q := queueOfPool(3)
	if err := q.enter(t.Context()); err != nil {
		t.Fatal(err)
	}
	return q
}

func TestSessionsLeaveTheListItsConnections(t *testing.T) {
	for size, want := range map[int]int{0: 8, 1: 1, 2: 1, 3: 1, 4: 2, 10: 8, 100: 8} {
		synctest.Test(t, func(t *testing.T) {
			q := queueOfPool(size)
			began := time.Now()
			turns := 0
			for turns <= want && q.enter(t.Context()) == nil {
				turns++
			}
			if turns != want || time.Since(began) != maxWait {
				t.Errorf("a pool of %d gives %d turns, and refuses the next after %v", size, turns, time.Since(began))
			}
		})
	}
}

func TestOrderOfTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := occupiedQueue(t)
		var served []string
		wait := func(ctx context.Context, name string) {
			go func() {
				if q.enter(ctx) == nil {
					served = append(served, name)
					q.leave()
				}
			}()
			synctest.Wait()
		}

		gone, cancel := context.WithCancel(t.Context())
		wait(gone, "gone")
		wait(AsCall(t.Context()), "first")
		wait(AsCall(t.Context()), "second")
		begun := AsCall(t.Context())
		callOf(begun).nextLine()
		wait(begun, "begun")
		for i := range 5 {
			wait(AsLogout(gone), fmt.Sprint(i))
		}
		cancel()
		synctest.Wait()

		q.leave()
		synctest.Wait()
		if got := strings.Join(served, " "); got != "0 1 2 3 begun 4 first second" {
			t.Errorf("the order is %s", got)
		}
	})
}

func TestWaitingCallsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := occupiedQueue(t)
		for range maxWaiting {
			q.lines[newCalls].PushBack(make(chan struct{}))
		}
		began := time.Now()
		if err := q.enter(t.Context()); err != ErrBusy || time.Since(began) > 0 {
			t.Errorf("a further call gets %v after %v", err, time.Since(began))
		}

		time.AfterFunc(time.Second, q.leave)
		if err := q.enter(AsLogout(t.Context())); err != nil {
			t.Errorf("a logout gets %v", err)
		}
	})
}

func TestCallbackCountsWhileItHasAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var inUse atomic.Int32
		q := &queue{stats: func() sql.DBStats { return sql.DBStats{MaxOpenConnections: 3, InUse: int(inUse.Load())} }}
		err := q.runCallback(t.Context(), func() {
			inUse.Store(1)
			time.AfterFunc(time.Second, func() { inUse.Store(0) })

			began := time.Now()
			if err := q.enter(AsLogout(t.Context())); err != nil || time.Since(began) > 0 {
				t.Fatalf("a logout has waited for %v, and has got %v", time.Since(began), err)
			}
			q.leave()

			err := q.runCallback(t.Context(), func() {})
			if err != nil || time.Since(began).Truncate(time.Second) != time.Second {
				t.Errorf("the turn has come after %v, with the error %v", time.Since(began), err)
			}
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestWaitingLogoutsShareAQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queries := 0
		l := &lookup{queue: occupiedQueue(t), keyOf: func(row Row) string { return row.ID }}
		l.query = func(_ context.Context, keys []string) (rows []Row, _ error) {
			queries++
			for _, key := range keys {
				rows = append(rows, Row{ID: key})
			}
			return rows, nil
		}

		var calls sync.WaitGroup
		for i := range 2*keysPerQuery + 1 {
			calls.Go(func() {
				id := fmt.Sprint(i)
				if rows, err := l.read(AsLogout(t.Context()), id); err != nil || len(rows) != 1 || rows[0].ID != id {
					t.Errorf("the logout of %s has got %v and %v", id, rows, err)
				}
			})
		}
		synctest.Wait()
		l.queue.leave()
		calls.Wait()
		if queries != 3 {
			t.Errorf("the logouts have made %d queries, want 3", queries)
		}
	})
}
