package gossip

import (
	"cmp"
	"slices"

	"rescind"
	"rescind/gossip/internal/wire"
)

// These constants bound the memory that one stream uses.
const (
	maxAhead   = 1 << 15 // out-of-order records that are kept, so that they can be served to peers later
	maxAheads  = 64      // separate ranges of out-of-order records that are tracked
	maxPending = 8       // heartbeat confirmations (echoes) that are queued until missing records arrive
)

// stream tracks which records have arrived from one origin (node) in one epoch (process run). Records may arrive in any
// order and more than once. The watermark is the sequence number up to which no record is missing. It advances only
// over records that have arrived, with one exception: the method skip advances it over records that this node has
// obtained in another way.
type stream struct {
	epoch uint64

	// received is the watermark: the records 1..received have all been passed to the caller.
	received uint64

	// head is the known length of the stream. Invariant: it is at least received, and at least the end of every range
	// in the field ahead.
	head uint64

	// log holds the most recent records, ending at sequence number received.
	log repairLog

	// ahead holds the runs (ranges of consecutive records) that arrived out of order. Invariant: the runs are in
	// ascending order, they neither overlap nor touch, and the first starts after received+1.
	ahead []run
}

// at returns the watermark as a position.
func (s *stream) at() Position { return Position{Epoch: s.epoch, Seq: s.received} }

// end returns the position of the last record that is known to exist.
func (s *stream) end() Position { return Position{Epoch: s.epoch, Seq: s.head} }

// behind returns how far the watermark is from the end of the stream.
func (s *stream) behind() uint64 { return s.head - min(s.head, s.received) }

// run is a range of consecutive sequence numbers whose records have been passed to the caller.
type run struct {
	first, last uint64
	records     []rescind.Record // all records of the run; nil if keeping them would exceed the limit maxAhead
}

// followedBy returns the concatenation of the runs s and next. The caller must ensure that the second run starts right
// after the first one ends.
func (s run) followedBy(next run) run {
	if s.records == nil || next.records == nil {
		return run{first: s.first, last: next.last}
	}
	return run{first: s.first, last: next.last, records: append(s.records, next.records...)}
}

// add takes records that start at sequence number first, and returns those that are new. The stream tracks at most
// maxAheads out-of-order ranges. add returns the records of any further range too, but forgets that they arrived, so
// repair fetches them again later.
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
			s.remember(run{first: first, last: first + n - 1, records: records[:n]})
			fresh = append(fresh, records[:n]...)
		}
		n = min(n, uint64(len(records)))
		first += n
		records = records[n:]
	}
	return fresh
}

// seen returns how many consecutive records have arrived, starting at sequence number first.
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

// unseen returns how many consecutive records are missing, starting at sequence number first. It returns the largest
// uint64 if no later record has arrived.
func (s *stream) unseen(first uint64) uint64 {
	for _, a := range s.ahead {
		if a.first > first {
			return a.first - first
		}
	}
	return ^uint64(0)
}

// remember notes that the new records in a have arrived. If they directly follow the watermark, it advances the
// watermark. Otherwise it inserts a into s.ahead, merged with any adjacent ranges.
func (s *stream) remember(a run) {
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
	from, _ := slices.BinarySearchFunc(s.ahead, a.first, func(b run, first uint64) int {
		return cmp.Compare(b.first, first)
	})
	to := from // The merged run replaces s.ahead[from:to].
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

// join advances the watermark over the out-of-order runs that now follow the watermark without a gap.
func (s *stream) join() {
	for len(s.ahead) > 0 && s.ahead[0].first <= s.received+1 {
		a := s.ahead[0]
		s.ahead = slices.Delete(s.ahead, 0, 1)
		switch {
		case a.last <= s.received: // The watermark has already passed the run.
		case a.records == nil: // The run's records were not kept, and the log must have no gap.
			s.received, s.log = a.last, repairLog{}
		default:
			s.extend(a.records[s.received+1-a.first:])
		}
	}
}

// endAt sets the length of the stream to head, but not below the watermark, and forgets records beyond that length.
func (s *stream) endAt(head uint64) {
	s.head = max(head, s.received)
	s.ahead = slices.DeleteFunc(s.ahead, func(a run) bool { return a.first > s.head })
	if n := len(s.ahead); n > 0 {
		a := &s.ahead[n-1]
		a.last = min(a.last, s.head)
		if a.records != nil {
			a.records = a.records[:a.last+1-a.first]
		}
	}
}

// extend appends records directly after the watermark.
func (s *stream) extend(records []rescind.Record) {
	s.received += uint64(len(records))
	s.head = max(s.head, s.received)
	s.log.append(records)
}

// skip advances the watermark to seq, because a snapshot or the shared log has supplied the records up to there.
func (s *stream) skip(seq uint64) {
	if seq <= s.received {
		return
	}
	s.received = seq
	s.head = max(s.head, seq)
	s.log = repairLog{}
	s.join()
}

// gap returns the range from the first to the last missing sequence number. It ignores sequence numbers up to and
// including the argument after. The range may include records that have already arrived, because one request for the
// whole range repairs many losses in a single round trip.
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

// slice returns the records from..to, or as many of them as have arrived and fit in a message. ok is false if the range
// is empty or its first record is too old to be in the log of recent records.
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

// dropRunsIfCrowded frees space in s.ahead if that list of out-of-order ranges is more than half full. It forgets the
// ranges that end at or before seq, which the caller expects a snapshot to cover.
func (s *stream) dropRunsIfCrowded(seq uint64) {
	if len(s.ahead) > maxAheads/2 {
		s.ahead = slices.DeleteFunc(s.ahead, func(a run) bool { return a.last <= seq })
	}
}
