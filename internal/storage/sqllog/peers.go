package sqllog

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// listEvery is how often an idle replica reads who is registered.
	listEvery = 3 * time.Second

	// meetFor is how long after its start a replica reads that more often, while it waits for a peer's renewal.
	meetFor = 5 * time.Second
)

// followersNode is the column node of the row by which parents announce their followers. That row is no replica.
const followersNode = 0x666f6c6c6f776572

// registry is what this replica knows of rescind_peers.
type registry struct {
	wanted  chan struct{}           // A signal makes the next read of the table begin at once.
	renewed chan struct{}           // A signal says that some peer's HasRenewed has become true.
	begun   atomic.Uint64           // This many reads of the table have begun.
	latest  atomic.Pointer[listing] // The pointer is never nil.
	failure atomic.Pointer[failure] // The pointer is nil unless listing has failed since it last succeeded.
	lookups lookups
	starts  recentStarts

	// The lane Log.reading guards these fields.
	firstListedAt, listedAt, failedAt moment
	nextNode                          int64 // The next page of a large fleet begins here.
}

func (r *registry) init() {
	r.wanted = make(chan struct{}, 1)
	r.renewed = make(chan struct{}, 1)
	r.nextNode = int64(rand.Uint64())
	r.latest.Store(&listing{replaced: make(chan struct{})})
}

// Peers returns the other replicas that were registered a few seconds ago. In a large fleet, a replica that has stopped
// may stay listed for minutes. The caller must not change the result.
func (l *Log) Peers() []Peer { return l.registry.latest.Load().peers }

// PeerRenewed returns a channel that gets a value when a peer's HasRenewed has become true. It has one receiver.
func (l *Log) PeerRenewed() <-chan struct{} { return l.registry.renewed }

// IsRegistered reports whether Peers holds that replica.
func (l *Log) IsRegistered(origin uint64) bool {
	_, isFound := findPeer(l.Peers(), origin)
	return isFound
}

// CurrentPeers is like Peers, but waits for a read that begins after the call. Concurrent calls share that read. It
// returns false if ctx ends first. It also returns false if this replica's own row is missing, because the table may
// then have lost the rows of other replicas too. It returns false if there are followers, which acknowledge nothing,
// and at once in a large fleet.
func (l *Log) CurrentPeers(ctx context.Context) (_ []Peer, isComplete bool) {
	if latest := l.registry.latest.Load(); latest.hasFollowers || latest.isLarge {
		return nil, false
	}

	before := l.registry.begun.Load()
	signal(l.registry.wanted)
	for {
		latest := l.registry.latest.Load()
		if latest.isLarge {
			return nil, false
		}
		if latest.number > before {
			return latest.peers, latest.hasSelf && !latest.hasFollowers
		}
		select {
		case <-latest.replaced:
		case <-ctx.Done():
			return nil, false
		}
	}
}

// keepRegistered makes sure that this replica is registered, and lists the others if that is due. The caller holds the
// lane for reading. A failure does not keep the replica from reading the log.
func (l *Log) keepRegistered(ctx context.Context) {
	l.renewBeforeRead(ctx)

	r := &l.registry
	now := l.cfg.Steady()
	isDue := l.awaitsRenewal(now) || !r.listedAt.isAfter(now-listEvery)
	hasJustFailed := r.failedAt.isAfter(now - maxPause)
	if !isDue || hasJustFailed {
		return
	}

	if err := l.readRegistry(ctx); err != nil {
		first := cmp.Or(r.failure.Load(), &failure{since: now})
		r.failure.Store(&failure{since: first.since, cause: err})
		r.failedAt = momentOf(l.cfg.Steady())
		return
	}
	l.renewBeforeRead(ctx) // The listing may have shown that the row is missing.
}

// awaitsRenewal reports whether this replica is new, and has a peer that it may not dial yet. A replica of a small
// fleet renews its row as soon as it sees a new peer. In a large fleet, some row changes soon enough, and one peer
// suffices.
func (l *Log) awaitsRenewal(now time.Duration) bool {
	isNew := l.registry.firstListedAt.isAfter(now - meetFor)
	if !isNew || l.cfg.Address() == "" {
		return false
	}
	if l.IsLarge() && slices.ContainsFunc(l.Peers(), func(p Peer) bool { return p.HasRenewed }) {
		return false
	}
	return slices.ContainsFunc(l.Peers(), func(p Peer) bool { return p.Address != "" && !p.HasRenewed })
}

// readWantedPeers answers a signal on registry.wanted. The caller holds the lane for reading.
func (l *Log) readWantedPeers(ctx context.Context) error {
	if l.IsLarge() {
		return l.lookUpPeers(ctx)
	}
	return l.readRegistry(ctx)
}

// readRegistry reads all registrations, or the next page of a large fleet. The caller holds the lane for reading.
func (l *Log) readRegistry(ctx context.Context) error {
	if l.IsLarge() {
		return l.readNextPeers(ctx)
	}

	r := &l.registry
	rows, err := l.queryPeers(ctx, readPeers)
	if err != nil {
		return err
	}
	r.listedAt = momentOf(rows.began)
	r.firstListedAt = cmp.Or(r.firstListedAt, r.listedAt)
	l.publishPeers(rows)
	return nil
}

// queryPeers runs a query of rescind_peers, and compares this replica's clock with the database's.
func (l *Log) queryPeers(ctx context.Context, s statement, args ...any) (_ *peerRows, err error) {
	l.registry.begun.Add(1)
	rows := &peerRows{began: l.cfg.Steady()}
	var databaseTime int64
	var data []byte

	before := l.cfg.Now()
	rows.count, err = l.db.query(ctx, s, args, []any{&rows.lastNode, &data, &databaseTime}, func() error {
		switch origin := uint64(rows.lastNode); origin {
		case l.identity.Origin:
			rows.hasSelf = true
		case followersNode:
			rows.hasFollowers = true
		default:
			plain, _ := l.unseal(data) // A replica with an unreadable row still answers checks.
			peer := decodeRegistration(plain)
			rows.peers = append(rows.peers, Peer{Origin: origin, Address: peer.address, row: string(data), lead: peer.lead})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	if rows.count > 0 {
		l.compareClocks(before, time.UnixMilli(databaseTime))
	}
	slices.SortFunc(rows.peers, byOrigin)
	return rows, nil
}

// publishPeers publishes the listing that follows from a query. The caller holds the lane for reading.
func (l *Log) publishPeers(rows *peerRows) {
	r := &l.registry
	own := &l.ownRow
	now := l.cfg.Steady()
	previous := r.latest.Load()

	hasNewPeer, hasNewRenewal := rows.compareWith(previous)
	next := previous.after(rows, now, own.failure.Load() == nil)
	next.number = r.begun.Load()
	if rows.covers == nil || rows.covers(followersNode) {
		next.hasFollowers = l.followers.noteListing(rows.hasFollowers, rows.began)
	}
	own.change(func() {
		next.ahead = own.clock.behind(next.peers)
		if next.isLarge {
			next.median = own.clock.medianOf(next.peers, now)
		} else if hasNewPeer && l.cfg.Address() != "" {
			own.isAsked = true
			signal(own.wake)
		}
	})
	if !rows.hasSelf && rows.lacks(l.identity.Origin) {
		own.markMissing()
	}

	r.failure.Store(nil)
	r.latest.Store(next)
	close(previous.replaced)
	if hasNewRenewal {
		signal(r.renewed)
	}
	if next.isLarge != previous.isLarge {
		l.logSize(next)
	}
}

func (l *Log) logSize(latest *listing) {
	text := "the fleet is small, so a logout returns as soon as all replicas have acknowledged it"
	if latest.isLarge {
		text = "the fleet is large, so the replicas rely on the database in place of heartbeats, and a logout takes 400 ms"
	}
	l.cfg.Logger.Info(text, "replicas", 1+len(latest.peers))
}
