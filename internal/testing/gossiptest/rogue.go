package gossiptest

import (
	"math"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/identity"
	"rescind/internal/protocol/recordfmt"
)

// A lie is one kind of false message. Its function builds the messages about the member n.
type lie struct {
	name     string
	messages func(s *Sim, n *node) []gossip.Message
}

// lies lists the false messages that a rogue can send about a member n. A rogue is a simulated attacker that has the
// cluster key, but no member's identity key. The cluster must withstand every lie: no node may stop, lose a member, or
// become unable to state a staleness bound or to get ready.
var lies = []lie{
	{"a forged leave with an epoch far in the future", func(s *Sim, n *node) []gossip.Message {
		return []gossip.Message{s.forged(n, huge, &gossip.Leave{})}
	}},
	{"a forged leave with the member's current epoch", func(s *Sim, n *node) []gossip.Message {
		return []gossip.Message{s.forged(n, n.disk.epoch, &gossip.Leave{})}
	}},
	{"a forged heartbeat", func(s *Sim, n *node) []gossip.Message {
		return []gossip.Message{s.forged(n, huge, &gossip.Heartbeat{N: 1, Name: n.name})}
	}},
	{"a vector entry with an epoch far in the future", func(s *Sim, n *node) []gossip.Message {
		return s.rogueHeartbeat(
			gossip.VectorEntry{
				Origin: n.origin, At: gossip.Position{Epoch: huge, Seq: huge}, Based: true, Left: true, Counts: true,
			},
		)
	}},
	{"a vector entry that reports the member as left", func(s *Sim, n *node) []gossip.Message {
		return s.rogueHeartbeat(gossip.VectorEntry{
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
		return s.rogueHeartbeat(views...)
	}},
	{"invented members that sign their own heartbeats", func(s *Sim, n *node) (messages []gossip.Message) {
		for i := range 20 {
			messages = append(
				messages,
				s.signed(keyOf(i, 1<<15), &gossip.Heartbeat{N: 1, Head: 1 << 50, Previous: gossip.Position{Epoch: 3, Seq: 3}}),
			)
		}
		return messages
	}},
	{"forged records with sequence numbers far in the future", func(s *Sim, n *node) []gossip.Message {
		return []gossip.Message{
			s.forged(n, n.disk.epoch, &gossip.Batch{First: 1 << 50, Head: math.MaxUint64}),
			s.forged(n, huge, &gossip.Batch{First: 1, Head: 9}),
			s.forged(n, n.disk.epoch, &gossip.RangeReply{Origin: n.origin, Epoch: n.disk.epoch, From: huge}),
		}
	}},
	{"forged records with the member's next sequence numbers", func(s *Sim, n *node) (messages []gossip.Message) {
		first := uint64(len(n.own)) + 1
		return []gossip.Message{
			s.forged(n, n.disk.epoch, &gossip.Batch{First: first, Head: first + 2, Records: s.inventRecords(3)}),
		}
	}},
	{"forged replies to requests for the member's records", func(s *Sim, n *node) (messages []gossip.Message) {
		for _, sender := range s.nodes {
			reply := &gossip.RangeReply{
				Origin: n.origin, Epoch: n.disk.epoch, From: uint64(len(n.own)) + 1, Records: s.inventRecords(3),
			}
			messages = append(messages, s.forged(sender, sender.disk.epoch, reply))
		}
		return messages
	}},
	{"a forged end of a snapshot transfer", func(s *Sim, n *node) (messages []gossip.Message) {
		var views []gossip.VectorEntry
		for _, member := range s.nodes {
			at := gossip.Position{Epoch: member.disk.epoch, Seq: uint64(len(member.own)) + 3}
			views = append(views, gossip.VectorEntry{Origin: member.origin, At: at, Based: true})
		}
		for _, sender := range s.nodes {
			end := &gossip.StateReply{Done: true, Vector: views}
			messages = append(messages, s.forged(sender, sender.disk.epoch, end))
		}
		return messages
	}},
	{"forged acknowledgements", func(s *Sim, n *node) (messages []gossip.Message) {
		for _, member := range s.nodes {
			at := gossip.Position{Epoch: member.disk.epoch, Seq: uint64(len(member.own))}
			messages = append(messages, s.forged(n, n.disk.epoch, &gossip.Ack{At: at}))
		}
		return messages
	}},
	{"a forged report that the cluster is full", func(s *Sim, n *node) []gossip.Message {
		return []gossip.Message{s.forged(n, n.disk.epoch, &gossip.Full{Limit: 1})}
	}},
}

// huge is an epoch or a sequence number that no real member reaches.
const huge = uint64(1) << 62

// rogueKey is the identity key of the simulated rogue.
var rogueKey = keyOf(0, 1<<14)

// lie delivers one of the lies about n to every node.
func (s *Sim) lie(which int, n *node) {
	s.note("the rogue sends to all nodes: %s, about n%d", lies[which].name, n.index)
	for _, m := range lies[which].messages(s, n) {
		for _, to := range s.nodes {
			s.queue[s.now+tick] = append(s.queue[s.now+tick], delivery{to.index, to.index, m.Append(nil)})
		}
	}
}

// inventRecords returns n records that the rogue has invented. It adds them to s.written, so a node that stores
// them violates no invariant.
func (s *Sim) inventRecords(n int) []rescind.Record {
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

// rogueHeartbeat returns a heartbeat in the rogue's own name that carries the given vector entries.
func (s *Sim) rogueHeartbeat(views ...gossip.VectorEntry) []gossip.Message {
	return []gossip.Message{
		s.signed(
			rogueKey,
			&gossip.Heartbeat{N: uint64(s.now / time.Millisecond), Name: "rogue", Clock: s.trueTime(), Vector: views},
		),
	}
}

// signed returns a correctly signed message from the owner of key.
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
