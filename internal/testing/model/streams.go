package model

import "fmt"

// Coverage is a protocol rule that [Streams] can omit, to show that the rule is necessary.
type Coverage uint8

// These are the rules. W1, W2 and R1 refer to gossip/rules.go. An epoch is one process run of an origin. A member has
// the base of an epoch if it holds the origin's records from all earlier epochs.
const (
	W1         Coverage = 1 << iota // A member acknowledges a stored record only if it has the epoch's base.
	W2                              // A vector entry does not decrease at a new epoch whose base is missing.
	W2Restart                       // A vector entry does not decrease when the member that keeps it restarts.
	R1                              // All parts of a version vector must answer the same heartbeat, or a later one.
	StatedDisk                      // Members acknowledge and report only what is on disk.
	BaseEnd                         // A member has the base only once it holds the previous epoch to its end.
)

// A place is a position in the records of one origin. It covers every record of the origin's earlier epochs (process
// runs), and the records 1 to Number of epoch Epoch. A place with Epoch 0 covers nothing.
type place struct{ Epoch, Number uint8 }

func (p place) covers(o place) bool {
	return p.Epoch > o.Epoch || p.Epoch == o.Epoch && p.Number >= o.Number
}

// places holds the positions of the four records. The first three belong to member 0, before and after its restart.
// The last belongs to member 1.
var places = [...]struct {
	stream int
	place
}{{0, place{1, 1}}, {0, place{1, 2}}, {0, place{2, 1}}, {1, place{1, 1}}}

// A holder is the memory and the disk of one member.
type holder struct {
	Records, Disk uint8    // bit sets of the records in memory and on disk
	Mem, Stored   [2]place // the version vector in memory and on disk; an entry also covers earlier epochs
	Next          place    // its position in member 0's second epoch, while it lacks part of the first
	Stated        [2]bool  // per vector entry: sent in reply to the reader's heartbeat, and the reader holds it all
	Early         [2]bool  // per vector entry: sent in reply to an earlier heartbeat of the reader
	Acked         uint8    // the bit set of the records that it has acknowledged
}

// A StreamState is one global state of [Streams]. Member 0 is the origin that restarts, and member 1 is the other
// origin.
type StreamState struct {
	M              [3]holder
	Epoch, Count   uint8 // member 0's current epoch, and its number of records in that epoch
	End            uint8 // the number of first-epoch records that member 0 found on its disk when it restarted
	Done           uint8 // the bit set of the records that a majority has acknowledged
	Reader, Record uint8 // 1 + the index of the reader, and of the record that it lacks; 0 before its heartbeat
	Crashes        uint8
}

// Streams is the [System] that models which records a version vector covers. It has three members. Two of them accept
// records (the origins), and one of those restarts. No member is replaced: [Quorum] models that.
type Streams struct {
	Crashes int // the maximum number of crashes, apart from the origin's restart
	Without Coverage
}

func (m *Streams) on(c Coverage) bool { return m.Without&c == 0 }

// Start returns the initial state, in which both streams are empty and in their first epoch.
func (m *Streams) Start() StreamState {
	var s StreamState
	s.Epoch = 1
	for i := range s.M {
		s.M[i].Mem = [2]place{{1, 0}, {1, 0}}
		s.M[i].Stored = s.M[i].Mem
	}
	return s
}

// Canon yields only s itself, because the members have different roles.
func (m *Streams) Canon(s StreamState, each func(StreamState) bool) { each(s) }

// These are the kinds of steps of Streams.
const (
	propose1 uint8 = iota
	batch
	epoch
	stateOf
	sync
	fail
	restart
	reads
	part
	before
	ackOf
)

var streamKinds = [...]string{
	propose1: "%[1]s accepts record %[2]s", batch: "%[1]s receives record %[2]s",
	epoch: "%[1]s hears of the origin's second epoch", stateOf: "%[1]s takes the state of %[3]s",
	sync: "%[1]s commits", fail: "%[1]s crashes, and starts again from its disk",
	restart: "the origin crashes, and starts again in its second epoch",
	reads:   "σ: %[1]s sends a heartbeat; record %[2]s is what it lacks",
	part:    "%[3]s echoes it with the part of its vector about stream %[2]s",
	before:  "%[3]s echoes an earlier heartbeat of %[1]s with the part about stream %[2]s",
	ackOf:   "%[1]s acknowledges record %[2]s",
}

// Tell describes a step.
func (m *Streams) Tell(_ *StreamState, step Step) string {
	about, other := step.B, step.B
	if step.Kind == part || step.Kind == before {
		about, other = step.B%2, step.B/2
	}
	member := func(i uint8) string { return string("ABC"[i%3]) }
	if step.Kind == restart {
		return streamKinds[restart]
	}
	return fmt.Sprintf(streamKinds[step.Kind], member(step.A), fmt.Sprint(about+1), member(other))
}

type flow struct {
	*Streams
	s    StreamState
	emit func(Step, StreamState)
}

func (f *flow) done(kind uint8, a, b int, s StreamState) {
	f.count(&s)
	f.emit(Step{kind, uint8(a), uint8(b)}, s)
}

// Next emits every step that is possible in s, with the resulting state.
func (m *Streams) Next(s StreamState, emit func(Step, StreamState)) {
	f := flow{m, s, emit}
	f.accepts()
	for i := range s.M {
		f.receives(i)
		f.commits(i)
		f.acks(i)
		f.reads(i)
	}
	f.restarts()
}

// origin returns the member that accepts record r.
func origin(r int) int { return places[r].stream }

func (f *flow) accepts() {
	s := f.s
	r := map[place]int{{1, 0}: 0, {1, 1}: 1, {2, 0}: 2}[place{s.Epoch, s.Count}]
	if s.Epoch == 1 && s.Count < 2 || s.Epoch == 2 && s.Count < 1 {
		s.Count++
		f.take(&s.M[0], r)
		f.done(propose1, 0, r, s)
	}
	s = f.s
	if s.M[1].Mem[1].Number == 0 {
		f.take(&s.M[1], 3)
		f.done(propose1, 1, 3, s)
	}
}

// take adds record r to a member's memory, and advances the vector if r is the next record of its stream.
func (f *flow) take(h *holder, r int) {
	p := places[r]
	h.Records |= 1 << r
	at := &h.Mem[p.stream]
	if at.Epoch == p.Epoch && at.Number+1 == p.Number {
		at.Number++
	}
	if h.Next.Epoch == p.Epoch && p.stream == 0 && h.Next.Number+1 == p.Number {
		h.Next.Number++
	}
}

// receives emits the steps in which member i receives a record, learns of the new epoch, or fetches a snapshot.
func (f *flow) receives(i int) {
	for r := range places {
		s := f.s
		h := &s.M[i]
		known := places[r].Epoch == 1 || h.Mem[0].Epoch == 2 || h.Next.Epoch == 2
		if i != origin(r) && f.sent(r) && h.Records>>r&1 == 0 && known {
			f.take(h, r)
			f.adoptBase(&s, h)
			f.done(batch, i, r, s)
		}
	}
	s := f.s
	h := &s.M[i]
	if i != 0 && s.Epoch == 2 && h.Mem[0].Epoch == 1 && h.Next.Epoch == 0 {
		h.Next = place{2, 0}
		if f.adoptBase(&s, h); h.Next.Epoch != 0 && !f.on(W2) {
			h.Mem[0] = place{}
		}
		f.done(epoch, i, i, s)
	}
	for j := range s.M {
		f.transfers(i, j)
	}
}

// sent reports whether record r has been sent. It may arrive at any later time.
func (f *flow) sent(r int) bool {
	switch {
	case r == 3:
		return f.s.M[1].Mem[1].Number > 0
	case r == 2:
		return f.s.Epoch == 2 && f.s.Count > 0
	case f.s.Epoch == 1:
		return int(f.s.Count) > r
	}
	return int(f.s.End) > r // The model does not deliver records that the origin lost in its crash.
}

// adoptBase moves h's vector entry for member 0 to the second epoch, once h holds all records of the first epoch (the
// base).
func (f *flow) adoptBase(s *StreamState, h *holder) {
	if h.Next.Epoch == 0 {
		return
	}
	if h.Mem[0].Epoch == 1 && h.Mem[0].Number >= s.End || !f.on(BaseEnd) {
		h.Mem[0], h.Next = h.Next, place{}
	}
}

// transfers emits the step in which member i receives all records and the vector of member j.
func (f *flow) transfers(i, j int) {
	s := f.s
	h, d := &s.M[i], &s.M[j]
	if i == j || i == 0 || s.Record != 0 && int(s.Reader) == i+1 && d.Records>>(s.Record-1)&1 != 0 {
		return
	}
	h.Records |= d.Records
	for stream := range h.Mem {
		if d.Mem[stream].covers(h.Mem[stream]) {
			h.Mem[stream] = d.Mem[stream]
		}
	}
	if h.Mem[0].covers(h.Next) {
		h.Next = place{}
	}
	if s != f.s {
		f.done(stateOf, i, j, s)
	}
}

func (f *flow) commits(i int) {
	s := f.s
	h := &s.M[i]
	h.Disk = h.Records
	h.Stored = h.Mem
	if s != f.s {
		f.done(sync, i, i, s)
	}
	if s = f.s; int(s.Crashes) < f.Crashes && i != 0 && int(s.Reader) != i+1 {
		h = &s.M[i]
		h.Records, h.Mem, h.Next = h.Disk, h.Stored, place{}
		if !f.on(W2Restart) && h.Mem[0].Epoch == 1 && s.Epoch == 2 {
			h.Mem[0] = place{}
		}
		if s != f.s {
			s.Crashes++
			f.done(fail, i, i, s)
		}
	}
}

// restarts emits the step in which member 0 restarts and begins its second epoch. The first epoch ends with the last
// record that member 0 had written to disk.
func (f *flow) restarts() {
	s := f.s
	if h := &s.M[0]; s.Epoch == 1 && s.Reader != 1 {
		h.Records, h.Mem = h.Disk, h.Stored
		s.End = h.Mem[0].Number
		h.Mem[0] = place{2, 0}
		h.Stored[0] = h.Mem[0]
		s.Epoch, s.Count = 2, 0
		f.done(restart, 0, 0, s)
	}
}

// acks emits the acknowledgements that member i may send. The search also continues without each of these steps, which
// models a lost acknowledgement.
func (f *flow) acks(i int) {
	for r := range places {
		s := f.s
		h := &s.M[i]
		if i == origin(r) || h.Acked>>r&1 != 0 || s.Done>>r&1 != 0 {
			continue
		}
		at := h.Stored[origin(r)]
		if !f.on(StatedDisk) {
			at = h.Mem[origin(r)]
		}
		ok := at.covers(places[r].place)
		if !f.on(W1) { // Without rule W1, a member acknowledges even if it lacks the origin's earlier epoch.
			ok = ok || h.Disk>>r&1 != 0 && origin(r) == 0 && h.Next.covers(places[r].place)
		}
		if ok {
			h.Acked |= 1 << r
			f.done(ackOf, i, r, s)
		}
	}
}

// count adds to s.Done the records that a majority has stored. A majority is the record's origin and one other member.
func (f *flow) count(s *StreamState) {
	for r := range places {
		o := &s.M[origin(r)]
		if s.Done>>r&1 != 0 || o.Disk>>r&1 == 0 {
			continue
		}
		if origin(r) == 0 && s.Epoch != places[r].Epoch {
			continue // The origin has restarted since, so nobody waits for this record's acknowledgements.
		}
		for i := range s.M {
			if i != origin(r) && s.M[i].Acked>>r&1 != 0 {
				s.Done |= 1 << r
			}
		}
	}
}

func (f *flow) reads(i int) {
	s := f.s
	h := &s.M[i]
	if s.Reader == 0 {
		for r := range places {
			if s := f.s; s.Done>>r&1 != 0 && h.Records>>r&1 == 0 {
				s.Reader, s.Record = uint8(i+1), uint8(r+1)
				f.done(reads, i, r, s)
			}
		}
	}
	for j := range s.M {
		for stream := range h.Mem {
			f.echoes(i, j, stream)
		}
	}
}

// echoes emits the step in which member j replies to a heartbeat of member i with one entry of j's version vector. The
// step is possible only if i holds every record that the entry covers.
func (f *flow) echoes(i, j, stream int) {
	s := f.s
	h, o := &s.M[i], &s.M[j]
	says := o.Stored[stream]
	if !f.on(StatedDisk) {
		says = o.Mem[stream]
	}
	if i == j || !h.Mem[stream].covers(says) {
		return
	}
	switch {
	case s.Reader == 0 && !f.on(R1) && i == 2 && !o.Early[stream]:
		o.Early[stream] = true
		f.done(before, i, 2*j+stream, s)
	case int(s.Reader) == i+1 && !o.Stated[stream]:
		o.Stated[stream] = true
		f.done(part, i, 2*j+stream, s)
	}
}

// Violated reports whether the reader would wrongly claim to be up to date. The reader is the member that sent a
// heartbeat after a record was acknowledged. It makes the claim once it holds everything that one other member reported
// in reply, because the two are a majority. The claim is wrong if the reader still lacks the record.
func (m *Streams) Violated(s *StreamState) bool {
	if s.Reader == 0 || s.M[s.Reader-1].Records>>(s.Record-1)&1 != 0 {
		return false
	}
	for j := range s.M {
		o := &s.M[j]
		if j == int(s.Reader-1) {
			continue
		}
		if o.Stated[0] && o.Stated[1] {
			return true
		}
		if !m.on(R1) && s.Reader == 3 && (o.Stated[0] && o.Early[1] || o.Early[0] && o.Stated[1]) {
			return true
		}
	}
	return false
}
