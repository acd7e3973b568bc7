package sessionstore

import (
	"container/list"
	"context"
	"slices"
	"sync"
)

// lookup reads what the table has for one key. Calls that wait at the same time share a statement: the first that gets
// its turn also reads for those behind it.
//
// Anybody can invent a refresh token, and only the table shows that it has no session. With a statement for each, a
// flood of such logouts would hold up the genuine ones. Sharing also lets an application force thousands of refreshes
// at once.
type lookup[T any] struct {
	queue *queue
	query sharedQuery[T]

	// mu guards the lists, which hold each *request whose statement has not begun. Logouts have their own list, so that
	// their turns serve only logouts.
	mu              sync.Mutex
	logouts, others list.List
}

// sharedQuery reads the results for at most maxKeys keys. Its caller has a turn.
type sharedQuery[T any] func(ctx context.Context, keys []string) (map[string][]T, error)

// request is one call of lookup.read.
type request[T any] struct {
	key       string
	leaveLine func()
	isTaken   bool // The request has left its list. lookup.mu guards this field.

	done    chan struct{} // It is closed once the fields below are set.
	results []T
	err     error
}

// read returns the results for a key. The statement begins after the call, so it sees every earlier write.
func (l *lookup[T]) read(ctx context.Context, key string) ([]T, error) {
	inLine, leaveLine := context.WithCancel(ctx)
	defer leaveLine()
	own := &request[T]{key: key, leaveLine: leaveLine, done: make(chan struct{})}
	waiting := &l.others
	if callOf(ctx).isLogout {
		waiting = &l.logouts
	}
	l.mu.Lock()
	place := waiting.PushBack(own)
	l.mu.Unlock()

	if err := l.queue.enter(inLine); err == nil {
		l.run(ctx, l.take(waiting, place, maxKeys))
		l.queue.leave()
	} else if isUnserved := len(l.take(waiting, place, 1)) > 0; isUnserved {
		return nil, unavailable(err)
	}

	select {
	case <-own.done:
	case <-ctx.Done():
	}
	if !hasCome(own.done) {
		return nil, ctx.Err()
	}
	return own.results, unavailable(own.err)
}

// take removes up to limit requests from a list, beginning with the caller's own. It returns none if another call has
// taken that request.
func (l *lookup[T]) take(waiting *list.List, own *list.Element, limit int) (batch []*request[T]) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if own.Value.(*request[T]).isTaken {
		return nil
	}
	for next := own; next != nil && len(batch) < limit; next = waiting.Front() {
		r := waiting.Remove(next).(*request[T])
		r.isTaken = true
		r.leaveLine()
		batch = append(batch, r)
	}
	return batch
}

// run answers a batch with one statement.
func (l *lookup[T]) run(ctx context.Context, batch []*request[T]) {
	if len(batch) == 0 {
		return
	}
	if len(batch) > 1 {
		ctx = context.WithoutCancel(ctx) // One caller must not fail the others.
	}
	var keys []string
	for _, r := range batch {
		keys = append(keys, r.key)
	}

	byKey, err := l.query(ctx, keys)
	for _, r := range batch {
		if r.err = err; err == nil {
			r.results = slices.Clone(byKey[r.key]) // Two requests may have one key, and a caller may change its results.
		}
		close(r.done)
	}
}
