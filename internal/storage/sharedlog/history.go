package sharedlog

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// These errors mean that the stream has lost acknowledged messages.
var (
	// ErrLost means that messages are missing from the stream although no node of the cluster deleted them.
	ErrLost = errors.New("the stream of revocations has lost messages that it had acknowledged: its server restarted " +
		"from an older copy, or the stream was purged")

	// errSuperseded means that a loss was detected while a message was in flight, so the message must be sent again.
	errSuperseded = errors.New("the stream was rolled back during the write")
)

// history tracks the stream's sequence numbers to detect lost messages. A stream reuses a sequence number only if it
// was rolled back to an older copy.
type history struct {
	mu   sync.Mutex         // guards the fields below
	age  uint64             // the number of losses detected so far
	lost error              // the current loss; nil once the missing records are written back
	top  uint64             // the highest sequence number seen since the last loss
	stop context.CancelFunc // cancels the read in progress
	mark ownMark            // this node's latest mark
}

// ownMark is a mark that this node has published. Only this node deletes its latest mark, so a missing or changed one
// proves that the stream has lost messages.
type ownMark struct {
	seq    uint64 // the mark's sequence number in the stream; 0 if none was written since the last loss
	sealed []byte
}

// attempt holds the values of history.age and history.top at the time when a message was sent.
type attempt struct{ age, top uint64 }

func (h *history) begin() attempt {
	h.mu.Lock()
	defer h.mu.Unlock()
	return attempt{h.age, h.top}
}

// took records that the stream assigned seq to the message sent in attempt a. It returns ErrLost if seq is not above
// the numbers seen before the attempt, and errSuperseded if a loss was detected since the attempt began.
func (h *history) took(a attempt, seq uint64) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case a.age != h.age:
		return errSuperseded
	case seq <= a.top:
		return fmt.Errorf("%w (it gave number %d after %d)", ErrLost, seq, a.top)
	}
	h.top = max(h.top, seq)
	return nil
}

// saw notes that message seq has been read.
func (h *history) saw(seq uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.top = max(h.top, seq)
}

// watch returns a context that ends when ctx ends or a loss of messages is detected. The caller must call done.
func (h *history) watch(ctx context.Context) (inner context.Context, age uint64, done func(), lost error) {
	inner, cancel := context.WithCancel(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stop = cancel
	return inner, h.age, cancel, h.lost
}

// state returns the number of losses detected so far, and the loss that is not yet repaired, if any.
func (h *history) state() (age uint64, lost error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.age, h.lost
}

// lose records that the stream has lost messages. age is the loss count that the caller read before its check. If the
// count has changed since, the loss is already known and lose returns false.
func (h *history) lose(age uint64, err error) (news bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if age != h.age {
		return false
	}
	h.age++
	h.lost, h.top, h.mark = err, 0, ownMark{}
	if h.stop != nil {
		h.stop()
	}
	return true
}

// markRepaired records that the loss is repaired. It returns false and does nothing if another loss was detected since
// the caller read age.
func (h *history) markRepaired(age uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if age != h.age {
		return false
	}
	h.lost = nil
	return true
}

func (h *history) lastMark() (age uint64, m ownMark) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.age, h.mark
}

func (h *history) marked(age uint64, m ownMark) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if age == h.age {
		h.mark = m
	}
}

// lose reports that the stream has lost messages. No commit is acknowledged until the stream again has every record
// that this node holds.
func (l *Log) lose(age uint64, err error) {
	if !l.history.lose(age, err) {
		return
	}
	l.counters.losses.Add(1)
	l.trouble.set(&l.trouble.lost, err)
	l.log.Error("the stream of revocations has lost messages; no revocation is acknowledged until they are written back",
		"stream", l.cfg.Stream, "error", err)
}
