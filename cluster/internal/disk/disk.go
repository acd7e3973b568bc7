// Package disk keeps the list in the node's own data directory. It reaches the directory through durable.Disk, and must
// never know package cluster or link the storage engine.
//
// A write succeeds once it is on as many disks as its ack level requires. The node keeps its ID across restarts, and
// gets what it has missed from its peers. A logout waits for every member, but there are no leases, so a peer that does
// not answer in time may accept the token after the logout has returned.
//
// The members are either those of a configured list (named.go), or the nodes that reach each other (open.go).
package disk

import (
	"context"
	"fmt"
	"time"

	"rescind/cluster/internal/store"

	"rescind"
	"rescind/filter"
	"rescind/internal/storage/durable"
)

// Config describes a node with a data directory.
type Config struct {
	store.Settings

	// Members and Bootstrap are those of cluster.Config.
	Members   []string
	Bootstrap bool

	Seeds []string // These are the entries of cluster.Gossip.Join.
}

// Open returns the store that keeps the list in dir.
func Open(cfg Config, dir durable.Disk, member store.Member) store.Store {
	s := store.Store{Identity: dir.Identity(), Log: &Log{Disk: dir, cfg: cfg.Settings, member: member}}
	base := disks{cfg: cfg, member: member}
	if len(cfg.Members) > 0 {
		named := &namedDisks{disks: base, dir: dir}
		s.WriteMode = store.ModeNamedDisks
		s.Agreement = named
		s.Quorum = named
	} else {
		open := newOpenDisks(base)
		s.WriteMode = store.ModeDisks
		s.Agreement = open
		s.Quorum = open
	}
	return s
}

// Log is the store.Log of a data directory. Reads and writes ignore contexts, because a write that has begun cannot be
// cancelled.
type Log struct {
	durable.Disk

	cfg    store.Settings
	member store.Member
	clock  diskClock // Load initialises this field. Afterwards only Run uses it.
}

func (d *Log) Load(_ context.Context, set *filter.Set, changed func(rescind.Record)) (s store.Loaded, err error) {
	if s.Clock, err = d.Clock(); err == nil {
		s.Watermarks, err = d.LoadShards(store.LoadCutoff(s.Clock, d.cfg.Now()), func(shard []rescind.Record) {
			set.MergeAll(shard, changed)
		})
	}
	if withdrawals := set.Withdrawals(); err == nil && len(withdrawals) > 0 {
		// A withdrawal is a record that revokes the tokens of a whole issuer. The store loads withdrawals before all
		// other records, unless an older release wrote them. Write them again, so that all of them are loaded first at
		// the next start.
		err = d.Disk.Commit(durable.Batch{Records: withdrawals})
	}
	if err != nil {
		return s, fmt.Errorf("load the revocations: %w", err)
	}
	d.clock = diskClock{s.Clock}
	s.IsNew = !d.Identity().Complete
	s.IsEmpty = s.IsNew
	s.Peers, err = d.Notes()
	return s, err
}

func (d *Log) Commit(_ context.Context, b durable.Batch) error { return d.Disk.Commit(b) }

// Outage is always nil, because a commit that fails makes the node fail.
func (*Log) Outage() (<-chan struct{}, error) { return nil, nil }

func (d *Log) Report() store.Report {
	return store.Report{Stats: d.Stats(), Loading: store.Because(store.ReasonLoading, "loading revocations from disk")}
}

// Superseded marks the directory if another process runs from a copy of it. Without the mark, this node would
// take a higher epoch at its next start, and the other process would fail in turn. A directory that was restored from
// an old copy starts next with an epoch above the one that the peers have seen.
func (d *Log) Superseded(isCopy bool, epoch uint64) error {
	if isCopy {
		return d.Supersede()
	}
	return d.BeginAbove(epoch)
}

// Run periodically stores the expiry clock, which is the time that decides which records have expired. While that
// clock is trusted, it also deletes from disk the records that expired at least diskLag ago.
func (d *Log) Run(ctx context.Context) error {
	return store.DropPeriodically(ctx, func(elapsed time.Duration) error {
		v := d.member.View()
		d.clock.Trials = string(v.ClockTrials.Encode())
		var cutoff rescind.Millis
		if v.ExpiryTrusted {
			cutoff = d.clock.advance(v.ExpiryTime, elapsed)
		}
		if err := d.KeepClock(d.clock.Clock); err != nil {
			return fmt.Errorf("store the expiry clock: %w", err)
		}
		if cutoff == 0 {
			return nil
		}
		if err := d.Drop(cutoff); err != nil && ctx.Err() == nil {
			return fmt.Errorf("delete expired revocations from disk: %w", err)
		}
		if err := d.DropOldCounters(d.member.Lookup); err != nil && ctx.Err() == nil {
			return fmt.Errorf("delete old copies of counters from disk: %w", err)
		}
		return nil
	})
}
