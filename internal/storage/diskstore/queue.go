package diskstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"

	"github.com/cockroachdb/pebble/v2"

	"rescind/internal/storage/durable"
)

// MaxQueued bounds the value of an entry of a queue, in bytes.
const MaxQueued = 64 << 10

// Queued is an entry in a durable queue. The store keeps named queues next to the revocations, each ordered by Seq.
type Queued struct {
	Queue string // 1 to 64 letters, digits, - and _
	Seq   uint64 // chosen by the caller; replaces an existing entry with the same Queue and Seq
	Value []byte // at most MaxQueued
}

var queueNames = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// queueKey returns the key of a queue entry. A NUL ends the queue's name, so that the keys of "a" and "ab" do not mix.
func queueKey(queue string, seq uint64) []byte {
	key := append([]byte{prefixQueue}, queue...)
	return binary.BigEndian.AppendUint64(append(key, 0), seq)
}

// Enqueue makes entries durable, all or none of them; its errors are those of
// Commit.
func (s *Store) Enqueue(entries []Queued) error {
	if len(entries) > durable.MaxBatch {
		return fmt.Errorf("enqueue %d entries; %d are allowed", len(entries), durable.MaxBatch)
	}
	for _, e := range entries {
		if !queueNames.MatchString(e.Queue) || len(e.Value) > MaxQueued {
			return fmt.Errorf("enqueue %d bytes in %.80q; use letters, digits, - and _, and at most %d bytes",
				len(e.Value), e.Queue, MaxQueued)
		}
	}
	return s.shared(func() error {
		return s.write("enqueue", func(b *pebble.Batch) error {
			var errs []error
			for _, e := range entries {
				errs = append(errs, b.Set(queueKey(e.Queue, e.Seq), e.Value, nil))
			}
			return errors.Join(errs...)
		}, pebble.Sync)
	})
}

// Dequeue removes entries by Queue and Seq. It does not sync, so the entries may reappear after a crash.
func (s *Store) Dequeue(entries []Queued) error {
	return s.shared(func() error {
		return s.write("dequeue", func(b *pebble.Batch) error {
			var errs []error
			for _, e := range entries {
				errs = append(errs, b.Delete(queueKey(e.Queue, e.Seq), nil))
			}
			return errors.Join(errs...)
		}, pebble.NoSync)
	})
}

var errEnough = errors.New("enough")

// ReadQueue yields a queue's entries in order, starting at sequence number from, until yield returns false. yield must
// neither retain the value nor call the store.
func (s *Store) ReadQueue(queue string, from uint64, yield func(seq uint64, value []byte) bool) error {
	end := append(append([]byte{prefixQueue}, queue...), 1)
	err := s.shared(func() error {
		return s.scan(queueKey(queue, from), end, func(key, value []byte) error {
			if !yield(binary.BigEndian.Uint64(key[len(key)-8:]), value) {
				return errEnough
			}
			return nil
		})
	})
	if err != nil && !errors.Is(err, errEnough) {
		return fmt.Errorf("read a queue: %w", err)
	}
	return nil
}
