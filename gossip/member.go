package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Member is another node as this one sees it.
type Member struct {
	Origin Origin
	Name   string
	Epoch  uint64

	// Protocol is the version that this node speaks with it; 0 before its first heartbeat.
	Protocol int

	// These are the fields of the same names in the member's latest Heartbeat.
	ReadsLegacy, EnforcesSuspensions, FeedsOutdated bool

	Alive  bool          // heard within a few heartbeats
	Left   bool          // said that it goes
	Echoes bool          // has answered a heartbeat of ours
	Heard  time.Duration // since its last heartbeat

	// Staleness says how long ago at the most the member acknowledged
	// something that is not known here. It is meaningful if Known.
	Staleness time.Duration
	Known     bool

	// Skew is by how much its wall clock is ahead of ours, give or take SkewError.
	// Both are 0 until they are measured.
	Skew, SkewError time.Duration

	// Counts says that it counts in the bound, as whoever has echoed a heartbeat of ours
	// does; of a named member that its folder is whole, so that majorities may be
	// made with it.
	Counts bool

	// Copied says that within the last quarter of an hour two processes have run from copies
	// of its folder, by the word of the one that gave way.
	Copied bool

	Behind uint64 // its records announced and not yet received
	Acked  uint64 // our records that it has committed
}

// Members lists the other nodes by name.
func (c *Core) Members(now time.Duration) []Member {
	if c.named != nil {
		return c.namedMembers(now)
	}
	members := make([]Member, 0, len(c.peers.byOrigin))
	for _, p := range c.peers.all() {
		counts := c.counts(now, p)
		if !c.listed(now, p) || !counts && !(p.speaking(now)) {
			continue
		}
		m := p.member(now)
		m.Counts = counts
		members = append(members, m)
	}
	for _, d := range c.departed {
		if d.shown && now-d.heardAt <= c.cfg.ForgetAfter {
			members = append(members, Member{
				Origin: d.origin, Name: d.name, Epoch: d.at.Epoch, Left: true, Heard: max(0, now-d.heardAt),
			})
		}
	}
	slices.SortFunc(members, func(a, b Member) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Origin, b.Origin))
	})
	return members
}

// Remove stops listing the unreachable members that have this name or origin, as if
// Config.ForgetAfter had passed. It changes this node alone: no message can remove a member.
// What is held of their streams stays, and each is listed again by its own next heartbeat.
func (c *Core) Remove(now time.Duration, name string) error {
	if c.named != nil {
		return errors.New("cannot be removed this way, because cluster.members is set; remove it from cluster.members")
	}
	err := fmt.Errorf("%.80q is not an unreachable member of this node; 'rescind members' lists them", name)
	for _, p := range c.peers.all() {
		switch {
		case p.shown() != name && p.origin.String() != name:
		case p.fromDisk || !p.alive(now):
			p.removed, c.notedAt, err = true, now-persistView, nil
		case err != nil:
			err = fmt.Errorf("%.80q is reachable; stop it first", name)
		}
	}
	return err
}

// shown is what people are told of p: its name, or before a heartbeat of its has said
// that, its origin.
func (p *peer) shown() string {
	if p.name == "" {
		return p.origin.String()
	}
	return p.name
}

func (p *peer) member(now time.Duration) Member {
	return Member{
		Origin: p.origin, Name: p.shown(), Epoch: p.epoch, Protocol: p.protocol(),
		ReadsLegacy:         p.latestHeartbeat().ReadsLegacy,
		EnforcesSuspensions: p.latestHeartbeat().EnforcesSuspensions, FeedsOutdated: p.latestHeartbeat().FeedsOutdated,
		Alive: p.alive(now), Left: p.left, Echoes: p.echoes, Heard: max(0, now-p.heardAt),
		Staleness: now - p.asOf, Known: p.proven,
		Skew: p.skew.estimate(), SkewError: p.skew.uncertainty(),
		Copied: p.clone.isRecent(now),
		Behind: p.head - min(p.head, p.received), Acked: p.acked,
	}
}

// namedMembers lists the other names of the list, met or not.
func (c *Core) namedMembers(now time.Duration) (members []Member) {
	for _, name := range c.named.quorum.Names() {
		if name == c.named.self {
			continue
		}
		m := Member{Name: name}
		if p := c.memberNamed(name); p != nil {
			m = p.member(now)
			m.Counts = p.named.roll.IsVoter() && p.incarnation() == c.named.want.Known[name]
			m.Known = p.named.proof != nil
			if m.Known {
				m.Staleness = now - p.named.proof.asOf
			}
		}
		members = append(members, m)
	}
	return members
}

// Staleness returns as of when this node is complete: all that any listed
// member had acknowledged by then is held here. A member that left no longer
// counts, once all that it had is here; one that fell silent does, since it may
// go on acknowledging behind a partition. With no member to list, that is now,
// unless the others fell silent one after the other: a node that has lost
// everybody knows nothing. known is false then, and while a listed member has
// proven nothing.
//
// The proof is an echo: a member's heartbeat that names our heartbeat n and its own head
// h was sent after it received n. Whatever it acknowledged before we sent n
// has a number up to h. So once we hold all up to h, we are complete as of the
// sending of n, on our clock alone. Nothing is concluded from the mere receipt
// of a heartbeat, which may be late or replayed.
//
// Among named members it is as of when all that a majority acknowledged is held
// here, whoever has fallen silent.
func (c *Core) Staleness(now time.Duration) (asOf time.Duration, known bool) {
	if c.named != nil {
		if c.named.quorum.IsMajority(c.named.quorum.SetOf(c.named.self)) && c.named.bounded {
			return now, true // alone
		}
		return c.named.bound, c.named.bounded
	}
	asOf, known = now, true
	counting, lost := 0, false // lost: of them, or of who is heard and has not echoed us, nothing is known
	gone := len(c.aside) > 0
	for _, p := range c.peers.all() {
		switch {
		case !c.counts(now, p):
			lost = lost || p.speaking(now)
		case p.removed, p.left && p.based && p.received >= p.head:
			gone = true
		case !c.listed(now, p):
			lost = lost || !p.left && !p.logged
		default:
			counting++
			asOf = min(asOf, p.asOf)
			known = known && p.proven
		}
	}
	// Where all have left, one may have come back meanwhile.
	return asOf, known && (counting > 0 || !lost && (!gone || c.Synced()))
}
