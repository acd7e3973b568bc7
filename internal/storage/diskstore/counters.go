package diskstore

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"rescind"
)

// copiesPerBatch is how many old copies one write deletes. Commits wait for that write.
const copiesPerBatch = 1024

// counterCopies tracks the copies that counters leave behind. A counter whose expiry moves on at each refresh is
// written into a new bucket each time, so the disk would otherwise grow with refreshes and not with sessions.
type counterCopies struct {
	// Commit holds mu for reading. The deletion of old copies locks mu, so that no commit merges a newer value into a
	// key that is about to be deleted.
	mu sync.RWMutex

	written atomic.Int64 // the number of counters that were committed since the last search for old copies
	kept    atomic.Int64 // the number of records that the last search kept
}

func (c *counterCopies) count(records []rescind.Record) {
	for _, r := range records {
		if _, ok := r.Counter(); ok {
			c.written.Add(1)
		}
	}
}

// DropOldCounters deletes the copies of counters that lie in an earlier bucket than their current value. current
// returns the node's record for a digest, and that record must reflect every record that was passed to Commit.
// DropOldCounters scans the whole store, so it does nothing until the counters written since the last scan outnumber
// the records which that scan kept. It returns the same errors as Commit and Load.
func (s *Store) DropOldCounters(current func(rescind.Digest) (rescind.Record, bool)) error {
	if s.copies.written.Load() <= s.copies.kept.Load() {
		return nil
	}
	s.copies.written.Store(0)

	search := copySearch{store: s, current: current}
	err := s.shared(search.run)
	s.copies.kept.Store(search.kept)
	return err
}

// copySearch is one scan of the store for old copies of counters.
type copySearch struct {
	store   *Store
	current func(rescind.Digest) (rescind.Record, bool)

	kept int64            // This many records stay in the store.
	old  []rescind.Record // These copies have been found, and wait for their deletion.
}

func (c *copySearch) run() error {
	if err := c.store.scan([]byte{prefixRecord}, []byte{prefixRecord + 1}, c.visit); err != nil {
		return fmt.Errorf("look for old copies of counters: %w", err)
	}
	return c.deleteOld()
}

func (c *copySearch) visit(key, value []byte) error {
	record, err := recordOf(key, value)
	if err != nil || !c.isOldCopy(record) {
		c.kept++
		return err
	}

	c.old = append(c.old, record)
	if len(c.old) < copiesPerBatch {
		return nil
	}
	return c.deleteOld()
}

func (c *copySearch) isOldCopy(stored rescind.Record) bool {
	if _, isCounter := stored.Counter(); !isCounter {
		return false
	}
	current, _ := c.current(stored.Digest)
	return bucketOf(stored.ExpiresAt) < bucketOf(current.ExpiresAt)
}

// deleteOld deletes the copies that the search has found so far.
func (c *copySearch) deleteOld() error {
	c.store.copies.mu.Lock()
	defer c.store.copies.mu.Unlock()

	err := c.store.write("delete old copies of counters", c.fillBatch, pebble.NoSync)
	c.old = c.old[:0]
	return err
}

// fillBatch deletes the old copies, and writes the current values in the same batch, because the commits of those
// values may still be queued.
func (c *copySearch) fillBatch(batch *pebble.Batch) error {
	var encoded entry
	values := make([]rescind.Record, 0, len(c.old))
	for _, old := range c.old {
		key, _ := encoded.set(prefixRecord, old)
		if err := batch.Delete(key, nil); err != nil {
			return err
		}

		current, _ := c.current(old.Digest)
		values = append(values, old.Join(current))
	}
	return fillRecords(batch, values)
}
