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
	exists    mark = 1 << iota // The process runs. If unset, it has not started yet or has lost its disk.
	holds                      // It has stored the model's only record on disk.
	received                   // It holds the record in memory only.
	intact                     // Its directory is intact, and has lost nothing that it acknowledged.
	got                        // It is joining, and a voter that it asked (a witness) holds the record.
	state                      // It is joining, and has fetched the full state of a witness.
	sawOld                     // It has reached an intact member, so it must not propose a bootstrap.
	inForce                    // The latest member list that it knows is in effect.
	caught                     // It holds everything that a majority of the previous member list reported.
	lacked                     // It lacked the record when it learned of its latest member list.
	unchecked                  // It has restarted, and too few peers have checked its disk for a rollback.
	dropped                    // It has dropped the record's entry from its version vector.
)

// known holds the highest known incarnation of each member, in five bits per member. An incarnation identifies one of
// the successive data directories of a member. When a known value represents a message, its high bits also hold the
// index of the sender's member list.
type known uint32

const (
	said         known = 1 << 31 // set in every message, so that zero means no message
	listShift          = 26      // the bit offset at which a message holds its sender's list index
	incarnations known = 1<<25 - 1
)

func (k known) of(name int) uint8 { return uint8(k >> (5 * name) & 31) }
func (k known) list() uint8       { return uint8(k >> listShift & 7) }

func (k known) with(name int, incarnation uint8) known {
	return k&^(31<<(5*name)) | known(incarnation)<<(5*name)
}

// join returns the higher of the incarnations in k and o for each member. For the member self, it keeps the one in k.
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
	List          uint8 // the index in Quorum.Lists of the latest member list that it knows
	Knows         known // the highest incarnation of each member that it has stored on disk
	Said          known // the message that it sent: an acknowledgement until State.Acked is set, then an echo
	Told, Agreed  slots // the voters that answered in join rounds 1 and 2; in bootstrap, Told lists empty peers
	Olds, Caughts slots // the processes in its bootstrap proposal, and the peers known to vote as it does
	Heard         slots // the peers that it saw holding the record, or saw in a newer state than State.Copy
	Bound         uint8 // 1 + the index of the process whose bootstrap proposal it voted for, or 0 for none
}

func (p *process) is(f mark) bool { return p.Flags&f == f }

// A State is one global state of a [Quorum]. Its fields Origin, Reader, Saved and Back hold the index of a process
// plus 1, or 0 for none.
type State struct {
	P              [Processes]process
	Origin, Reader uint8 // the process that accepted the record, and the one whose staleness is checked
	Acked          bool  // The origin has counted acknowledgements from a majority.
	Replaced       uint8
	Crashed        uint8
	Saved, Back    uint8   // the process whose data directory was copied; Back is set once the copy is restored
	Copy           process // the copy of that directory
}
