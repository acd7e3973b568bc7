package transport

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/network/delivery"
	"rescind/internal/protocol/fleet"
)

// rememberGone is how long a member that left or died stays in the roster, unless it returns.
const rememberGone = 10 * time.Minute

// maxMembers limits the number of live members that the roster accepts from memberlist. A killed member counts as live
// for a while, so the limit exceeds that of a fleet.
const maxMembers = fleet.MaxReplicas * 6 / 5

var (
	errMoved = errors.New("a known member is reported with another address or identity, which cannot happen within " +
		"one process run")
	errTooManyMembers = errors.New("there are too many members")
)

// admits returns an error if memberlist must ignore the announcement that process n is alive: the roster is full, or
// knows n with another address or metadata. Announcements are not trusted, because any member can announce any other.
func (r *roster) admits(n *memberlist.Node) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.all[n.Name]
	switch {
	case m == nil && len(r.all) >= 2*maxMembers, m == nil && len(r.reachable()) >= maxMembers:
		return errTooManyMembers
	case m != nil && (!m.node.Addr.Equal(n.Addr) || m.node.Port != n.Port || !bytes.Equal(m.node.Meta, n.Meta)):
		return errMoved
	}
	return nil
}

// reportedGone returns the members that have reportedly left or died, except those whose node ID or address now belongs
// to another live process.
func (r *roster) reportedGone() (reportedGone []*member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.all {
		if m.peer.State != delivery.PeerAlive && m.peer.Node != 0 && !r.isReplaced(m) {
			reportedGone = append(reportedGone, m)
		}
	}
	return reportedGone
}

// hasDied reports whether m is gone, and has not announced that it leaves.
func (r *roster) hasDied(m *member) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return m.peer.State == delivery.PeerDead
}

// isReplaced reports whether another live process has the same node ID or the same address as m.
func (r *roster) isReplaced(m *member) bool {
	return slices.ContainsFunc(r.reachable(), m.overlaps)
}

// overlaps reports whether o is a different process with the same node ID or the same address as m.
func (m *member) overlaps(o *member) bool {
	return o != m && (o.peer.Node == m.peer.Node || o.addr == m.addr)
}

// revive restores a member that was reported gone but has since answered a connectivity test (path check). It returns
// false if the member is already alive again, or if another process has replaced it.
func (r *roster) revive(gone *member, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := gone.node.Name
	if r.all[name] != gone || gone.peer.State == delivery.PeerAlive || r.isReplaced(gone) {
		return false
	}
	delete(r.goodbyes, name)
	r.seq++
	m := &member{node: gone.node, addr: gone.addr, peer: gone.peer, seq: r.seq, revived: true}
	m.peer.State, m.peer.Since = delivery.PeerAlive, now
	r.all[name] = m
	r.publish()
	return true
}

// member is one process in memberlist's member table. Each process joins under its own memberlist name (see
// uniqueName), so a restarted node is a new member, and the entry of its previous process times out.
type member struct {
	peer delivery.Peer // roster.mu guards State and Since. The other fields never change.
	node *memberlist.Node
	addr netip.AddrPort
	seq  int64 // If entries share a node ID or an address, the highest seq wins. roster.mu guards seq.
	lane lane

	revived bool // Memberlist considers the member gone, but it answered a connectivity test (see revive).

	path         atomic.Pointer[delivery.Path] // the result of the latest path check, or nil
	checkAt      atomic.Int64                  // the time of the next path check, in Unix nanoseconds
	inconclusive atomic.Int32                  // the number of consecutive inconclusive checks
	blocked      atomic.Int32                  // the number of consecutive checks that found a path blocked
	urgent       atomic.Bool                   // The member was reported gone, and no check has started since.
}

// end records that m has left or died. The report may be false, so end schedules a connectivity test (path check) to
// verify it. The caller must hold roster.mu.
func (m *member) end(state delivery.PeerState, now time.Time) {
	m.peer.State, m.peer.Since = state, now
	m.checkAt.Store(now.Add(firstCheckDelay).UnixNano())
	m.urgent.Store(true)
}

// roster tracks the other members. Memberlist's own list is not enough: it does not distinguish a departure from a
// crash, and reading it needs a lock that memberlist holds during its callbacks.
type roster struct {
	mu  sync.Mutex // mu guards the fields below. Nothing is sent while it is held.
	all map[string]*member
	seq int64
	// goodbyes holds the time at which each process announced that it was leaving, by memberlist name. It is separate
	// from the map all, because a goodbye may arrive before memberlist reports that the process joined.
	goodbyes map[string]time.Time

	// watches holds the state of each process's watch, by memberlist name. A watch outlives the entry of a member that
	// dies and returns.
	watches map[string]watch

	reach atomic.Pointer[[]*member] // an immutable list of live members, newest first, one for each address
}

// join adds a new or returning member. The result old is the previous entry of the same process, if any. The result
// ended lists the entries that join has marked dead, because the new member has their node ID or address. Only revived
// entries are ended this way: those that memberlist considers gone, but that answered a connectivity test. join copies
// n, which belongs to memberlist.
func (r *roster) join(n *memberlist.Node, now time.Time) (old *member, ended []*member, err error) {
	node := *n
	id, name, err := parseMetadata(node.Meta)
	if err != nil {
		name = node.Name
	}
	ip, _ := netip.AddrFromSlice(node.Addr) // Memberlist has validated the address.
	m := &member{
		node: &node, addr: netip.AddrPortFrom(ip.Unmap(), node.Port),
		peer: delivery.Peer{Node: id, Name: name, Address: node.Address(), State: delivery.PeerAlive, Since: now},
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.prune(now)
	if _, left := r.goodbyes[node.Name]; left {
		m.peer.State = delivery.PeerLeft
	}
	old = r.all[node.Name]
	r.seq++
	m.seq = r.seq
	// Memberlist accepts replayed messages, so the report that a dead process has returned may be false. If a live
	// entry has the same node ID or address, the returning process gets a negative seq, so that messages keep going to
	// the live entry.
	//
	// The exception is a live entry that has both the same node ID and the same address, and is alive only because a
	// connectivity test revived it. That entry may belong to an earlier, dead process of the same node, and the
	// returning process may have answered the test in its place.
	competes := func(o *member) bool {
		mayBePredecessor := o.revived && o.peer.Node == id && o.addr == m.addr
		return o.overlaps(m) && !mayBePredecessor
	}
	if old != nil && old.peer.State != delivery.PeerAlive && slices.ContainsFunc(r.reachable(), competes) {
		m.seq = -m.seq
	}
	r.all[node.Name] = m
	takesOver := m.seq > 0 && m.peer.State == delivery.PeerAlive
	for _, o := range r.all {
		if takesOver && o.revived && o.peer.State == delivery.PeerAlive && o.overlaps(m) {
			o.end(delivery.PeerDead, now) // The new process has taken over o's node ID or address.
			ended = append(ended, o)
		}
	}
	if old == nil && takesOver && len(ended) == 0 {
		r.publishNewest(m)
	} else {
		r.publish()
	}
	return old, ended, err
}

// publishNewest is a faster publish after m alone has joined. A starting replica calls it once for each member.
func (r *roster) publishNewest(m *member) {
	alive := slices.DeleteFunc(slices.Concat([]*member{m}, r.reachable()), func(o *member) bool {
		return o != m && o.peer.Address == m.peer.Address
	})
	r.reach.Store(&alive)
}

// gone marks a member as dead, unless it has announced that it leaves.
func (r *roster) gone(name string, now time.Time) *member {
	return r.mark(name, delivery.PeerDead, now)
}

// goodbye marks a member as having left. The goodbye frame may arrive before or after memberlist reports the member
// dead, and even before memberlist reports that it joined.
func (r *roster) goodbye(name string, now time.Time) *member {
	return r.mark(name, delivery.PeerLeft, now)
}

// mark sets the state of a member. It returns the member if the state changed, and nil otherwise.
func (r *roster) mark(name string, state delivery.PeerState, now time.Time) *member {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.all[name]
	if state == delivery.PeerLeft && len(r.goodbyes) < maxMembers {
		r.goodbyes[name] = now
	}
	if m == nil || m.peer.State == delivery.PeerLeft || m.peer.State == state {
		return nil
	}
	m.end(state, now)
	r.publish()
	return m
}

// prune removes the members that have been gone for longer than rememberGone. The caller must hold r.mu.
func (r *roster) prune(now time.Time) {
	for name, m := range r.all {
		if m.peer.State != delivery.PeerAlive && now.Sub(m.peer.Since) > rememberGone {
			delete(r.all, name)
		}
	}
	for name, at := range r.goodbyes {
		if now.Sub(at) > rememberGone {
			delete(r.goodbyes, name)
		}
	}
	maps.DeleteFunc(r.watches, func(name string, _ watch) bool { return r.all[name] == nil })
}

// publish rebuilds the list of live members that roster.reachable returns. A node that restarts at the same address has
// two entries until memberlist detects the crash, and publish keeps only the newer one. The caller must hold r.mu.
func (r *roster) publish() {
	alive := make([]*member, 0, len(r.all))
	for _, m := range r.all {
		if m.peer.State == delivery.PeerAlive {
			alive = append(alive, m)
		}
	}
	slices.SortFunc(alive, func(a, b *member) int { return cmp.Compare(b.seq, a.seq) })
	seen := make(map[string]bool, len(alive))
	alive = slices.DeleteFunc(alive, func(m *member) bool {
		again := seen[m.peer.Address]
		seen[m.peer.Address] = true
		return again
	})
	r.reach.Store(&alive)
}

// reachable returns the members to send to. The caller must not modify the result.
func (r *roster) reachable() []*member { return *r.reach.Load() }

// has reports whether a live member has the given IP address.
func (r *roster) has(a netip.Addr) bool {
	return slices.ContainsFunc(r.reachable(), func(m *member) bool { return m.addr.Addr() == a })
}

// find returns the newest live member with the given node ID, or nil.
func (r *roster) find(node delivery.Node) *member {
	for _, m := range r.reachable() {
		if m.peer.Node == node && node != 0 {
			return m
		}
	}
	return nil
}

// peers returns all members, sorted by name. It omits a departed or dead member if its node is alive again.
func (r *roster) peers(now time.Time) []delivery.Peer {
	r.mu.Lock()
	r.prune(now)
	peers := make([]delivery.Peer, 0, len(r.all))
	back := make(map[delivery.Node]bool, len(r.all))
	for _, m := range r.all {
		peers = append(peers, m.peer)
		back[m.peer.Node] = back[m.peer.Node] || m.peer.State == delivery.PeerAlive
	}
	r.mu.Unlock()
	peers = slices.DeleteFunc(peers, func(p delivery.Peer) bool {
		return p.State != delivery.PeerAlive && p.Node != 0 && back[p.Node]
	})
	slices.SortFunc(peers, func(a, b delivery.Peer) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Address, b.Address))
	})
	return peers
}

// leave empties the roster. It returns the members that were alive or reported dead, but not those that had announced
// that they leave.
func (r *roster) leave() (known []*member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.all {
		if m.peer.State != delivery.PeerLeft {
			known = append(known, m)
		}
	}
	clear(r.all)
	r.publish()
	return known
}

func newRoster() *roster {
	r := &roster{all: map[string]*member{}, goodbyes: map[string]time.Time{}, watches: map[string]watch{}}
	r.reach.Store(new([]*member))
	return r
}
