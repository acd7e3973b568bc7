package diskstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"rescind"
	"rescind/internal/protocol/identity"
)

// meta is the identity as stored under keyMeta.
type meta struct {
	origin, epoch uint64
	keyCheck      [16]byte
	legacyUntil   rescind.Millis // the latest expiry of a legacy record in legacyFormat, and otherwise 0
}

func (m meta) append(b []byte) []byte {
	number := uint64(format)
	if m.legacyUntil != 0 {
		number = legacyFormat
	}
	b = binary.BigEndian.AppendUint64(b, number)
	b = binary.BigEndian.AppendUint64(b, m.origin)
	b = binary.BigEndian.AppendUint64(b, m.epoch)
	b = append(b, m.keyCheck[:]...)
	if m.legacyUntil != 0 {
		b = binary.BigEndian.AppendUint64(b, uint64(m.legacyUntil))
	}
	return b
}

// metaOf decodes the output of meta.append. It returns ErrFormat if the format number is unknown.
func metaOf(b []byte) (m meta, err error) {
	if len(b) < 8 {
		return m, damaged("an identity of %d bytes", len(b))
	}
	switch number := binary.BigEndian.Uint64(b); {
	case number != format && number != legacyFormat:
		return m, fmt.Errorf("%w: it has format %d, and this release reads %d and %d",
			ErrFormat, number, format, legacyFormat)
	case number == format && len(b) == 40:
	case number == legacyFormat && len(b) == 48:
		if m.legacyUntil = rescind.Millis(binary.BigEndian.Uint64(b[40:])); m.legacyUntil <= 0 {
			return m, damaged("legacy records that expire at %d", m.legacyUntil)
		}
	default:
		return m, damaged("an identity of %d bytes", len(b))
	}
	m.origin = binary.BigEndian.Uint64(b[8:])
	m.epoch = binary.BigEndian.Uint64(b[16:])
	m.keyCheck = [16]byte(b[24:])
	if m.origin == 0 || m.epoch == math.MaxUint64 {
		return m, damaged("identity %x in epoch %d", m.origin, m.epoch)
	}
	return m, nil
}

// begin reads the stored identity, or creates one in a new data directory, and starts the next epoch.
func (s *Store) begin(opt Options) error {
	m, own, err := s.readIdentity(opt.KeyCheck)
	if err != nil {
		return err
	}
	if m.keyCheck != opt.KeyCheck {
		if opt.LegacyKeyCheck == [16]byte{} || m.keyCheck != opt.LegacyKeyCheck {
			return ErrOtherCluster
		}
		if m, err = s.convert(m); err != nil {
			return err
		}
		m.keyCheck = opt.KeyCheck
	}
	s.identity.Previous = Position{Epoch: m.epoch, Seq: own}
	complete, err := s.readComplete()
	if err != nil {
		return err
	}
	if err := s.readKey(m.origin); err != nil {
		return err
	}
	if s.identity.Founder, err = s.readID(keyFounder, "the identity of the cluster"); err != nil {
		return err
	}
	if s.identity.Former, err = s.readID(keyFormer, "the former origin"); err != nil {
		return err
	}
	if m.epoch > 0 && m.origin != s.identity.Origin {
		s.identity.Former = m.origin
		s.log.Info("the data directory was given a key, and with it a new identity",
			"before", fmt.Sprintf("%016x", m.origin))
	}
	reached, err := s.readReached()
	if err != nil {
		return err
	}
	m.origin = s.identity.Origin
	m.epoch = max(m.epoch+1, reached+1, uint64(max(opt.Now().UnixMilli(), 0)))
	s.identity.Epoch = m.epoch
	s.identity.Complete = complete == 1
	s.meta.meta = m
	seed := s.identity.Key.Seed()
	err = s.write("raise the epoch", func(b *pebble.Batch) error {
		return errors.Join(
			b.Set(keyComplete, []byte{complete}, nil),
			b.Set(keySeed, seed[:], nil),
			s.storeFormer(b),
			b.Set(keyMeta, m.append(nil), nil),
			b.Set(keyOwn, make([]byte, 8), nil), // Set, not Merge: sequence numbers restart in each epoch
		)
	}, pebble.Sync)
	if err != nil || s.identity.Previous.Epoch > 0 {
		return err
	}
	// Flush to start a new log before any record is committed. Pebble writes the first log of a new directory in an older
	// format, in which damage is more easily mistaken for a torn write.
	return errors.Join(s.flush(), s.failStop.err())
}

// BeginAbove makes the next Open choose an epoch greater than epoch. It is needed when peers have already seen this
// data directory at that epoch, because the directory is an older copy and the wall clock is behind. It returns the
// same errors as Commit.
func (s *Store) BeginAbove(epoch uint64) error {
	return s.shared(func() error {
		return s.write("note the epoch that others know", func(b *pebble.Batch) error {
			return b.Set(keyReached, binary.BigEndian.AppendUint64(nil, min(epoch, math.MaxUint64-2)), nil)
		}, pebble.Sync)
	})
}

// readReached returns what BeginAbove stored, or 0.
func (s *Store) readReached() (uint64, error) {
	value, err := s.get(keyReached)
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("read the epoch that others know: %w", corrupt(err))
	case len(value) != 8:
		return 0, damaged("an epoch of %d bytes", len(value))
	}
	return binary.BigEndian.Uint64(value), nil
}

// readKey loads the data directory's key and checks that it matches origin. If no key is stored, it generates one.
func (s *Store) readKey(origin uint64) error {
	stored, err := s.get(keySeed)
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		s.identity.Key = identity.New()
	case err != nil:
		return fmt.Errorf("read the data directory's key: %w", corrupt(err))
	case len(stored) != identity.SeedSize:
		return damaged("a key of %d bytes", len(stored))
	default:
		s.identity.Key = identity.Of([identity.SeedSize]byte(stored))
		if s.identity.Key.Origin() != origin {
			return damaged("a key of %016x in the data directory of %016x", s.identity.Key.Origin(), origin)
		}
	}
	s.identity.Origin = s.identity.Key.Origin()
	return nil
}

func (s *Store) readIdentity(keyCheck [16]byte) (m meta, own uint64, err error) {
	stored, err := s.get(keyMeta)
	if errors.Is(err, pebble.ErrNotFound) {
		return meta{keyCheck: keyCheck}, 0, s.mustBeEmpty()
	}
	if err != nil {
		return m, 0, fmt.Errorf("read the identity: %w", corrupt(err))
	}
	if m, err = metaOf(stored); err != nil {
		return m, 0, err
	}
	number, err := s.get(keyOwn)
	if err != nil || len(number) != 8 {
		return m, 0, damaged("no last own number (%v)", err)
	}
	return m, binary.BigEndian.Uint64(number), nil
}

// readComplete returns the value stored under keyComplete. If there is none, it returns 0 for a new data directory and
// 1 for a directory from a release that did not write the key.
func (s *Store) readComplete() (byte, error) {
	value, err := s.get(keyComplete)
	switch {
	case errors.Is(err, pebble.ErrNotFound) && s.identity.Previous.Epoch == 0:
		return 0, nil
	case errors.Is(err, pebble.ErrNotFound):
		return 1, nil
	case err != nil:
		return 0, fmt.Errorf("read whether the data directory is complete: %w", corrupt(err))
	case len(value) != 1 || value[0] > 1:
		return 0, damaged("%x for whether the data directory is complete", value)
	}
	return value[0], nil
}

// readID returns the identifier that is stored under key, or 0 if there is none. Errors call it what.
func (s *Store) readID(key []byte, what string) (uint64, error) {
	value, err := s.get(key)
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("read %s: %w", what, corrupt(err))
	case len(value) != 8:
		return 0, damaged("%x for %s", value, what)
	}
	return binary.BigEndian.Uint64(value), nil
}

// mustBeEmpty returns ErrCorrupt if the database has any key. This prevents a data directory that lost its identity
// from being treated as new.
func (s *Store) mustBeEmpty() error {
	iter, err := s.db.NewIter(nil)
	if err != nil {
		return corrupt(err)
	}
	found := iter.First()
	if err := iter.Close(); err != nil {
		return corrupt(err)
	}
	if found {
		return damaged("records but no identity")
	}
	return nil
}

func (s *Store) get(key []byte) ([]byte, error) {
	value, closer, err := s.db.Get(key)
	if err != nil {
		return nil, err
	}
	value = append([]byte(nil), value...)
	return value, closer.Close()
}
