package transport

import (
	"bytes"
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// rememberGone is how long a member that left or died stays listed, unless it
// comes back.
const rememberGone = 10 * time.Minute

// maxMembers bounds the members of which others tell.
const maxMembers = 1100

var (
	errMoved = errors.New("a known member is reported with another address or identity, which cannot happen within " +
		"one process run")
	errRoom = errors.New("there are too many members")
)

// admits returns why what somebody says of a process is not taken. Any member can say it of any other.
func (r *roster) admits(n *memberlist.Node) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.all[n.Name]
	switch {
	case m == nil && len(r.all) >= 2*maxMembers, m == nil && len(r.reachable()) >= maxMembers:
		return errRoom
	case m != nil && (!m.node.Addr.Equal(n.Addr) || m.node.Port != n.Port || !bytes.Equal(m.node.Meta, n.Meta)):
		return errMoved
	}
	return nil
}

// missed returns the members that are gone by others' word, and whose node is not there as another process.
func (r *roster) missed() (missed []*member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.all {
		if m.peer.State != PeerAlive && m.peer.Node != 0 && !r.elsewhere(m) {
			missed = append(missed, m)
		}
	}
	return missed
}

// elsewhere reports whether m's node, or another one at its address, is reachable as another process.
func (r *roster) elsewhere(m *member) bool {
	return slices.ContainsFunc(r.reachable(), m.overlaps)
}

// overlaps reports whether o is another process of the same node, or at the same address.
func (m *member) overlaps(o *member) bool {
	return o != m && (o.peer.Node == m.peer.Node || o.addr == m.addr)
}

// back takes in a member again that others have for gone, and that has answered. It returns false where
// nobody has it for gone by now, or its node is there as another process.
func (r *roster) back(gone *member, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := gone.node.Name
	if r.all[name] != gone || gone.peer.State == PeerAlive || r.elsewhere(gone) {
		return false
	}
	delete(r.leaver, name)
	r.seq++
	m := &member{node: gone.node, addr: gone.addr, peer: gone.peer, seq: r.seq, found: true}
	m.peer.State, m.peer.Since = PeerAlive, now
	r.all[name] = m
	r.publish()
	return true
}

// member is one process in memberlist's view. Each process joins under a
// memberlist name of its own (see uniqueName), so a restarted node is a new
// member and its predecessor goes away by itself.
type member struct {
	peer Peer // State and Since are guarded by roster.mu, the rest is fixed
	node *memberlist.Node
	addr netip.AddrPort
	seq  int64 // order of appearance; negative: behind all others, see join
	lane lane

	found bool // memberlist has it for gone, and it answers: see back

	path    atomic.Pointer[Path] // nil: not checked yet
	checkAt atomic.Int64         // when the path is checked next, in Unix nanoseconds
	unsure  atomic.Int32         // checks in a row that had no result
	urgent  atomic.Bool          // it has ended, and no check has begun since
}

// end takes note that m has left or died. That may be untrue, so it is checked soon. roster.mu is held.
func (m *member) end(state PeerState, now time.Time) {
	m.peer.State, m.peer.Since = state, now
	m.checkAt.Store(now.Add(firstLook).UnixNano())
	m.urgent.Store(true)
}

// roster keeps the other members. memberlist's own list does not tell a member
// that left from one that died, and is reached only by a lock that is held
// during its callbacks.
type roster struct {
	mu     sync.Mutex // guards the fields below; nothing is sent under it
	all    map[string]*member
	seq    int64
	leaver map[string]time.Time // said goodbye before we heard of their joining

	reach atomic.Pointer[[]*member] // alive, newest first, one per address; never modified
}

// join takes in a member that is alive, new or back. It returns the entry of the same process that it
// replaces, if any, and the found members that it ends. n is memberlist's and only lent.
func (r *roster) join(n *memberlist.Node, now time.Time) (old *member, ended []*member, err error) {
	node := *n
	id, name, err := parseMetadata(node.Meta)
	if err != nil {
		name = node.Name
	}
	ip, _ := netip.AddrFromSlice(node.Addr) // memberlist has checked it
	m := &member{
		node: &node, addr: netip.AddrPortFrom(ip.Unmap(), node.Port),
		peer: Peer{Node: id, Name: name, Address: node.Address(), State: PeerAlive, Since: now},
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.prune(now)
	if _, left := r.leaver[node.Name]; left {
		m.peer.State = PeerLeft
	}
	old = r.all[node.Name]
	r.seq++
	m.seq = r.seq
	// Memberlist accepts a replayed message every time, so a process that returns must not displace a live one.
	// A found member with the same node and address does not count. It may be this process's dead predecessor,
	// revived by a path check that this process answered.
	rival := func(o *member) bool { return o.overlaps(m) && !(o.found && o.peer.Node == id && o.addr == m.addr) }
	if old != nil && old.peer.State != PeerAlive && slices.ContainsFunc(r.reachable(), rival) {
		m.seq = -m.seq
	}
	r.all[node.Name] = m
	for _, o := range r.all {
		if m.seq > 0 && m.peer.State == PeerAlive && o.found && o.peer.State == PeerAlive && o.overlaps(m) {
			o.end(PeerDead, now) // this process has its node or its address now
			ended = append(ended, o)
		}
	}
	r.publish()
	return old, ended, err
}

// gone marks a member dead, unless it had said goodbye.
func (r *roster) gone(name string, now time.Time) *member { return r.mark(name, PeerDead, now) }

// goodbye marks a member left. It may come before memberlist's own news of the
// leaving, which looks like that of a death, or after it, or before the news
// of the joining.
func (r *roster) goodbye(name string, now time.Time) *member { return r.mark(name, PeerLeft, now) }

// mark returns the member if its state changed.
func (r *roster) mark(name string, state PeerState, now time.Time) *member {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.all[name]
	if state == PeerLeft && len(r.leaver) < 1000 {
		r.leaver[name] = now
	}
	if m == nil || m.peer.State == PeerLeft || m.peer.State == state {
		return nil
	}
	m.end(state, now)
	r.publish()
	return m
}

// prune forgets members that went away long ago. r.mu is held.
func (r *roster) prune(now time.Time) {
	for name, m := range r.all {
		if m.peer.State != PeerAlive && now.Sub(m.peer.Since) > rememberGone {
			delete(r.all, name)
		}
	}
	for name, at := range r.leaver {
		if now.Sub(at) > rememberGone {
			delete(r.leaver, name)
		}
	}
}

// publish rebuilds what senders read. r.mu is held. A node that crashed and
// came back at its old address is listed twice until memberlist has noticed;
// the newest stands for the address.
func (r *roster) publish() {
	alive := make([]*member, 0, len(r.all))
	for _, m := range r.all {
		if m.peer.State == PeerAlive {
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

// reachable returns the members to send to; the caller must not modify it.
func (r *roster) reachable() []*member { return *r.reach.Load() }

// has reports whether a member is reached at the address.
func (r *roster) has(a netip.Addr) bool {
	return slices.ContainsFunc(r.reachable(), func(m *member) bool { return m.addr.Addr() == a })
}

// find returns the newest reachable member of node, or nil.
func (r *roster) find(node Node) *member {
	for _, m := range r.reachable() {
		if m.peer.Node == node && node != 0 {
			return m
		}
	}
	return nil
}

// peers lists every member, by name. Of those that went away it leaves out the
// ones whose node is alive again.
func (r *roster) peers(now time.Time) []Peer {
	r.mu.Lock()
	r.prune(now)
	peers := make([]Peer, 0, len(r.all))
	back := make(map[Node]bool, len(r.all))
	for _, m := range r.all {
		peers = append(peers, m.peer)
		back[m.peer.Node] = back[m.peer.Node] || m.peer.State == PeerAlive
	}
	r.mu.Unlock()
	peers = slices.DeleteFunc(peers, func(p Peer) bool { return p.State != PeerAlive && p.Node != 0 && back[p.Node] })
	slices.SortFunc(peers, func(a, b Peer) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Address, b.Address))
	})
	return peers
}

// leave forgets everybody, and returns who was there but had not left.
func (r *roster) leave() (known []*member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.all {
		if m.peer.State != PeerLeft {
			known = append(known, m)
		}
	}
	clear(r.all)
	r.publish()
	return known
}

func newRoster() *roster {
	r := &roster{all: make(map[string]*member), leaver: make(map[string]time.Time)}
	r.reach.Store(new([]*member))
	return r
}
