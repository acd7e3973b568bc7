package gossiptest

import (
	"errors"
	"time"
)

// maxRecorded is the number of messages kept for replay. Beyond it, a new message replaces a random one.
const maxRecorded = 4096

// record keeps a message for later replay.
func (s *Sim) record(d delivery) {
	switch {
	case s.opt.Replay == 0:
	case len(s.recorded) < maxRecorded:
		s.recorded = append(s.recorded, d)
	default:
		s.recorded[s.rng.IntN(maxRecorded)] = d
	}
}

// replay sometimes delivers one of the messages again, to its original receiver or to a random node. A real transport
// remembers recent messages and drops repeats. The simulator omits that protection, because a real node forgets those
// messages when it restarts.
func (s *Sim) replay(messages []delivery) {
	if s.opt.Replay == 0 || len(messages) == 0 || s.rng.Float64() >= s.opt.Replay {
		return
	}
	d := messages[s.rng.IntN(len(messages))]
	if s.rng.IntN(2) == 0 {
		d.to = s.rng.IntN(len(s.nodes))
	}
	if d.to < len(s.nodes) {
		s.queue[s.now+tick] = append(s.queue[s.now+tick], d)
	}
}

// sleep simulates a long outage of the whole cluster. It runs briefly while recording messages, and then stops all
// nodes for Options.Night. The last node never returns.
func (s *Sim) sleep() error {
	if s.opt.Night == 0 {
		return nil
	}
	for end := s.now + evening; s.now < end; {
		s.trouble()
		if err := s.step(); err != nil {
			return err
		}
	}
	for _, n := range s.nodes {
		if n.core != nil {
			s.crash(n)
		}
	}
	gone := s.nodes[len(s.nodes)-1]
	if gone.dataDir != nil && gone.dataDir.store != nil {
		s.broken = errors.Join(s.broken, gone.dataDir.store.Close())
	}
	s.note("n%d is gone for good, and it is %v later", gone.index, s.opt.Night)
	s.nodes = s.nodes[:len(s.nodes)-1]
	s.ancient, s.recorded = s.recorded, nil
	s.now += s.opt.Night
	clear(s.queue)
	for _, n := range s.nodes {
		n.upAt = s.now + s.upTo(100*tick)
	}
	return s.broken
}

// evening is how long a simulation runs before the outage of all nodes (Options.Night) begins.
const evening = 1500 * time.Millisecond
