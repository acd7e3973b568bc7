package gossiptest

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
)

// check verifies the invariants of one node. Invariants that the mere passage of time can violate are verified only
// every few ticks.
func (s *Sim) check(n *node) error {
	if n.changed {
		n.changed, n.vector = false, true
		if err := s.checkChanged(n); err != nil {
			return err
		}
	}
	// Checking every fifth tick is enough: if a version vector entry wrongly decreases, it stays too low for more than
	// five ticks.
	if n.vector && s.now%(5*tick) == 0 {
		n.vector = false
		if err := s.checkVector(n); err != nil {
			return err
		}
	}
	if s.now%(50*tick) == 0 {
		if err := errors.Join(s.checkKept(n), s.checkRefused(n)); err != nil {
			return err
		}
	}
	if s.now%(500*tick) == 0 {
		return s.checkTrue(n)
	}
	return nil
}

// checkChanged verifies the invariants that an input to the node can violate.
func (s *Sim) checkChanged(n *node) error {
	s.confirm(n)
	n.lacks = slices.DeleteFunc(n.lacks, func(a acked) bool { return s.holds(n, a) })
	if n.core.Clones().Superseded() && !n.ghost {
		return fmt.Errorf("at %v: n%d stops, and no other process has its data directory", s.now, n.index)
	}
	if err := s.checkStaleness(n); err != nil {
		return err
	}
	return s.checkReady(n)
}

// holds reports whether node n enforces the given revocation. It also returns true if no node needs to enforce it,
// because it has expired or an injected fault has lost or skipped it.
func (s *Sim) holds(n *node, a acked) bool {
	d := a.record.Digest
	return n.refuses(a.record) || !s.required(a.record) || s.lost[d] || s.skipped[d]
}

func (n *node) refuses(r rescind.Record) bool {
	return n.set.Refuses(r)
}

// required reports whether nodes must still keep r. They must while a token that r revokes could pass a verifier's
// expiry check, with the largest leeway.
func (s *Sim) required(r rescind.Record) bool { return s.trueTime() <= r.ExpiresAt.Add(required) }

// checkVector verifies that a node's version vector, in memory and on disk, covers everything that the node has ever
// acknowledged (rule W2 in gossip/rules.go).
func (s *Sim) checkVector(n *node) error {
	held := n.core.Held()
	for i := range s.nodes {
		at := n.disk.promised[s.nodes[i].origin]
		if at.Epoch == 0 {
			continue
		}
		if n.disk.watermarks[s.nodes[i].origin].Before(at) {
			return fmt.Errorf("at %v: n%d acknowledged %v of n%d; its disk says %v",
				s.now, n.index, at, i, n.disk.watermarks[s.nodes[i].origin])
		}
		for _, h := range held {
			if h.Origin == s.nodes[i].origin && h.Entry.Before(at) {
				return fmt.Errorf("at %v: n%d acknowledged %v of n%d and says that it holds %+v", s.now, n.index, at, i, h)
			}
		}
	}
	return nil
}

// checkedAgain limits the work of checkAcks. For each acknowledgement, checkAcks verifies the newly acknowledged
// records, and at most this many that it has verified before. Without the limit, a long stream would take quadratic
// time.
const checkedAgain = 256

// checkAcks verifies the acknowledgements that n has received (rule W1 in gossip/rules.go). Each sender must have the
// acknowledged records on its disk. The sender's stored position in n's stream, the watermark, must cover them too.
func (s *Sim) checkAcks(n *node, acks []gossip.PeerAck) error {
	for _, a := range acks {
		peer := s.byOrigin(a.Origin)
		if peer == nil {
			continue // The sender's data directory has been replaced.
		}
		at := gossip.Position{Epoch: n.disk.epoch, Seq: a.Seq}
		var checked uint64
		if before := peer.disk.promised[n.origin]; before.Epoch == at.Epoch {
			checked = min(before.Seq, a.Seq)
		}
		switch {
		case !peer.disk.watermarks[n.origin].Before(at):
			if peer.disk.promised[n.origin].Before(at) {
				peer.disk.promised[n.origin], peer.changed = at, true
			}
		case peer.rolledBack[n.origin].Before(at):
			return fmt.Errorf("at %v: n%d acknowledged %v of n%d; its watermark there is %v",
				s.now, peer.index, at, n.index, peer.disk.watermarks[n.origin])
		default:
			continue // The sender had committed the records before its directory was rolled back.
		}
		for _, r := range n.own[checked-min(checked, checkedAgain) : a.Seq] {
			if !peer.disk.refuses(r) && !s.lost[r.Digest] && !s.skipped[r.Digest] {
				return fmt.Errorf("at %v: n%d acknowledged %d records of n%d; %v is not on its disk",
					s.now, peer.index, a.Seq, n.index, r.Digest)
			}
		}
	}
	return nil
}

// checkStaleness verifies a node's staleness bound, which is the node's claim to be complete as of some time. The claim
// covers certain members. The node must hold every record that those members acknowledged before that time, even if a
// member has since left and returned.
func (s *Sim) checkStaleness(n *node) error {
	asOf, known := n.core.Staleness(s.now)
	if !known || len(n.lacks) == 0 {
		return nil
	}
	if s.opt.Named {
		return s.checkBound(n, asOf)
	}
	if !slices.ContainsFunc(n.lacks, func(a acked) bool { return a.at < asOf }) {
		return nil
	}
	const any = math.MaxUint64
	listed := map[int]uint64{n.index: any} // the highest epoch of each node that the bound covers
	for _, m := range n.core.Members(s.now) {
		if p := s.byOrigin(m.Origin); p != nil && m.Counts {
			listed[p.index] = any
		}
	}
	for _, a := range n.lacks {
		if a.at < asOf && a.place.Epoch <= listed[a.node] {
			return fmt.Errorf("at %v: n%d claims to be complete as of %v but lacks %v, acknowledged by n%d at %v",
				s.now, n.index, asOf, a.record.Digest, a.node, a.at)
		}
	}
	return nil
}

// checkReady verifies a node n that has just caught up. When n started, the simulator noted which records each other
// node had on its disk. n must now hold all noted records of at least one of those nodes.
func (s *Sim) checkReady(n *node) error {
	if n.others == nil || !n.core.Synced() {
		return nil
	}
	others := n.others
	n.others = nil
	for _, held := range others {
		if !slices.ContainsFunc(held, func(a acked) bool { return !s.holds(n, a) }) {
			return s.checkHeard(n)
		}
	}
	return fmt.Errorf("at %v: n%d has synchronised and holds less than any other node claimed when it started",
		s.now, n.index)
}

// checkKept verifies that a node keeps each record that it has received for as long as a token that the record covers
// could still be accepted.
func (s *Sim) checkKept(n *node) error {
	lacks := make(map[acked]bool, len(n.lacks))
	for _, a := range n.lacks {
		lacks[a] = true
	}
	for _, a := range s.acked {
		if !lacks[a] && !s.holds(n, a) {
			return fmt.Errorf("at %v: n%d has forgotten %v, acknowledged by n%d at %v, %v before its time",
				s.now, n.index, a.record.Digest, a.node, a.at,
				time.Duration(a.record.ExpiresAt.Add(required)-s.trueTime())*time.Millisecond)
		}
	}
	return nil
}

// checkTrue verifies that a node holds no record that was never written.
func (s *Sim) checkTrue(n *node) error {
	records, _, done := n.set.Scan(rescind.Digest{}, len(s.written)+1+len(n.set.Withdrawals()))
	for _, r := range records {
		if written, ok := s.written[r.Digest]; !ok || written.Join(r) != written {
			return fmt.Errorf("at %v: n%d holds %v, which nobody revoked", s.now, n.index, r)
		}
	}
	if !done {
		return fmt.Errorf("at %v: n%d holds more than all that was revoked", s.now, n.index)
	}
	return nil
}

// converged returns nil if all nodes are running, have caught up, have a small staleness bound, and hold the same
// records. These must include all acknowledged records, in memory and on disk.
func (s *Sim) converged() error {
	if s.opt.Change > 0 {
		return errors.New("a change of the list of members is not in effect")
	}
	if s.opt.Edit > 0 && !s.resized() {
		return fmt.Errorf("the list is not %v:%s", s.setting(), s.storedLists())
	}
	for _, n := range s.remaining() {
		if n.core == nil {
			return fmt.Errorf("n%d is down", n.index)
		}
		if !n.core.Synced() {
			q, _ := n.core.Named().Quorum(s.now)
			return fmt.Errorf("n%d has not synchronised: %s %q", n.index, q.Blocked, q.Notes)
		}
		if asOf, known := n.core.Staleness(s.now); !known || s.now-asOf > s.usualStaleness() {
			return fmt.Errorf("n%d can't state its staleness, or only %v", n.index, s.now-asOf)
		}
		for _, a := range s.acked {
			stored, refused := n.disk.refuses(a.record), n.refuses(a.record)
			if !(stored && refused) && s.required(a.record) && !s.lost[a.record.Digest] && !s.unfindable(a.record) {
				return fmt.Errorf("n%d lacks %v, acknowledged by n%d at %v (in memory %v, on disk %v)",
					n.index, a.record.Digest, a.node, a.at, refused, stored)
			}
		}
		if err := s.checkLatestWins(n); err != nil {
			return err
		}
	}
	return s.equal()
}

// unfindable reports whether r is beyond repair. That happens if an injected fault (Options.Skip) made a node drop r,
// and every data directory that did hold r has been replaced.
func (s *Sim) unfindable(r rescind.Record) bool {
	return s.opt.Named && s.skipped[r.Digest] &&
		!slices.ContainsFunc(s.remaining(), func(n *node) bool { return n.refuses(r) })
}

// refuses reports whether the records on the disk revoke every token that r revokes.
func (d disk) refuses(r rescind.Record) bool {
	held := d.records[r.Digest]
	return held.Join(r) == held || d.records[withdrawn(r.Digest.Issuer())].Replaces(r)
}

// usualStaleness returns an upper limit on the staleness bound in a cluster without faults. A heartbeat may carry only
// a part of the sender's version vector, so a node may wait several heartbeats for the part that echoes its own
// heartbeat.
func (s *Sim) usualStaleness() time.Duration {
	turns := 1
	if s.opt.HeartbeatEntries > 0 {
		turns = (len(s.nodes) + s.opt.HeartbeatEntries - 1) / s.opt.HeartbeatEntries
	}
	return time.Duration(3+turns) * gossip.HeartbeatEvery
}

// equal returns nil if all nodes hold the same records. It ignores records that some nodes may already have deleted as
// expired.
func (s *Sim) equal() error {
	from := recordfmt.Bound{Bucket: recordfmt.FirstUnswept(s.trueTime(), s.opt.Skew)}
	g := recordfmt.Range{From: from, To: recordfmt.End}
	nodes := s.remaining()
	first := nodes[0].set.SumRange(g)
	for _, n := range nodes[1:] {
		if sum := n.set.SumRange(g); sum != first {
			return fmt.Errorf("n%d holds other records than n0: %d and %d", n.index, sum.Count, first.Count)
		}
	}
	return nil
}
