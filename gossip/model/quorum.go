package model

import "fmt"

// A Rule is a protocol rule that a [Quorum] can omit, to show that the rule is necessary.
type Rule uint32

// These are the rules. The names that start with W, R or I refer to docs/protocol.md, where q is the size of a
// majority.
const (
	W3         Rule = 1 << iota // Acknowledgements carry the known incarnations.
	R2                          // Echoes carry the known incarnations.
	I1Majority                  // A new directory needs q witnesses, not q-1.
	I1Second                    // The witnesses confirm in a second round.
	I1Same                      // The second round follows the complete first round, with the same witnesses.
	I1Void                      // A set of witnesses is void if one knows a newer incarnation of another.
	I1Durable                   // The witnesses' records are durable before the directory is intact.
	I2Higher                    // Witnesses accept only higher incarnations; a joining node takes the next number.
	I2Adopt                     // A joining node adopts the incarnations that its witnesses know.
	I2Noted                     // A witness stores the new incarnation before it reports its vector.
	I3                          // A directory that is not intact does not vote.
	AckDurable                  // Members acknowledge only what is on disk.
	FoundBind                   // A node votes for one bootstrap only, which needs enough votes.
	ListBoth                    // Both lists need a majority until the new list is in effect.
	ListOne                     // Only one change of the list is pending at a time.
	ListSame                    // Two different lists with the same number conflict.
	ListHigher                  // A set is void if one of its members knows a later list.
	ListKnow                    // The old majority reports only after learning of the new list.
	ListCaught                  // The new majority stores what the old majority reports.
	ListTold                    // The old list must report with a majority, not with half.
	ListSince                   // A reader discards its echoes when it learns of a list or sees it take effect.
	DropState                   // A joining node fetches a witness's full state.
	DropVoid                    // An entry is dropped only if the newest incarnations all hold the record.
	BackTell                    // A member that detects a rollback notifies the affected member.
	BackCount                   // A member that detects a rollback does not count the affected member.
	BackCheck                   // A restarted member votes only after q-1 peers have checked it.
	BackAdopt                   // A joining node adopts what its witnesses remember of a member's progress.
)

// A List is one version of the list of members. Number is its version number, and Before is the index in
// Quorum.Lists of the list that it replaces.
type List struct {
	Members        names
	Number, Before uint8
}

// Quorum is the [System] that models which members may vote. With the zero values of its options, no member is
// replaced, the cluster is already bootstrapped, the list contains all names, and every rule applies.
type Quorum struct {
	Names, Gens int  // the number of members, and of successive processes for each
	Replaced    int  // the maximum number of replacements
	LiveOn      bool // A replaced process keeps running.
	Crashes     int  // the maximum number of crashes
	Older       bool // Between incarnations with the same number, the older process ranks higher.
	Lists       []List
	// Changed holds the members that start with the last list in effect. The others know only the first list.
	Changed   names
	Ready     bool // Members that later lists add start intact, as if after an earlier change.
	Founding  bool // All members start with empty data directories.
	Bootstrap bool // A majority suffices to bootstrap the cluster.
	Drops     bool // Members drop vector entries that all members hold.
	Back      bool // One data directory is copied and later restored.
	// Remember is the minimum number of peers that must have seen a later state of that directory before it is
	// restored.
	Remember int
	// Without holds the rules to omit.
	Without Rule
	Named   bool // Disable symmetry reduction, in order to test Canon.
}

func (q *Quorum) on(r Rule) bool       { return q.Without&r == 0 }
func (q *Quorum) name(i int) int       { return i / q.Gens }
func (q *Quorum) count() int           { return q.Names * q.Gens }
func (q *Quorum) majority(l uint8) int { return q.list(l).size()/2 + 1 }

func (q *Quorum) list(l uint8) names {
	if len(q.Lists) == 0 {
		return 1<<q.Names - 1
	}
	return q.Lists[l].Members
}

// number returns the version number of the list with index l.
func (q *Quorum) number(l uint8) uint8 {
	if len(q.Lists) == 0 {
		return 0
	}
	return q.Lists[l].Number
}

// incarnation packs the number and origin of process i into one comparable value. Later processes have higher
// origins, or lower ones if q.Older is set.
func (q *Quorum) incarnation(i int, num uint8) uint8 {
	gen := i % q.Gens
	if q.Older {
		gen = 3 - gen
	}
	return num<<2 | uint8(gen)
}

// Start returns the initial state, in which the first process of each member runs. The members of the first list
// are intact, unless q.Founding is set.
func (q *Quorum) Start() State {
	var s State
	var all known
	for name := range q.Names {
		all = all.with(name, q.incarnation(name*q.Gens, 1))
	}
	for name := range q.Names {
		p := &s.P[name*q.Gens]
		p.Flags = exists
		switch {
		case q.Founding:
		case q.list(0).has(name) || q.Ready:
			p.Flags, p.Num, p.Knows = exists|whole, 1, all
		default: // A later list adds this member.
			p.Num, p.Knows = 1, known(0).with(name, q.incarnation(name*q.Gens, 1))
		}
	}
	if len(q.Lists) > 0 {
		for i := range s.P {
			s.P[i].Flags |= inForce
			if q.Changed.has(q.name(i)) {
				s.P[i].List = uint8(len(q.Lists) - 1)
			}
		}
		for i := range s.P {
			if !s.P[i].is(exists) {
				s.P[i].Flags = 0
			}
		}
		for i := range q.count() { // No process knows the members that are not in the first list.
			for name := range q.Names {
				if !q.list(0).has(name) && q.name(i) != name && !q.Ready {
					s.P[i].Knows = s.P[i].Knows.with(name, 0)
				}
			}
		}
	}
	return s
}

// counts reports whether p is a voter.
func (q *Quorum) counts(p *process) bool {
	return p.is(whole) && !p.is(unchecked) || !q.on(I3)
}

// speech returns the incarnations and the list that process i would report in a message now.
func (q *Quorum) speech(s *State, i int) known {
	return s.P[i].Knows | said | known(s.P[i].List)<<listShift
}

// A count searches for a set of processes that forms a valid majority.
type count struct {
	q       *Quorum
	s       *State
	speech  [Processes]known
	free    bool // Ignore whether a set is void.
	list    uint8
	force   bool
	outside int // a member that the search skips, or -1 for none
	less    int
}

// void reports whether one of the processes a and b knows that the other was replaced.
func (c *count) void(a, b int) bool {
	if c.free {
		return false
	}
	x, y := c.speech[a], c.speech[b]
	an, bn := c.q.name(a), c.q.name(b)
	return x.of(bn) > y.of(bn) || y.of(an) > x.of(an)
}

// lists reports whether the list that process i reported is compatible with the counting process's list.
func (c *count) lists(i int) bool {
	if len(c.q.Lists) == 0 {
		return true
	}
	l := c.speech[i].list()
	n, mine := c.q.number(l), c.q.number(c.list)
	next := n == mine+1 && (c.q.list(l)^c.q.list(c.list)).size() == 1 // All majorities of such lists overlap.
	if n > mine && !next && c.q.on(ListHigher) {
		return false
	}
	return n != mine || l == c.list || !c.q.on(ListSame)
}

// enough reports whether set is a majority of every list that needs one.
func (c *count) enough(set names) bool {
	if !c.of(c.list, set) {
		return false
	}
	if len(c.q.Lists) == 0 || c.force || c.q.number(c.list) == 0 || !c.q.on(ListBoth) {
		return true
	}
	return c.of(c.q.Lists[c.list].Before, set)
}

func (c *count) of(list uint8, set names) bool {
	return (set & c.q.list(list)).size() >= c.q.majority(list)-c.less
}

// find reports whether chosen can be extended to a majority. It adds processes in from, at most one for each member
// from name onwards.
func (c *count) find(from slots, name int, chosen slots, set names) bool {
	if c.enough(set) {
		return true
	}
	if name == c.q.Names {
		return false
	}
	if name != c.outside && !set.has(name) {
		for i := name * c.q.Gens; i < (name+1)*c.q.Gens; i++ {
			if from.has(i) && c.lists(i) && c.goes(i, chosen) && c.find(from, name+1, chosen.with(i), set|1<<name) {
				return true
			}
		}
	}
	return c.find(from, name+1, chosen, set)
}

func (c *count) goes(i int, chosen slots) bool {
	for j := range c.q.count() {
		if chosen.has(j) && c.void(i, j) {
			return false
		}
	}
	return true
}

// saidBy returns the processes that have sent an acknowledgement or echo, and copies their reports into c.
func (q *Quorum) saidBy(s *State, c *count) (from slots) {
	for i := range q.count() {
		if c.speech[i] = s.P[i].Said; c.speech[i] != 0 {
			from = from.with(i)
		}
	}
	return from
}

// settle applies the steps that follow immediately: every voter that holds the record durably acknowledges it, and
// the origin counts the acknowledgements. Delaying these steps adds no violation, because a later sender would know
// more and be rejected more often.
func (q *Quorum) settle(s *State) {
	if s.Acked || s.Origin == 0 {
		return
	}
	need := holds
	if !q.on(AckDurable) {
		need = received
	}
	o := int(s.Origin - 1)
	for i := range q.count() {
		p := &s.P[i]
		if i != o && p.Said == 0 && p.Flags&(need|holds) != 0 && p.is(exists) && q.counts(p) {
			p.Said = q.speech(s, i)
		}
	}
	if !s.P[o].is(exists | holds) {
		return
	}
	c := count{q: q, s: s, free: !q.on(W3), list: s.P[o].List, force: s.P[o].is(inForce), outside: q.name(o)}
	from := q.saidBy(s, &c)
	c.speech[o] = q.speech(s, o)
	var chosen slots
	var set names
	if q.counts(&s.P[o]) {
		chosen, set = chosen.with(o), 1<<q.name(o)
	}
	if c.find(from, 0, chosen, set) {
		s.Acked = true
		for i := range s.P {
			s.P[i].Said = 0
		}
	}
}

// Violated reports whether the reader could state a bound, or become ready, without holding the record.
func (q *Quorum) Violated(s *State) bool {
	if s.Reader == 0 {
		return false
	}
	r := int(s.Reader - 1)
	p := &s.P[r]
	if !p.is(exists) || p.Flags&(holds|received) != 0 || !q.counts(p) {
		return false
	}
	c := count{q: q, s: s, free: !q.on(R2), list: p.List, force: p.is(inForce), outside: q.name(r)}
	from := q.saidBy(s, &c)
	c.speech[r] = q.speech(s, r)
	if q.on(BackCount) && s.Back != 0 && p.Heard.has(int(s.Back-1)) && s.P[s.Back-1].Num == s.Copy.Num {
		from &^= 1 << (s.Back - 1)
	}
	return c.find(from, 0, slots(0).with(r), 1<<q.name(r))
}

// label returns the display name of a process. For example, A1 is the replacement of A0.
func (q *Quorum) label(i int) string {
	return fmt.Sprintf("%c%d", 'A'+q.name(i), i%q.Gens)
}
