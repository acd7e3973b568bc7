package sqllog

import (
	"cmp"
	"context"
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

// A copy of the database holds the registrations of the original's replicas, which must not be dialled. So a replica
// dials only a peer whose row it has seen change. A replica renews its row as soon as it sees a new peer, which gives
// that peer the proof within a few reads.

// Peer is another registered replica.
type Peer struct {
	Origin  uint64
	Address string // This is the replica's gossip address. It is empty if the replica has none.

	// HasRenewed says that the replica has rewritten its row since this one first saw it, and so uses this database.
	HasRenewed bool

	row string // This is the encrypted row, which differs after each renewal.
}

// followersNode is the column node of the row by which parents announce their followers. That row is no replica.
const followersNode = 0x666f6c6c6f776572

// registry is what this replica knows of rescind_peers.
type registry struct {
	wanted  chan struct{}           // A signal makes the next read of the table begin at once.
	renewed chan struct{}           // A signal says that some peer's HasRenewed has become true.
	begun   atomic.Uint64           // This many reads of the table have begun.
	latest  atomic.Pointer[listing] // The pointer is never nil.
	failure atomic.Pointer[failure] // The pointer is nil unless listing has failed since it last succeeded.

	// The lane Log.reading guards these fields.
	firstListedAt, listedAt, failedAt moment
}

// listing is the result of one read of rescind_peers. It is immutable.
type listing struct {
	number   uint64
	peers    []Peer // The peers are sorted by their origins.
	hasSelf  bool
	ahead    time.Duration // The fastest clock of the peers is this far ahead of this replica's, or 0.
	replaced chan struct{} // This channel is closed when there is a later listing.

	hasFollowers bool // Logouts must wait for followers.
}

func (r *registry) init() {
	r.wanted = make(chan struct{}, 1)
	r.renewed = make(chan struct{}, 1)
	r.latest.Store(&listing{replaced: make(chan struct{})})
}

// Peers returns the other replicas that were registered a few seconds ago. The caller must not change the result.
func (l *Log) Peers() []Peer { return l.registry.latest.Load().peers }

// PeerRenewed returns a channel that gets a value when a peer's HasRenewed has become true. It has one receiver.
func (l *Log) PeerRenewed() <-chan struct{} { return l.registry.renewed }

// IsRegistered reports whether Peers holds that replica.
func (l *Log) IsRegistered(origin uint64) bool {
	_, isFound := l.registry.latest.Load().find(origin)
	return isFound
}

func (l *listing) find(origin uint64) (_ Peer, isFound bool) {
	i, isFound := slices.BinarySearchFunc(l.peers, Peer{Origin: origin}, byOrigin)
	if !isFound {
		return Peer{}, false
	}
	return l.peers[i], true
}

func byOrigin(a, b Peer) int { return cmp.Compare(a.Origin, b.Origin) }

// CurrentPeers is like Peers, but waits for a read that begins after the call. Concurrent calls share that read. It
// returns false if ctx ends first. It also returns false if this replica's own row is missing, because the table may
// then have lost the rows of other replicas too. It returns false if there are followers, which acknowledge nothing.
func (l *Log) CurrentPeers(ctx context.Context) (_ []Peer, isComplete bool) {
	if l.registry.latest.Load().hasFollowers {
		return nil, false
	}

	before := l.registry.begun.Load()
	signal(l.registry.wanted)
	for {
		latest := l.registry.latest.Load()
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

// awaitsRenewal reports whether this replica is new, and has a peer that it may not dial yet.
func (l *Log) awaitsRenewal(now time.Duration) bool {
	isUnproven := func(p Peer) bool { return p.Address != "" && !p.HasRenewed }
	isNew := l.registry.firstListedAt.isAfter(now - meetFor)
	if !isNew || l.cfg.Address() == "" {
		return false
	}
	return slices.ContainsFunc(l.Peers(), isUnproven)
}

// readRegistry publishes a new listing. The caller holds the lane for reading.
func (l *Log) readRegistry(ctx context.Context) error {
	r := &l.registry
	began := l.cfg.Steady()
	next := &listing{number: r.begun.Add(1), replaced: make(chan struct{})}
	var leads []time.Duration

	var node, databaseTime int64
	var data []byte
	before := l.cfg.Now()
	rows, err := l.db.query(ctx, readPeers, nil, []any{&node, &data, &databaseTime}, func() error {
		if uint64(node) == l.identity.Origin {
			next.hasSelf = true
			return nil
		}
		if node == followersNode {
			next.hasFollowers = true
			return nil
		}
		plain, _ := l.unseal(data) // A replica with an unreadable row still answers checks.
		peer := decodeRegistration(plain)
		next.peers = append(next.peers, Peer{Origin: uint64(node), Address: peer.address, row: string(data)})
		leads = append(leads, peer.lead)
		return nil
	})
	if err != nil {
		return err
	}

	after := l.cfg.Now()
	r.failure.Store(nil)
	next.hasFollowers = l.followers.noteListing(next.hasFollowers, began)
	r.listedAt = momentOf(began)
	r.firstListedAt = cmp.Or(r.firstListedAt, r.listedAt)
	slices.SortFunc(next.peers, byOrigin)
	hasNewPeer, hasNewRenewal := next.compareWith(r.latest.Load())

	own := &l.ownRow
	own.change(func() {
		if rows > 0 {
			own.clock.measure(before, time.UnixMilli(databaseTime), after)
			own.clock.warnIfFar(l.cfg.Logger)
		}
		next.ahead = own.clock.behind(leads)
		if hasNewPeer && l.cfg.Address() != "" {
			own.isAsked = true
			signal(own.wake)
		}
	})
	if !next.hasSelf {
		own.markMissing()
	}

	previous := r.latest.Swap(next)
	close(previous.replaced)
	if hasNewRenewal {
		signal(r.renewed)
	}
	return nil
}

// compareWith sets HasRenewed for each peer with an address, and reports what has changed since the previous listing.
func (l *listing) compareWith(previous *listing) (hasNewPeer, hasNewRenewal bool) {
	for i, peer := range l.peers {
		before, wasListed := previous.find(peer.Origin)
		switch {
		case peer.Address == "":
		case !wasListed:
			hasNewPeer = true
		case before.HasRenewed:
			l.peers[i].HasRenewed = true
		case before.row != peer.row:
			l.peers[i].HasRenewed = true
			hasNewRenewal = true
		}
	}
	return hasNewPeer, hasNewRenewal
}
