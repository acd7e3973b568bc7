package gossip

import (
	"cmp"
	"slices"

	"rescind"
	"rescind/gossip/internal/wire"
)

// Bounds of what a node remembers of one stream.
const (
	maxAhead   = 1 << 15 // records beyond a gap that are kept for the log
	maxAheads  = 64      // stretches of them
	maxPending = 8       // echoes that wait for the watermark
)

// stream is one epoch of one origin as far as it is known here.
//
// Invariants: records 1..received have all been handed out for application.
// log holds the last of them, up to number received. ahead holds disjoint
// stretches in ascending order, no two adjacent, each beginning beyond received+1. head is at
// least every number seen.
type stream struct {
	epoch    uint64
	received uint64
	head     uint64
	log      repairLog
	ahead    []stretch
}

// stretch is a run of consecutive numbers whose records have been handed out for application.
type stretch struct {
	first, last uint64
	records     []rescind.Record // all of them, or none where there was no room
}

// followedBy returns s together with the stretch that begins right behind it.
func (s stretch) followedBy(next stretch) stretch {
	if s.records == nil || next.records == nil {
		return stretch{first: s.first, last: next.last}
	}
	return stretch{s.first, next.last, append(s.records, next.records...)}
}

// add takes the records first, first+1, ... and returns those not seen before.
// Where there is no room to remember them beyond a gap, they are still
// returned, and the gap is larger than it need be.
func (s *stream) add(first uint64, records []rescind.Record) (fresh []rescind.Record) {
	if first == 0 || first+uint64(len(records)) < first {
		return nil
	}
	if n := len(records); n > 0 {
		s.head = max(s.head, first+uint64(n)-1)
	}
	for len(records) > 0 {
		n := s.seen(first)
		if n == 0 {
			n = min(s.unseen(first), uint64(len(records)))
			s.remember(stretch{first, first + n - 1, records[:n]})
			fresh = append(fresh, records[:n]...)
		}
		n = min(n, uint64(len(records)))
		first, records = first+n, records[n:]
	}
	return fresh
}

// seen returns how many records from number first on are already here.
func (s *stream) seen(first uint64) uint64 {
	if first <= s.received {
		return s.received - first + 1
	}
	for _, a := range s.ahead {
		if a.first <= first && first <= a.last {
			return a.last - first + 1
		}
	}
	return 0
}

// unseen returns how many records from number first on are not here.
func (s *stream) unseen(first uint64) uint64 {
	for _, a := range s.ahead {
		if a.first > first {
			return a.first - first
		}
	}
	return ^uint64(0)
}

func (s *stream) remember(a stretch) {
	if a.first == s.received+1 {
		s.extend(a.records)
		s.join()
		return
	}
	held := 0
	for _, b := range s.ahead {
		held += len(b.records)
	}
	if held+len(a.records) > maxAhead {
		a.records = nil
	}
	a.records = slices.Clone(a.records)
	from, _ := slices.BinarySearchFunc(s.ahead, a.first, func(b stretch, first uint64) int {
		return cmp.Compare(b.first, first)
	})
	to := from // a replaces s.ahead[from:to]
	if from > 0 && s.ahead[from-1].last+1 == a.first {
		from--
		a = s.ahead[from].followedBy(a)
	}
	if to < len(s.ahead) && a.last+1 == s.ahead[to].first {
		a = a.followedBy(s.ahead[to])
		to++
	}
	s.ahead = slices.Replace(s.ahead, from, to, a)
	s.ahead = slices.Delete(s.ahead, min(len(s.ahead), maxAheads), len(s.ahead))
}

// join moves stretches that have become contiguous behind the watermark.
func (s *stream) join() {
	for len(s.ahead) > 0 && s.ahead[0].first <= s.received+1 {
		a := s.ahead[0]
		s.ahead = slices.Delete(s.ahead, 0, 1)
		switch {
		case a.last <= s.received:
		case a.records == nil:
			s.received, s.log = a.last, repairLog{}
		default:
			s.extend(a.records[s.received+1-a.first:])
		}
	}
}

// endAt makes head the length of the stream, and forgets what has come from further on.
func (s *stream) endAt(head uint64) {
	s.head = max(head, s.received)
	s.ahead = slices.DeleteFunc(s.ahead, func(a stretch) bool { return a.first > s.head })
	if n := len(s.ahead); n > 0 {
		a := &s.ahead[n-1]
		if a.last = min(a.last, s.head); a.records != nil {
			a.records = a.records[:a.last+1-a.first]
		}
	}
}

// extend appends records right after the watermark.
func (s *stream) extend(records []rescind.Record) {
	s.received += uint64(len(records))
	s.head = max(s.head, s.received)
	s.log.append(records)
}

// skip moves the watermark to seq because everything up to there is held by
// other means.
func (s *stream) skip(seq uint64) {
	if seq <= s.received {
		return
	}
	s.received = seq
	s.head = max(s.head, seq)
	s.log = repairLog{}
	s.join()
}

// gap returns the first and the last number beyond after that are missing. One request for all between
// them mends many losses in one round trip.
func (s *stream) gap(after uint64) (from, to uint64, ok bool) {
	if after >= s.head {
		return 0, 0, false
	}
	from, to = after+1+s.seen(after+1), s.head
	if n := len(s.ahead); n > 0 && s.ahead[n-1].last == to {
		to = s.ahead[n-1].first - 1
	}
	return from, to, from <= to
}

// slice returns the records from number from on, to number to or as many as
// fit a message; ok is false if they are no longer remembered.
func (s *stream) slice(from, to uint64) (records []rescind.Record, ok bool) {
	first := s.received + 1 - uint64(s.log.n)
	if from < first || from > to {
		return nil, false
	}
	to = min(to, s.received, from+wire.MaxRecords-1)
	if from > to {
		return nil, true
	}
	return s.log.from(int(from-first), int(to+1-from)), true
}

// dropRunsIfCrowded forgets the out-of-order runs that end at or before seq, if more than half of the capacity for
// runs is in use.
func (s *stream) dropRunsIfCrowded(seq uint64) {
	if len(s.ahead) > maxAheads/2 {
		s.ahead = slices.DeleteFunc(s.ahead, func(a stretch) bool { return a.last <= seq })
	}
}
