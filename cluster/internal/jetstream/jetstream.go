// Package jetstream keeps the list in one JetStream stream that all nodes share. It reaches the stream through
// durable.Stream, and must never know package cluster or link the NATS client.
//
// A write succeeds once the stream has acknowledged it, so it outlives all nodes. The staleness bound includes the
// delay in reading the stream, so a node that stops reading becomes stale even if it reaches its peers. There are no
// leases. A node gets a new ID at every start, so the stream keeps no restart counter and no list of peers for it.
package jetstream

import (
	"context"
	"fmt"
	"sync"
	"time"

	"rescind/internal/base/defaults"

	"rescind/cluster/internal/store"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/replica"
	"rescind/internal/storage/durable"
)

// Store is the store.Log and the store.Agreement of a stream. Commit and Close are the stream's own.
type Store struct {
	durable.Stream

	cfg    store.Settings
	member store.Member
}

// Open returns the store that keeps the list in stream.
func Open(cfg store.Settings, stream durable.Stream, member store.Member) store.Store {
	l := &Store{Stream: stream, cfg: cfg, member: member}
	return store.Store{
		Identity: l.Identity(), WriteMode: store.ModeSharedLog, Log: l, Agreement: l, Shared: stream,

		// The followers get the same default limit as this node, although they do not know its store.
		FollowersGrace: defaults.MaxStalenessOnJetStream - replica.DefaultMaxStaleness,
	}
}

func (l *Store) Load(ctx context.Context, set *filter.Set, changed func(rescind.Record)) (s store.Loaded, err error) {
	s.IsNew = true
	loader := set.NewLoader(changed)
	defer loader.Flush()
	if s.Clock, err = l.Clock(); err == nil {
		s.Watermarks, err = l.Stream.Load(ctx, store.LoadCutoff(s.Clock, l.cfg.Now()), func(r rescind.Record) {
			s.IsNew = false
			loader.Add(r)
		})
	}
	if err == nil {
		s.Clock, err = l.Clock() // Ask again: Load may have read another node's record of the time from the log.
	}
	if err != nil {
		return s, fmt.Errorf("load the revocations: %w", err)
	}

	s.IsEmpty = s.IsNew && !l.Identity().Complete
	if !l.KeepsCreation() {
		writers, _ := l.Held()
		for origin := range writers {
			s.EarlierWriters = append(s.EarlierWriters, gossip.Origin(origin))
		}
	}
	return s, nil
}

func (l *Store) Report() store.Report {
	loading := store.Because(store.ReasonLoading, "reading the stream of revocations")
	if _, outage := l.Trouble(); outage != nil {
		loading = store.Because(outageReasons[l.OutageKind(outage)], "waiting for the stream of revocations: %v", outage)
	}
	return store.Report{Stats: l.Stats(), Loading: loading}
}

// Superseded has nothing to record, because the next start has a new ID.
func (*Store) Superseded(bool, uint64) error { return nil }

// Run reads the other nodes' records, stores the expiry clock, and deletes expired records. A failed deletion is not
// fatal, because any node can repeat it later.
func (l *Store) Run(ctx context.Context) error {
	merge := func(r rescind.Record) { l.member.Merge([]rescind.Record{r}, false) }
	dropExpired := func(time.Duration) error {
		if v := l.member.View(); v.ExpiryTrusted {
			if err := l.Drop(ctx, v.ExpiryTime); err != nil && ctx.Err() == nil {
				l.cfg.Logger.Warn("could not delete expired revocations; retrying in a minute", "error", err)
			}
		}
		return nil
	}

	var workers sync.WaitGroup
	defer workers.Wait()
	workers.Go(func() { l.Follow(ctx, merge, l.member.All(), l.member.Wake) })
	workers.Go(func() { store.Every(ctx, replica.SweepEvery, l.shareClock) })
	return store.DropPeriodically(ctx, dropExpired)
}

// shareClock writes this node's expiry clock to the shared log. The expiry clock is the time that decides which records
// have expired. Starting nodes rely on the stored time, so shareClock stores nothing while this node's clock is not
// trusted.
func (l *Store) shareClock() {
	c, _ := l.member.Clock()
	_ = l.KeepClock(c) // KeepClock does no I/O and never fails.
}

func (l *Store) Outage() (<-chan struct{}, error) {
	changed, err := l.Trouble()
	switch {
	case err == nil:
		return changed, nil
	case l.OutageKind(err) == durable.OutageFull:
		return changed, fmt.Errorf("%w: %w: %w", rescind.ErrFull, rescind.ErrStoreFull, err)
	}
	return changed, fmt.Errorf("%w: %w", rescind.ErrUnavailable, err)
}

func (l *Store) warnings() (reasons []store.Reason) {
	isAway := false
	if _, err := l.Trouble(); err != nil {
		isAway = l.OutageKind(err) == durable.OutageAway
		reasons = append(reasons, store.OutageWarning(outageReasons[l.OutageKind(err)], err))
	}
	if err := l.ReadTrouble(); err != nil && !isAway {
		reasons = append(reasons, store.Because(store.ReasonStoreUnread,
			"it cannot read the stream of revocations: %v", err))
	}
	s := l.Stats()
	if n := s.Skipped + s.Duplicates; n > 0 {
		reasons = append(reasons, store.Because(store.ReasonStrangers,
			"%d messages in the stream of revocations are unreadable: they are damaged, or this cluster did not write "+
				"them", n))
	}
	if s.AllowsRollup {
		reasons = append(reasons, store.Because(store.ReasonStoreRollup,
			"the stream of revocations allows roll-up headers, so anyone who may publish to it can erase it"))
	}
	return reasons
}

// outageReasons has the reason that Status gives for each kind of outage of the stream.
var outageReasons = [...]store.ReasonKind{
	durable.OutageAway:          store.ReasonStoreAway,
	durable.OutageFull:          store.ReasonStoreFull,
	durable.OutageLost:          store.ReasonStoreLost,
	durable.OutageMisconfigured: store.ReasonStoreMisconfigured,
}
