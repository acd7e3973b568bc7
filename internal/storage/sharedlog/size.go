package sharedlog

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// size estimates the stream's size: the size that the server last reported, plus the messages read since then.
type size struct {
	mu           sync.Mutex // guards the fields below
	bytes, limit uint64     // a limit of 0: none
	at           time.Duration
}

func (s *size) set(info *jetstream.StreamInfo, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytes, s.limit, s.at = info.State.Bytes, uint64(max(info.Config.MaxBytes, 0)), now
}

func (s *size) add(bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytes += uint64(bytes)
}

func (s *size) get() (bytes, limit uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytes, s.limit
}

// fits reports whether a message of the given size leaves the space reserved for marks free. Without marks, nodes could
// not bound their staleness when the stream is full. known is when the server last reported the size.
func (s *size) fits(bytes int) (ok bool, known time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.limit == 0 || s.bytes+uint64(bytes)+messageOverhead+reserveOf(s.limit) <= s.limit, s.at
}

// reserveOf returns the space that is reserved for marks in a stream with the given size limit.
func reserveOf(limit uint64) uint64 { return min(limit/16, maxReserve) }

const (
	maxReserve      = 4 << 20
	messageOverhead = 256 // an upper bound for the subject, the headers and the server's metadata
	lookAgain       = time.Second
)

// checkCapacity returns ErrFull if a record message of the given size would use the space reserved for marks. Before it
// fails, it refreshes the stream's size if the last report is at least lookAgain old.
func (l *Log) checkCapacity(ctx context.Context, s *stream, bytes int) error {
	ok, known := l.size.fits(bytes)
	if ok {
		return nil
	}
	if now := l.cfg.Steady(); now-known >= lookAgain {
		if _, err := l.look(ctx, s); err != nil {
			return err
		}
		if ok, _ = l.size.fits(bytes); ok {
			return nil
		}
	}
	used, limit := l.size.get()
	return fmt.Errorf("%w (it uses %d of %d bytes; 1/16 is reserved for the nodes' progress marks)", ErrFull, used, limit)
}

// look fetches the stream's size and its message count per expiry bucket, and updates l.size.
func (l *Log) look(ctx context.Context, s *stream) (*jetstream.StreamInfo, error) {
	ctx, cancel := l.attempt(ctx, "STREAM.INFO")
	defer cancel()
	info, err := s.Info(ctx, jetstream.WithSubjectFilter(s.prefix+"r.*"))
	if err != nil {
		return nil, fmt.Errorf("ask for the state of the stream: %w", l.cause(ctx, err))
	}
	if !slices.Contains(info.Config.Subjects, s.prefix+">") {
		return nil, ErrReplaced // a different stream now has this name, so its counts do not indicate a loss
	}
	l.size.set(info, l.cfg.Steady())
	return info, nil
}
