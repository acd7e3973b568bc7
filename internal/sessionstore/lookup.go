package sessionstore

import (
	"context"
	"sync"
)

// lookup reads the rows that have a given value in one column. Logouts that wait at the same time share a statement.
//
// Anybody can invent a refresh token, and only the table shows that it has no session. With a statement for each, a
// flood of such logouts would fill the line in which the genuine ones wait. Sharing also lets an application force
// thousands of refreshes at once.
type lookup struct {
	queue *queue
	keyOf func(Row) string

	// query reads the rows of at most keysPerQuery keys. Its caller has a turn.
	query func(ctx context.Context, keys []string) ([]Row, error)

	mu      sync.Mutex // mu guards these fields, and the keys of the open batch.
	open    *batch     // This batch waits for its turn, and takes further keys. It may be nil.
	waiting int        // The batches that wait for their turn have this many keys.
}

// batch is one shared statement. The call that has added the first key runs it.
type batch struct {
	keys []string

	done chan struct{} // It is closed once the fields below are set.
	rows []Row
	err  error
}

// read returns the rows with this key. The statement begins after the call, so it sees every earlier write.
func (l *lookup) read(ctx context.Context, key string) ([]Row, error) {
	if !callOf(ctx).isLogout {
		if err := l.queue.enter(ctx); err != nil {
			return nil, err
		}
		defer l.queue.leave()
		return l.query(ctx, []string{key})
	}

	b, isFirst := l.join(key)
	if b == nil {
		return nil, ErrBusy
	}
	if isFirst {
		l.run(ctx, b)
	}
	<-b.done

	var own []Row
	for _, row := range b.rows {
		if l.keyOf(row) == key {
			own = append(own, row)
		}
	}
	return own, b.err
}

// join adds a key to the open batch. It returns nil if too many calls are waiting.
func (l *lookup) join(key string) (_ *batch, isFirst bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting >= maxWaiting {
		return nil, false
	}
	if l.open == nil || len(l.open.keys) == keysPerQuery {
		l.open = &batch{done: make(chan struct{})}
	}
	l.open.keys = append(l.open.keys, key)
	l.waiting++
	return l.open, len(l.open.keys) == 1
}

func (l *lookup) run(ctx context.Context, b *batch) {
	defer close(b.done)
	b.err = l.queue.enter(ctx)
	l.stopJoins(b)
	if b.err != nil {
		return
	}
	defer l.queue.leave()
	b.rows, b.err = l.query(ctx, b.keys)
}

func (l *lookup) stopJoins(b *batch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting -= len(b.keys)
	if l.open == b {
		l.open = nil
	}
}
