package model

import "math/bits"

// Processes is the maximum number of processes in a [State]. Each member has up to Quorum.Gens successive
// processes, and replaced ones may keep running. Process i belongs to member i/Gens.
const Processes = 10

// slots is a bit set of processes, and names is a bit set of members.
type (
	slots uint16
	names uint8
)

func (s slots) has(i int) bool   { return s>>i&1 != 0 }
func (s slots) with(i int) slots { return s | 1<<i }
func (s names) size() int        { return bits.OnesCount8(uint8(s)) }
func (s names) has(i int) bool   { return s>>i&1 != 0 }

// A mark is a set of flags of one process.
type mark uint16

const (
	exists    mark = 1 << iota // The process runs. Otherwise its data directory is lost.
	holds                      // It holds the record durably, according to its vector.
	received                   // It holds the record in memory only.
	whole                      // Its directory is intact, and has lost nothing that it acknowledged.
	got                        // A witness reported the record.
	state                      // It has fetched a witness's full state.
	sawOld                     // It has heard an intact member, so it must not bootstrap.
	inForce                    // Its list is in effect.
	caught                     // It holds what a majority of the previous list reported.
	lacked                     // It lacked the record when it learned of its list.
	unchecked                  // It has restarted, and too few peers have checked it.
	dropped                    // It has dropped the record's entry from its vector.
)

// known packs the highest known incarnation of each member into five bits each. In a message, it also holds the
// sender's list.
type known uint32

const (
	said         known = 1 << 31 // set in every message, so that zero means no message
	listShift          = 26      // the position of the index of the sender's list
	incarnations known = 1<<25 - 1
)

func (k known) of(name int) uint8 { return uint8(k >> (5 * name) & 31) }
func (k known) list() uint8       { return uint8(k >> listShift & 7) }

func (k known) with(name int, incarnation uint8) known {
	return k&^(31<<(5*name)) | known(incarnation)<<(5*name)
}

// join merges the incarnations in o into k, except for that of the member self.
func (k known) join(o known, self int) known {
	for name := range 5 {
		if name != self && o.of(name) > k.of(name) {
			k = k.with(name, o.of(name))
		}
	}
	return k
}

// A process is one data directory together with the process that runs from it.
type process struct {
	Flags         mark
	Num           uint8 // the incarnation number, or 0 if there is none yet
	List          uint8 // the index of the latest known list
	Knows         known // the incarnations that it has stored durably
	Said          known // its acknowledgement or, once the record has a majority, its echo
	Told, Agreed  slots // its witnesses in the two rounds; during bootstrap, Told holds the new peers heard
	Olds, Caughts slots // during bootstrap, the proposed members and those that have accepted
	Heard         slots // the peers seen holding the record, or seen in a state that was later rolled back
	Bound         uint8 // the process for whose bootstrap it has voted, plus 1
}

func (p *process) is(f mark) bool { return p.Flags&f == f }

// A State is one global state of a [Quorum]. Its fields Origin, Reader, Saved and Back hold the index of a process
// plus 1, or 0 for none.
type State struct {
	P              [Processes]process
	Origin, Reader uint8 // the process that accepted the record, and the one that sent the heartbeat at σ
	Acked          bool  // The origin has counted acknowledgements from a majority.
	Replaced       uint8
	Crashed        uint8
	Saved, Back    uint8   // the process whose data directory was copied, and then restored
	Copy           process // the copy of that directory
}
