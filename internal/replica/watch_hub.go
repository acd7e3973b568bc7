package replica

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"
)

// hubBuffer is how many events wait for a slow reader before some are lost.
const hubBuffer = 1024

// Hub delivers events to watchers. It never waits for a slow watcher, which loses events and learns how many it lost.
// The zero value is ready for use, and it is safe for concurrent use.
type Hub[E any] struct {
	watched atomic.Int64 // len(readers); makes events free while nobody watches

	mu      sync.Mutex // guards readers
	readers map[*hubReader[E]]bool
}

type hubReader[E any] struct {
	events chan E
	lost   atomic.Int64
}

// Watched reports whether any watcher would receive an event.
func (h *Hub[E]) Watched() bool { return h.watched.Load() > 0 }

// Publish gives e to all who watch.
func (h *Hub[E]) Publish(e E) {
	if !h.Watched() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for r := range h.readers {
		select {
		case r.events <- e:
		default:
			r.lost.Add(1)
		}
	}
}

// Watch returns the events from the moment of the call, until ctx ends or the caller leaves the loop. If alive ends
// first, the final event is the result of last. Each event passes through withLost, together with the number of events
// that were lost before it. ctx must end eventually.
func (h *Hub[E]) Watch(ctx, alive context.Context, withLost func(e E, lost int) E, last func() E) iter.Seq[E] {
	r := &hubReader[E]{events: make(chan E, hubBuffer)}
	h.enter(r)
	release := context.AfterFunc(ctx, func() { h.leave(r) })
	return func(yield func(E) bool) {
		defer release()
		defer h.leave(r)
		for {
			select {
			case e := <-r.events:
				if !yield(withLost(e, r.missed())) {
					return
				}
			case <-ctx.Done():
				return
			case <-alive.Done():
				if r.drain(func(e E) bool { return yield(withLost(e, r.missed())) }) {
					yield(withLost(last(), r.missed()))
				}
				return
			}
		}
	}
}

// missed returns how many events were lost since it was last asked.
func (r *hubReader[E]) missed() int { return int(r.lost.Swap(0)) }

// drain yields the events that are already waiting, and reports false if the reader has stopped.
func (r *hubReader[E]) drain(yield func(E) bool) bool {
	for {
		select {
		case e := <-r.events:
			if !yield(e) {
				return false
			}
		default:
			return true
		}
	}
}

func (h *Hub[E]) enter(r *hubReader[E]) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.readers == nil {
		h.readers = map[*hubReader[E]]bool{}
	}
	h.readers[r] = true
	h.watched.Store(int64(len(h.readers)))
}

func (h *Hub[E]) leave(r *hubReader[E]) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.readers, r)
	h.watched.Store(int64(len(h.readers)))
}
