package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/replica"
	"rescind/internal/storage/durable"
)

// diskBackend keeps the list in the node's own data directory.
//
// A write succeeds once it is on as many disks as its ack level requires. The node keeps its ID across restarts, and
// gets what it has missed from its peers. A logout waits for every member, but there are no leases, so a peer that does
// not answer in time may accept the token after the logout has returned.
//
// Reads and writes ignore contexts, because a write that has begun cannot be cancelled.
type diskBackend struct {
	durable.Disk
	membership
	backendDefaults

	isNew bool // The directory has never held the list of a cluster. The method newCore sets the field.

	clock diskClock // The method load initialises this field. Afterwards only the method maintain uses it.
}

func (d Drivers) openDiskBackend(n *Node) (*diskBackend, error) {
	cfg := n.cfg
	disk, err := d.OpenDisk(cfg, durable.StoreKeys{Check: cfg.keyCheck(), LegacyCheck: cfg.legacyKeyCheck()}, n.log)
	if err != nil {
		return nil, fmt.Errorf("open the revocations in %s: %w", cfg.DataDir, err)
	}

	b := &diskBackend{Disk: disk, membership: newOpenDisks(n), backendDefaults: backendDefaults{node: n}}
	if b.isNamed() {
		b.membership = &namedCluster{cfg: cfg, state: n.state, set: n.set, disk: disk, log: n.log}
	}
	return b, nil
}

func (d *diskBackend) isNamed() bool { return len(d.node.cfg.Members) > 0 }

func (d *diskBackend) writeMode() writeMode {
	if d.isNamed() {
		return modeNamedDisks
	}
	return modeDisks
}

func (*diskBackend) awaited(members []gossip.Member) []gossip.Member { return members }

func (d *diskBackend) configureChecks(checks *replica.Config) {
	checks.KeepsFormer = true
	checks.KnowsAllOrigins = !d.node.state.hasPeers
}

func (d *diskBackend) newCore(cfg gossip.Config) (*gossip.Core, error) {
	d.isNew = !cfg.Complete
	cfg.Store = d.node.takeover.configure(takingStore{isNew: d.isNew})
	return d.membership.newCore(cfg)
}

func (d *diskBackend) startWorkers(ctx context.Context, workers *sync.WaitGroup) {
	workers.Go(func() {
		if err := d.maintain(ctx); err != nil {
			d.node.life.fail(err)
		}
	})

	// Named members never share a list with replicas in memory, so they search only before their first start.
	if d.isNew || !d.isNamed() {
		workers.Go(func() { d.node.takeover.search(ctx, d.node.network.nats, noQuietPeers) })
	}
}

func (d *diskBackend) pendingHandOver(_ context.Context, since time.Duration) string {
	if d.node.state.isAcknowledged(since) {
		return ""
	}
	return "they are on disk and will replicate when the node returns"
}

// obstacle holds a write back until a peer counts this node, and for some levels until it has met one; see openDisks.
func (d *diskBackend) obstacle(level rescind.Ack) string {
	v := d.node.state.latest()
	mustMeetPeer := d.node.cfg.expectsPeers() && !d.node.cfg.Bootstrap
	switch {
	case v == nil || !d.node.state.hasPeers:
		return ""
	case !v.counted:
		return "no current member has answered this node since it started, so the cluster does not count its " +
			"acknowledgements yet"
	case dependsOnMembers(level) && mustMeetPeer && !v.metPeer:
		return "this node has not met another member yet, so it cannot confirm ack all or majority"
	}
	return ""
}

func (d *diskBackend) warnings(v *view) []Reason {
	reasons := d.backendDefaults.warnings(v)
	if d.isNamed() {
		for _, note := range v.quorum.Notes {
			reasons = append(reasons, Reason{ReasonMembers, note})
		}
	}
	return reasons
}

func (d *diskBackend) fillStatus(s *Status, v *view) {
	s.Store = storeStatsOf(d.Stats())
	if d.isNamed() {
		s.Bound = BoundMajority
	}
	if v == nil {
		s.Reasons = []Reason{{ReasonLoading, "loading revocations from disk"}}
	} else if d.isNamed() {
		s.Quorum = quorumOf(v.quorum)
	}
}

func (d *diskBackend) load(
	_ context.Context, set *filter.Set, changed func(rescind.Record),
) (s storedState, err error) {
	if s.clock, err = d.Clock(); err == nil {
		s.watermarks, err = d.LoadShards(loadCutoff(s.clock, d.node.cfg.Now()), func(shard []rescind.Record) {
			set.MergeAll(shard, changed)
		})
	}
	if withdrawals := set.Withdrawals(); err == nil && len(withdrawals) > 0 {
		// A withdrawal is a record that revokes the tokens of a whole issuer. The store loads withdrawals before all
		// other records, unless an older release wrote them. Write them again, so that all of them are loaded first at
		// the next start.
		err = d.Commit(durable.Batch{Records: withdrawals})
	}
	if err != nil {
		return s, fmt.Errorf("load the revocations: %w", err)
	}
	d.clock = diskClock{s.clock}
	s.isNew = !d.Identity().Complete
	s.peers, err = d.Notes()
	return s, err
}

func (d *diskBackend) commit(_ context.Context, b durable.Batch) error { return d.Commit(b) }

// recordSuperseded marks the directory if another process runs from a copy of it. Without the mark, this node would
// take a higher epoch at its next start, and the other process would fail in turn. A directory that was restored from
// an old copy starts next with an epoch above the one that the peers have seen.
func (d *diskBackend) recordSuperseded(isCopy bool, epoch uint64) error {
	if isCopy {
		return d.Supersede()
	}
	return d.BeginAbove(epoch)
}

// maintain periodically stores the expiry clock, which is the time that decides which records have expired. While that
// clock is trusted, it also deletes from disk the records that expired at least diskLag ago.
func (d *diskBackend) maintain(ctx context.Context) error {
	return dropPeriodically(ctx, func(elapsed time.Duration) error {
		v := d.node.state.latest()
		d.clock.Trials = string(v.clockTrials.Encode())
		var cutoff rescind.Millis
		if v.expiryTrusted {
			cutoff = d.clock.advance(v.expiryTime, elapsed)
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
		if err := d.DropOldCounters(d.node.set.Lookup); err != nil && ctx.Err() == nil {
			return fmt.Errorf("delete old copies of counters from disk: %w", err)
		}
		return nil
	})
}
