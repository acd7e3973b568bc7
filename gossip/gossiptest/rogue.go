package gossiptest

import (
	"math"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/identity"
	"rescind/internal/recordfmt"
)

type lie struct {
	name string
	say  func(s *Sim, n *node) []gossip.Message
}

// lies lists the false messages that a rogue can send about a member n. A rogue is a simulated attacker that has the
// cluster key, but no member's identity key. The cluster must withstand every lie: no node may stop, lose a member, or
// become unable to state a staleness bound or to get ready.
var lies = []lie{
	{"a leave in another's name, of an epoch that nobody reaches", func(s *Sim, n *node) []gossip.Message {
		return []gossip.Message{s.forged(n, huge, &gossip.Leave{})}
	}},
	{"a leave in another's name, of its true epoch", func(s *Sim, n *node) []gossip.Message {
		return []gossip.Message{s.forged(n, n.disk.epoch, &gossip.Leave{})}
	}},
	{"a heartbeat in another's name", func(s *Sim, n *node) []gossip.Message {
		return []gossip.Message{s.forged(n, huge, &gossip.Heartbeat{N: 1, Name: n.name})}
	}},
	{"a view of another in an epoch that nobody reaches", func(s *Sim, n *node) []gossip.Message {
		return s.rogue(
			gossip.VectorEntry{
				Origin: n.origin, At: gossip.Position{Epoch: huge, Seq: huge}, Based: true, Left: true, Counts: true,
			},
		)
	}},
	{"a view that says another has left", func(s *Sim, n *node) []gossip.Message {
		return s.rogue(gossip.VectorEntry{
			Origin: n.origin, At: gossip.Position{Epoch: n.disk.epoch, Seq: 1 << 60}, Left: true,
		})
	}},
	{"a thousand invented origins", func(s *Sim, n *node) []gossip.Message {
		var views []gossip.VectorEntry
		for i := range 1000 {
			views = append(
				views,
				gossip.VectorEntry{
					Origin: gossip.Origin(1<<40 + i), At: gossip.Position{Epoch: huge, Seq: 9}, Counts: true, Echo: 1,
				},
			)
		}
		return s.rogue(views...)
	}},
	{"invented members that speak for themselves", func(s *Sim, n *node) (messages []gossip.Message) {
		for i := range 20 {
			messages = append(
				messages,
				s.signed(keyOf(i, 1<<15), &gossip.Heartbeat{N: 1, Head: 1 << 50, Previous: gossip.Position{Epoch: 3, Seq: 3}}),
			)
		}
		return messages
	}},
	{"records in another's name, beyond what it can have reached", func(s *Sim, n *node) []gossip.Message {
		return []gossip.Message{
			s.forged(n, n.disk.epoch, &gossip.Batch{First: 1 << 50, Head: math.MaxUint64}),
			s.forged(n, huge, &gossip.Batch{First: 1, Head: 9}),
			s.forged(n, n.disk.epoch, &gossip.RangeReply{Origin: n.origin, Epoch: n.disk.epoch, From: huge}),
		}
	}},
	{"records under the next numbers of another's stream", func(s *Sim, n *node) (messages []gossip.Message) {
		first := uint64(len(n.own)) + 1
		return []gossip.Message{
			s.forged(n, n.disk.epoch, &gossip.Batch{First: first, Head: first + 2, Records: s.surplus(3)}),
		}
	}},
	{"answers to requests for another's records", func(s *Sim, n *node) (messages []gossip.Message) {
		for _, by := range s.nodes {
			reply := &gossip.RangeReply{
				Origin: n.origin, Epoch: n.disk.epoch, From: uint64(len(n.own)) + 1, Records: s.surplus(3),
			}
			messages = append(messages, s.forged(by, by.disk.epoch, reply))
		}
		return messages
	}},
	{"the end of a transfer of the state", func(s *Sim, n *node) (messages []gossip.Message) {
		var views []gossip.VectorEntry
		for _, of := range s.nodes {
			at := gossip.Position{Epoch: of.disk.epoch, Seq: uint64(len(of.own)) + 3}
			views = append(views, gossip.VectorEntry{Origin: of.origin, At: at, Based: true})
		}
		for _, by := range s.nodes {
			messages = append(messages, s.forged(by, by.disk.epoch, &gossip.StateReply{Done: true, Views: views}))
		}
		return messages
	}},
	{"acknowledgements in another's name", func(s *Sim, n *node) (messages []gossip.Message) {
		for _, of := range s.nodes {
			messages = append(
				messages,
				s.forged(n, n.disk.epoch, &gossip.Ack{At: gossip.Position{Epoch: of.disk.epoch, Seq: uint64(len(of.own))}}),
			)
		}
		return messages
	}},
	{"no room", func(s *Sim, n *node) []gossip.Message {
		return []gossip.Message{s.forged(n, n.disk.epoch, &gossip.Full{Limit: 1})}
	}},
}

const huge = uint64(1) << 62

// rogueKey is the identity key of the simulated rogue.
var rogueKey = keyOf(0, 1<<14)

// lie delivers one of the lies about n to every node.
func (s *Sim) lie(which int, n *node) {
	s.note("somebody tells all: %s, of n%d", lies[which].name, n.index)
	for _, m := range lies[which].say(s, n) {
		for _, to := range s.nodes {
			s.queue[s.now+tick] = append(s.queue[s.now+tick], delivery{to.index, to.index, m.Append(nil)})
		}
	}
}

// surplus returns n records that the rogue (the simulated attacker) has invented. It adds them to s.written, so a node
// that stores them violates no invariant.
func (s *Sim) surplus(n int) []rescind.Record {
	records := make([]rescind.Record, n)
	for i := range records {
		s.next++
		r := rescind.Record{
			Digest:       recordfmt.MakeDigest(rescind.ScopeJTI, s.rng.Uint64(), s.next<<36),
			IssuedBefore: rescind.Ever,
			ExpiresAt:    s.trueTime().Add(2*recordfmt.BucketWidth + time.Hour),
		}
		s.written[r.Digest], records[i] = r, r
	}
	return records
}

// forged returns a message in the name of n, signed with the rogue's key.
func (s *Sim) forged(n *node, epoch uint64, b gossip.Body) gossip.Message {
	m := gossip.Message{From: n.origin, Epoch: max(epoch, 1), Clock: s.trueTime(), Body: b}
	m.Sign(rogueKey)
	return m
}

// rogue returns a heartbeat in the rogue's own name that carries the given vector entries.
func (s *Sim) rogue(views ...gossip.VectorEntry) []gossip.Message {
	return []gossip.Message{
		s.signed(
			rogueKey,
			&gossip.Heartbeat{N: uint64(s.now / time.Millisecond), Name: "rogue", Clock: s.trueTime(), Views: views},
		),
	}
}

func (s *Sim) signed(key identity.Key, b gossip.Body) gossip.Message {
	m := gossip.Message{
		From:  gossip.Origin(key.Origin()),
		Epoch: uint64(rescind.Millis(1) + dawn),
		Clock: s.trueTime(),
		Body:  b,
	}
	m.Sign(key)
	return m
}
