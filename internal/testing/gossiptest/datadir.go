package gossiptest

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rescind"
	"rescind/gossip"
	"rescind/internal/storage/diskstore"
)

// dataDir is a node's data directory when Options.Store is set. It runs the real store on an in-memory file system that
// can simulate a power failure. The simulator still maintains node.disk, and checks the store's content against it.
type dataDir struct {
	fs    *vfs.MemFS
	old   *vfs.MemFS // an earlier copy of fs, for rollbacks
	store *diskstore.Store
}

func newDataDir() *dataDir {
	return &dataDir{fs: vfs.NewCrashableMem(), old: vfs.NewCrashableMem()}
}

// openDataDir opens the data directory of n and returns its content. It fails if the content differs from the simulated
// disk, n.disk. The caller must already have advanced n.disk to the new epoch.
func (s *Sim) openDataDir(n *node, previous gossip.Position) (disk, error) {
	var err error
	n.dataDir.store, err = diskstore.Open("data", diskstore.Options{
		FS: n.dataDir.fs, Logger: slog.New(slog.DiscardHandler), MemTable: 256 << 10,
		Now: func() time.Time { return time.UnixMilli(s.now.Milliseconds()) },
	})
	if err != nil {
		return disk{}, err
	}
	found := emptyDisk()
	id := n.dataDir.store.Identity()
	found.epoch = id.Epoch
	watermarks, err := n.dataDir.store.Load(0, func(r rescind.Record) {
		found.records[r.Digest] = r.Join(found.records[r.Digest])
	})
	if err != nil {
		return disk{}, err
	}
	clock, err := n.dataDir.store.Clock()
	if err != nil {
		return disk{}, err
	}
	found.clock = cmp.Or(clock.ExpiryTime, n.disk.clock)
	for _, f := range watermarks {
		found.watermarks[gossip.Origin(f.Origin)] = f.Position
	}
	notes, err := n.dataDir.store.Notes()
	if err != nil {
		return disk{}, err
	}
	for _, m := range notes {
		found.notes[gossip.Origin(m.Origin)] = gossip.StoredPeer{
			Name:  m.Name,
			Fate:  gossip.PeerStatus(m.Fate),
			Epoch: m.Epoch,
			Heard: m.Heard,
			Leave: m.Leave,
		}
	}
	switch {
	case id.Epoch != n.disk.epoch || id.Previous != previous:
		return disk{}, fmt.Errorf("the data directory of n%d begins epoch %d after %v, want %d after %v",
			n.index, id.Epoch, id.Previous, n.disk.epoch, previous)
	case !maps.Equal(found.notes, n.disk.notes):
		return disk{}, fmt.Errorf("the data directory of n%d has the notes %v, want %v", n.index, found.notes, n.disk.notes)
	case !maps.Equal(found.watermarks, n.disk.watermarks):
		return disk{}, fmt.Errorf("the data directory of n%d has the watermarks %v, want %v",
			n.index, found.watermarks, n.disk.watermarks)
	}
	return found, s.checkDataDir(n, found)
}

// checkDataDir returns an error if the data directory lacks a committed record that is still needed, or holds a
// record that was never written.
func (s *Sim) checkDataDir(n *node, found disk) error {
	for d, r := range n.disk.records {
		if onDisk := found.records[d]; r.Join(onDisk) != onDisk && r.ExpiresAt.Add(required) > s.trueTime() {
			return fmt.Errorf("at %v: the data directory of n%d has %v for %v, committed were %v", s.now, n.index, onDisk, d, r)
		}
	}
	for d, r := range found.records {
		if r.Join(s.written[d]) != s.written[d] {
			return fmt.Errorf("at %v: the data directory of n%d has %v, which nobody revoked", s.now, n.index, r)
		}
	}
	return nil
}

// commitToDataDir writes c durably to the data directory. Like a real node, it first merges each record with the
// in-memory record that has the same digest.
func (n *node) commitToDataDir(c *gossip.Commit) error {
	b := diskstore.Batch{Own: c.Own, Records: slices.Clone(c.Records)}
	n.set.JoinAll(b.Records)
	for o, at := range c.Watermarks {
		b.Watermarks = append(b.Watermarks, diskstore.Watermark{Origin: uint64(o), Position: at})
	}
	for o, m := range c.Notes {
		b.Notes = append(
			b.Notes,
			diskstore.Note{Origin: uint64(o), Name: m.Name, Fate: uint8(m.Fate), Epoch: m.Epoch, Heard: m.Heard, Leave: m.Leave},
		)
	}
	for _, o := range c.Forget {
		b.Forget = append(b.Forget, uint64(o))
	}
	return n.dataDir.store.Commit(b)
}

// copyDataDir saves a copy of the data directory for a later rollback.
func (n *node) copyDataDir() {
	n.dataDir.old = n.dataDir.fs.CrashClone(vfs.CrashCloneCfg{})
}

// losePower simulates a power failure. A random part of the unsynced writes survives.
func (s *Sim) losePower(n *node) error {
	kept := n.dataDir.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: s.rng.IntN(101), RNG: s.rng})
	err := n.dataDir.store.Close()
	n.dataDir.fs, n.dataDir.store = kept, nil
	return err
}

// close closes all open stores.
func (s *Sim) close() error {
	var errs []error
	for _, n := range s.nodes {
		if n.dataDir != nil && n.dataDir.store != nil {
			errs = append(errs, n.dataDir.store.Close())
		}
	}
	return errors.Join(errs...)
}
