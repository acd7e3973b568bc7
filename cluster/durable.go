package cluster

import (
	"context"
	"fmt"

	"rescind"
	"rescind/internal/keys"
	"rescind/internal/natsconn"
	"rescind/internal/storage/diskstore"
	"rescind/internal/storage/sharedlog"
)

// durable is where records are kept: this node's disk, or the shared log. What
// Commit has returned nil for, Load yields after a kill of every node.
type durable interface {
	Identity() diskstore.Identity
	Load(ctx context.Context, now rescind.Millis, yield func(rescind.Record)) ([]diskstore.Watermark, error)
	Commit(ctx context.Context, b diskstore.Batch) error
	Drop(ctx context.Context, now rescind.Millis) error
	Stats() diskstore.Stats

	// Supersede notes durably that another process has gone on from a copy.
	Supersede() error

	// BeginAbove has the next epoch of the folder be above this one.
	BeginAbove(epoch uint64) error

	// Notes returns what Commit was given of members.
	Notes() ([]diskstore.Note, error)

	// Clock returns what KeepClock stored, or something older. With the shared log, call it after Load.
	Clock() (diskstore.Clock, error)
	KeepClock(c diskstore.Clock) error

	// Trouble says why Commit does not return, if that may end by itself. changed
	// is closed when that is no longer the answer.
	Trouble() (changed <-chan struct{}, err error)

	Close() error
}

// disk is a data folder. It is read and written without regard to contexts,
// because a write that was begun can't be taken back.
type disk struct{ *diskstore.Store }

func (d disk) Load(_ context.Context, now rescind.Millis, yield func(rescind.Record)) ([]diskstore.Watermark, error) {
	return d.Store.Load(now, yield)
}

func (d disk) Commit(_ context.Context, b diskstore.Batch) error { return d.Store.Commit(b) }

func (d disk) Drop(_ context.Context, now rescind.Millis) error { return d.Store.Drop(now) }

// Trouble is nil: a disk that fails stays failed.
func (disk) Trouble() (<-chan struct{}, error) { return nil, nil }

// logStore is the shared log. The NATS servers also expire its messages, by their own clock.
type logStore struct{ *sharedlog.Log }

// Supersede does nothing: a node without a disk is a new origin at each start.
func (logStore) Supersede() error { return nil }

// BeginAbove does nothing, likewise.
func (logStore) BeginAbove(uint64) error { return nil }

// Notes returns nothing: a node without a disk is a new origin at each start, and hears
// of the others from those that run.
func (logStore) Notes() ([]diskstore.Note, error) { return nil, nil }

// keyCheckOf tells, in what is stored, which digests it holds.
func keyCheckOf(digestKey [32]byte) [16]byte { return keys.Check(digestKey) }

// openStore opens what the node is configured to keep its records in. keyCheck
// tells which cluster and key they belong to.
func (n *Node) openStore(keyCheck [16]byte) error {
	if n.cfg.SharedLog == nil {
		s, err := diskstore.Open(n.cfg.DataDir, diskstore.Options{
			KeyCheck: keyCheck, LegacyKeyCheck: n.cfg.legacyKeyCheck(), Logger: n.log,
		})
		if err != nil {
			return fmt.Errorf("open the revocations in %s: %w", n.cfg.DataDir, err)
		}
		n.store = disk{s}
		return nil
	}
	sealers, err := n.cfg.sealers("shared log")
	if err != nil {
		return err
	}
	c, ring := n.cfg.SharedLog, n.cfg.ring()
	n.shared, err = sharedlog.Open(sharedlog.Config{
		Cluster: n.cfg.Cluster, URL: n.natsURL(), Login: n.cfg.NATS.login(),
		Stream: c.Stream, Domain: c.Domain, Replicas: c.Replicas, MaxBytes: c.MaxBytes,
		SyncingServer: natsconn.SyncingServer, DangerouslyAssumeSync: c.DangerouslyAssumeSync,
		KeyCheck: keyCheck, LegacyKeyCheck: n.cfg.legacyKeyCheck(),
		Keys: sealers, Current: ring.Current, Retired: ring.Retired, Steady: steady, Logger: n.log,
	})
	if err != nil {
		return fmt.Errorf("open %w", err)
	}
	n.store = logStore{n.shared}
	return nil
}
