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

// Clock is what the folder remembers of the wall clock, so that a node that starts
// with one that is far ahead does not take what it holds for lapsed. The zero
// value is that of a new folder.
type Clock struct {
	// Confirmed is the time up to which records in memory have lapsed.
	Confirmed rescind.Millis

	// Waiting is the time up to which records on disk will have lapsed once it has
	// waited long enough, and Waited for how long the node has run meanwhile.
	Waiting rescind.Millis
	Waited  time.Duration

	// Trials holds the leads of the wall clock that are not confirmed yet. The store does not interpret it.
	Trials string
}

func (c Clock) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(c.Confirmed))
	b = binary.BigEndian.AppendUint64(b, uint64(c.Waiting))
	return binary.BigEndian.AppendUint64(b, uint64(c.Waited))
}

func clockOf(b []byte) (Clock, error) {
	if len(b) != 24 {
		return Clock{}, damaged("a clock of %d bytes", len(b))
	}
	c := Clock{
		Confirmed: rescind.Millis(binary.BigEndian.Uint64(b)),
		Waiting:   rescind.Millis(binary.BigEndian.Uint64(b[8:])),
		Waited:    time.Duration(binary.BigEndian.Uint64(b[16:])),
	}
	if c.Confirmed < 0 || c.Waiting < 0 || c.Waited < 0 {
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

// trialsOf returns the trials that were stored together with clock. It returns "" if the trials belong to another
// clock: a release without trials overwrites only the clock, and the trials then miss all that the wall clock has
// done since.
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

// KeepClock stores c durably. Pebble keeps a write without a sync in memory, so an idle node that
// is killed would lose every clock of its run. The errors are those of Commit.
func (s *Store) KeepClock(c Clock) error {
	s.measureSpace() // here, since this is called each minute and may wait for the disk
	return s.shared(func() error {
		return s.write("store the clock", func(b *pebble.Batch) error {
			clock := c.append(nil)
			return errors.Join(b.Set(keyClock, clock, nil), b.Set(keyTrials, append(clock, c.Trials...), nil))
		}, pebble.Sync)
	})
}
