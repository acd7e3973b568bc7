package diskstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"rescind"
)

func appendClock(b []byte, c Clock) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(c.ExpiryTime))
	b = binary.BigEndian.AppendUint64(b, uint64(c.Waiting))
	return binary.BigEndian.AppendUint64(b, uint64(c.Waited))
}

func clockOf(b []byte) (Clock, error) {
	if len(b) != 24 {
		return Clock{}, damaged("a clock of %d bytes", len(b))
	}
	c := Clock{
		ExpiryTime: rescind.Millis(binary.BigEndian.Uint64(b)),
		Waiting:    rescind.Millis(binary.BigEndian.Uint64(b[8:])),
		Waited:     time.Duration(binary.BigEndian.Uint64(b[16:])),
	}
	if c.ExpiryTime < 0 || c.Waiting < 0 || c.Waited < 0 {
		return Clock{}, damaged("a clock before 1970")
	}
	return c, nil
}

// Clock returns what KeepClock has stored last.
func (s *Store) Clock() (c Clock, err error) {
	err = s.shared(func() error {
		b, err := s.get(keyClock)
		if errors.Is(err, pebble.ErrNotFound) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the stored clock: %w", corrupt(err))
		}
		if c, err = clockOf(b); err != nil {
			return err
		}
		c.Trials, err = s.trialsOf(b)
		return err
	})
	return c, err
}

// trialsOf returns the Clock.Trials that was stored together with the encoded clock, or "" if the stored Trials belongs
// to another clock value. That happens when an older release overwrites only the clock. The stored Trials then lacks
// the later jumps of the wall clock.
func (s *Store) trialsOf(clock []byte) (string, error) {
	b, err := s.get(keyTrials)
	if err != nil && !errors.Is(err, pebble.ErrNotFound) {
		return "", fmt.Errorf("read the trials of the clock: %w", corrupt(err))
	}
	if trials, current := bytes.CutPrefix(b, clock); current {
		return string(trials), nil
	}
	return "", nil
}

// KeepClock stores c durably. It syncs because Pebble buffers unsynced writes in memory, so an idle node that is killed
// would lose every clock update since it started. It returns the same errors as Commit.
func (s *Store) KeepClock(c Clock) error {
	s.measureSpace() // done here because KeepClock runs every minute and may block on the disk
	return s.shared(func() error {
		return s.write("store the clock", func(b *pebble.Batch) error {
			clock := appendClock(nil, c)
			return errors.Join(b.Set(keyClock, clock, nil), b.Set(keyTrials, append(clock, c.Trials...), nil))
		}, pebble.Sync)
	})
}
