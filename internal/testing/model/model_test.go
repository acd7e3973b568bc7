package model

import (
	"flag"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

// maxStates is how many states a search may visit. A visited state takes 19 bytes, and a queued one about 300 more.
const maxStates = 40_000_000

var (
	full = flag.Bool("model.full", false, "also explore the configurations that take minutes and gigabytes")
	most = flag.Int("model.most", maxStates, "how many states to visit in each search that may be too large to finish")
)

// These are the reconfigurations to explore: adding a member, removing one, and two concurrent or consecutive
// changes.
var (
	grow    = []List{{0b0111, 0, 0}, {0b1111, 1, 0}}
	shrink  = []List{{0b1111, 0, 0}, {0b0111, 1, 0}}
	twice   = []List{{0b1111, 0, 0}, {0b0111, 1, 0}, {0b1011, 1, 0}}
	thrice  = []List{{0b11111, 0, 0}, {0b01111, 1, 0}, {0b00111, 2, 1}, {0b00011, 3, 2}}
	undone  = []List{{0b1111, 0, 0}, {0b0111, 1, 0}, {0b1111, 2, 1}}
	jump    = []List{{0b00111, 0, 0}, {0b11100, 1, 0}}
	changed = []List{{0b11111, 0, 0}, {0b00011, 3, 0}}
	chain   = []List{{0b1111, 0, 0}, {0b0111, 1, 0}, {0b0011, 2, 1}}
)

// size classifies how long a configuration takes to explore.
type size int

const (
	fast size = iota // explored completely in every test run
	slow             // explored completely with -model.full
	huge             // explored with -model.full, but may exceed -model.most
)

// limit returns how many states a search of that size may visit.
func (s size) limit() int {
	if s == huge {
		return *most
	}
	return maxStates
}

// configurations keep every rule, and must have no violation.
var configurations = []struct {
	name string
	size size
	sys  Quorum
}{
	{"3 members, 1 disk lost", fast, Quorum{Names: 3, Gens: 2, Replaced: 1}},
	{"3 members, 1 replaced and alive", fast, Quorum{Names: 3, Gens: 2, Replaced: 1, LiveOn: true}},
	{"3 members, 1 replaced and alive, 1 crash", fast,
		Quorum{Names: 3, Gens: 2, Replaced: 1, LiveOn: true, Crashes: 1}},
	{"3 members, 2 disks lost", fast, Quorum{Names: 3, Gens: 2, Replaced: 2}},
	{"3 members, 2 replaced and alive", fast, Quorum{Names: 3, Gens: 2, Replaced: 2, LiveOn: true}},
	{"the same, older origins are higher", fast, Quorum{Names: 3, Gens: 2, Replaced: 2, LiveOn: true, Older: true}},
	{"the same, names told apart", slow, Quorum{Names: 3, Gens: 2, Replaced: 2, LiveOn: true, Named: true}},
	{"3 members, one name replaced twice, 3 in all", huge, Quorum{Names: 3, Gens: 3, Replaced: 3, LiveOn: true}},
	{"3 members, 2 replaced and alive, 2 crashes", slow,
		Quorum{Names: 3, Gens: 2, Replaced: 2, LiveOn: true, Crashes: 2}},
	{"4 members, 1 disk lost", fast, Quorum{Names: 4, Gens: 2, Replaced: 1}},
	{"4 members, 2 disks lost", fast, Quorum{Names: 4, Gens: 2, Replaced: 2}},
	{"4 members, 2 replaced and alive", slow, Quorum{Names: 4, Gens: 2, Replaced: 2, LiveOn: true}},
	{"5 members, 1 replaced and alive", fast, Quorum{Names: 5, Gens: 2, Replaced: 1, LiveOn: true}},
	{"5 members, 2 disks lost", slow, Quorum{Names: 5, Gens: 2, Replaced: 2}},
	{"5 members, 2 disks lost, no second round", slow, Quorum{Names: 5, Gens: 2, Replaced: 2, Without: I1Second}},
	{"5 members, 2 replaced and alive, no second round", slow,
		Quorum{Names: 5, Gens: 2, Replaced: 2, LiveOn: true, Without: I1Second}},
	{"5 members, 2 replaced and alive", slow, Quorum{Names: 5, Gens: 2, Replaced: 2, LiveOn: true}},

	{"founding by 3", fast, Quorum{Names: 3, Gens: 1, Founding: true, Named: true}},
	{"founding by 2 of 3, nothing lost", fast,
		Quorum{Names: 3, Gens: 1, Founding: true, Bootstrap: true, Named: true}},
	{"founding by 3, 1 disk lost", slow, Quorum{Names: 3, Gens: 2, Replaced: 1, Founding: true, Named: true}},
	{"founding by 3, 1 replaced and alive", slow,
		Quorum{Names: 3, Gens: 2, Replaced: 1, LiveOn: true, Founding: true, Named: true}},

	{"entries dropped, 3 members, 1 disk lost", fast, Quorum{Names: 3, Gens: 2, Replaced: 1, Drops: true}},
	{"entries dropped, 3 members, 1 replaced and alive", slow,
		Quorum{Names: 3, Gens: 2, Replaced: 1, LiveOn: true, Drops: true}},

	{"a data directory rolled back, 3 members, both others know", fast,
		Quorum{Names: 3, Gens: 1, Back: true, Remember: 2}},
	{"a data directory rolled back, 5 members, 3 others know", fast, Quorum{Names: 5, Gens: 1, Back: true, Remember: 3}},
	{"a data directory rolled back, 3 members, 1 disk lost", slow,
		Quorum{Names: 3, Gens: 2, Replaced: 1, Back: true, Remember: 2}},

	{"from 3 to 4 members", slow, Quorum{Names: 4, Gens: 1, Lists: grow}},
	{"from 4 to 3 members", fast, Quorum{Names: 4, Gens: 1, Lists: shrink}},
	{"from 4 to 3 members, 1 disk lost", slow, Quorum{Names: 4, Gens: 2, Replaced: 1, Lists: shrink}},
	{"from 4 to 3 members, and back before that is in effect", fast, Quorum{Names: 4, Gens: 1, Lists: undone}},
	{"from 3 to 4 members, 1 disk lost", slow, Quorum{Names: 4, Gens: 2, Replaced: 1, Lists: grow}},
	{"from 4 to one of two lists of 3", slow, Quorum{Names: 4, Gens: 1, Lists: twice}},
	{"from 3 members to 3 of which 2 are others", slow, Quorum{Names: 5, Gens: 1, Lists: jump, Ready: true}},
	{"5 members became 2, and not all know", fast, Quorum{Names: 5, Gens: 1, Lists: changed, Changed: 0b00111}},
	{"from 4 to 3 to 2 members", slow, Quorum{Names: 4, Gens: 1, Lists: chain}},
}

func TestHolds(t *testing.T) {
	t.Parallel()
	for _, c := range configurations {
		t.Run(c.name, func(t *testing.T) {
			if c.size != fast && !*full {
				t.Skip("takes minutes; run it with -model.full")
			}
			began := time.Now()
			r := Explore(&c.sys, c.size.limit())
			t.Logf("%v, %v", r, time.Since(began).Round(time.Millisecond))
			switch {
			case r.Violated || !r.Exhaustive && c.size != huge:
				t.Fail()
			case !r.Exhaustive:
				t.Skip("it has more states than -model.most, so it is not proved")
			}
		})
	}
}

// omissions holds configurations that omit a rule, and must therefore have a violation.
var omissions = []struct {
	name string
	slow bool
	sys  Quorum
}{
	{"W3: acknowledgements do not carry incarnations", false,
		Quorum{Names: 3, Gens: 2, Replaced: 1, LiveOn: true, Without: W3}},
	{"W3, 5 members", false, Quorum{Names: 5, Gens: 2, Replaced: 1, LiveOn: true, Without: W3}},
	{"R2: echoes do not carry incarnations", false,
		Quorum{Names: 3, Gens: 2, Replaced: 1, LiveOn: true, Without: R2}},
	{"R2, 5 members", false, Quorum{Names: 5, Gens: 2, Replaced: 1, LiveOn: true, Without: R2}},
	{"I1: q-1 witnesses", false, Quorum{Names: 3, Gens: 2, Replaced: 1, Without: I1Majority}},
	{"I1: half of 4 members as witnesses", true,
		Quorum{Names: 4, Gens: 2, Replaced: 2, LiveOn: true, Without: I1Majority}},
	{"I1: q-1 witnesses, 5 members", false,
		Quorum{Names: 5, Gens: 2, Replaced: 1, LiveOn: true, Without: I1Majority}},
	{"I1: witnesses are not void", false, Quorum{Names: 3, Gens: 2, Replaced: 2, LiveOn: true, Without: I1Void}},
	{"I1: no second round, and witnesses are not void", true,
		Quorum{Names: 5, Gens: 2, Replaced: 2, Without: I1Second | I1Void}},
	{"I1: whole before it is on disk", false, Quorum{Names: 3, Gens: 2, Replaced: 1, Crashes: 1, Without: I1Durable}},
	{"I2: any number will do", false,
		Quorum{Names: 3, Gens: 2, Replaced: 1, LiveOn: true, Older: true, Without: I2Higher}},
	{"I2: incarnations are not adopted", false,
		Quorum{Names: 3, Gens: 2, Replaced: 2, LiveOn: true, Without: I2Adopt}},
	{"I2: incarnations are not noted on disk", false,
		Quorum{Names: 3, Gens: 2, Replaced: 1, LiveOn: true, Crashes: 1, Without: I2Noted}},
	{"I3: who is not whole counts", false, Quorum{Names: 3, Gens: 2, Replaced: 1, Without: I3}},
	{"received instead of durable", false, Quorum{Names: 3, Gens: 1, Crashes: 1, Without: AckDurable}},
	{"founding without binding", true,
		Quorum{Names: 3, Gens: 2, Replaced: 1, Founding: true, Named: true, Without: FoundBind}},
	{"founding by q, then a disk is lost", true,
		Quorum{Names: 3, Gens: 2, Replaced: 1, Founding: true, Bootstrap: true, Named: true}},
	{"a dropped entry, then a disk is lost", false,
		Quorum{Names: 3, Gens: 2, Replaced: 1, Drops: true, Without: DropState}},
	{"all hold it, but one of them was replaced", true,
		Quorum{Names: 3, Gens: 2, Replaced: 1, LiveOn: true, Drops: true, Without: DropVoid}},
	{"rolled back, and counted by who knows", false,
		Quorum{Names: 3, Gens: 1, Back: true, Remember: 2, Without: BackCount | BackCheck}},
	{"rolled back, and counted before enough have heard it", false,
		Quorum{Names: 5, Gens: 1, Back: true, Remember: 3, Without: BackCheck}},
	{"rolled back, and too few know", false, Quorum{Names: 5, Gens: 1, Back: true, Remember: 2}},
	{"two changes at once: two lists of one number", true,
		Quorum{Names: 4, Gens: 1, Lists: twice, Without: ListSame}},
	{"two changes at once: more before the first is in effect", true,
		Quorum{Names: 5, Gens: 1, Lists: thrice, Without: ListOne}},
	{"one majority while a list is not in effect", true, Quorum{Names: 4, Gens: 1, Lists: twice, Without: ListBoth}},
	{"one majority, 3 members to 3 others", true,
		Quorum{Names: 5, Gens: 1, Lists: jump, Ready: true, Without: ListBoth}},
	{"in effect once half of the 4 members before have told", true,
		Quorum{Names: 4, Gens: 1, Lists: twice, Without: ListTold}},
	{"echoes from before the list was in effect", true,
		Quorum{Names: 5, Gens: 1, Lists: jump, Ready: true, Without: ListSince}},
	{"counted where one knows a higher list", false,
		Quorum{Names: 5, Gens: 1, Lists: changed, Changed: 0b00111, Without: ListHigher}},
	{"the old majority tells before it knows the new list", true,
		Quorum{Names: 5, Gens: 1, Lists: jump, Ready: true, Without: ListKnow}},
	{"in effect before the new majority has caught up", true,
		Quorum{Names: 5, Gens: 1, Lists: jump, Ready: true, Without: ListCaught}},
}

func TestQuorumFailsWithoutARule(t *testing.T) {
	t.Parallel()
	for _, c := range omissions {
		t.Run(c.name, func(t *testing.T) {
			if c.slow && !*full {
				t.Skip("takes minutes; run it with -model.full")
			}
			began := time.Now()
			r := Explore(&c.sys, maxStates)
			t.Logf("%v, %v", r, time.Since(began).Round(time.Millisecond))
			if !r.Violated {
				t.Error("nothing breaks without this rule")
			}
		})
	}
}

// TestStreamsHold does not explore all states. With -model.full, it searches deeper than any counterexample lies.
func TestStreamsHold(t *testing.T) {
	t.Parallel()
	sys, limit := &Streams{Crashes: 1}, *most
	if !*full {
		limit = fixtures.Sample(50_000, 300_000)
	}
	r := Explore(sys, limit)
	if t.Log(r); r.Violated {
		t.Fail()
	}
}

func TestStreamsFailWithoutARule(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		slow bool
		sys  Streams
	}{
		{"W1: acknowledged without a base", true, Streams{Without: W1}},
		{"W2: an epoch whose base is missing takes the entry away", true, Streams{Without: W2}},
		{"W2: so does a start", true, Streams{Crashes: 1, Without: W2Restart}},
		{"R1: a vector is as old as its newest part", false, Streams{Without: R1}},
		{"received instead of durable", false, Streams{Crashes: 1, Without: StatedDisk}},
		{"an epoch counts without the end of the one before", true, Streams{Without: BaseEnd}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.slow && !*full {
				t.Skip("takes a minute; run it with -model.full")
			}
			r := Explore(&c.sys, maxStates)
			if t.Log(r); !r.Violated {
				t.Error("nothing breaks without this rule")
			}
		})
	}
}
