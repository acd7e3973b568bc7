package sessionstore

import (
	"container/list"
	"context"
	"sync"
)

// batcher runs one kind of statement for IDs or users. Calls that wait at the same time share a statement: the first
// that gets its turn also takes the keys of those behind it.
//
// Anybody can invent a refresh token, and only the table shows that it has no session. With a statement for each, a
// flood of such logouts would hold up the genuine ones. Sharing also lets an application force thousands of refreshes
// at once.
type batcher[T any] struct {
	queue *queue
	query sharedQuery[T]

	// mu guards the lists, which hold each *request whose statement has not begun. Logouts have their own list, so that
	// their turns serve only logouts.
	mu              sync.Mutex
	logouts, others list.List
}

// sharedQuery runs the statement for at most maxKeys keys. Its caller has a turn.
type sharedQuery[T any] func(ctx context.Context, keys []string) (map[string][]T, error)

// request is one call of batcher.do.
type request[T any] struct {
	keys      []string
	leaveLine func()
	isTaken   bool // The request has left its list. batcher.mu guards this field.

	done    chan struct{} // It is closed once the fields below are set.
	results []T
	err     error
}

// do returns the results for at most maxKeys keys. The statement begins after the call, so it sees every earlier write.
func (b *batcher[T]) do(ctx context.Context, keys ...string) ([]T, error) {
	inLine, leaveLine := context.WithCancel(ctx)
	defer leaveLine()
	own := &request[T]{keys: keys, leaveLine: leaveLine, done: make(chan struct{})}
	waiting := &b.others
	if callOf(ctx).isLogout {
		waiting = &b.logouts
	}
	b.mu.Lock()
	place := waiting.PushBack(own)
	b.mu.Unlock()

	if err := b.queue.enter(inLine); err == nil {
		b.run(ctx, b.take(waiting, place, maxKeys))
		b.queue.leave()
	} else if isUnserved := len(b.take(waiting, place, len(keys))) > 0; isUnserved {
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

// take removes requests with up to limit keys in all from a list, beginning with the caller's own. It returns none if
// another call has taken that request.
func (b *batcher[T]) take(waiting *list.List, own *list.Element, limit int) (batch []*request[T]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if own.Value.(*request[T]).isTaken {
		return nil
	}
	for next := own; next != nil; next = waiting.Front() {
		r := next.Value.(*request[T])
		if limit -= len(r.keys); limit < 0 {
			break
		}
		waiting.Remove(next)
		r.isTaken = true
		r.leaveLine()
		batch = append(batch, r)
	}
	return batch
}

// run answers a batch with one statement.
func (b *batcher[T]) run(ctx context.Context, batch []*request[T]) {
	if len(batch) == 0 {
		return
	}
	if len(batch) > 1 {
		ctx = context.WithoutCancel(ctx) // One caller must not fail the others.
	}
	var keys []string
	for _, r := range batch {
		keys = append(keys, r.keys...)
	}

	byKey, err := b.query(ctx, keys)
	for _, r := range batch {
		if r.err = err; err == nil {
			for _, key := range r.keys {
				r.results = append(r.results, byKey[key]...)
			}
		}
		close(r.done)
	}
}
