package model

import "fmt"

// A Rule is a protocol rule that a [Quorum] can omit, to show that the rule is necessary.
type Rule uint32

// These are the rules. The names that start with W, R or I refer to gossip/rules.go, where q is the size of a
// majority. An incarnation is one of the successive data directories of a member. A witness is a voter from which a
// joining node catches up.
const (
	W3         Rule = 1 << iota // An acknowledgement lists the incarnations that its sender knows.
	R2                          // A heartbeat's echo lists the incarnations that its sender knows.
	I1Majority                  // A joining node needs q witnesses; q-1 are not enough.
	I1Second                    // The witnesses confirm in a second round.
	I1Same                      // The second round follows the complete first round, with the same witnesses.
	I1Void                      // Witnesses do not count together if one knows that another was replaced.
	I1Durable                   // A joining node stores its witnesses' records on disk before it votes.
	I2Higher                    // A joining node needs a higher incarnation than its witnesses know for its name.
	I2Adopt                     // A joining node adopts the incarnations that its witnesses know.
	I2Noted                     // A witness stores the joining node's incarnation on disk before it answers.
	I3                          // A node with a new data directory does not vote until it has caught up.
	AckDurable                  // Members acknowledge only what is on disk.
	FoundBind                   // A node votes for only one bootstrap proposal, and waits for enough equal votes.
	ListBoth                    // While the member list changes, both the old and the new list need a majority.
	ListOne                     // Only one change of the member list is pending at a time.
	ListSame                    // Members do not count together if they have different lists with one number.
	ListHigher                  // A node does not count a peer that knows a later list, unless it is one change ahead.
	ListKnow                    // A member of the old list reports its records only once it knows the new list.
	ListCaught                  // A majority of the new list stores what a majority of the old list reports.
	ListTold                    // More than half of the old list must report their records; half is not enough.
	ListSince                   // A node discards received echoes when it learns of a list or sees it take effect.
	DropState                   // A joining node fetches a witness's full state.
	DropVoid                    // A vector entry is dropped only if every newest incarnation holds the record.
	BackTell                    // A member that detects the rollback of a peer's disk notifies that peer.
	BackCount                   // A member that detects the rollback of a peer's disk does not count that peer.
	BackCheck                   // A restarted member votes only after q-1 peers have checked it for a rollback.
	BackAdopt                   // A joining node learns from its witnesses how far each peer's disk had advanced.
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
	Names, Gens int  // the number of members, and the maximum number of successive processes per member
	Replaced    int  // the maximum number of replacements
	LiveOn      bool // A replaced process keeps running.
	Crashes     int  // the maximum number of crashes
	Older       bool // If two processes of a member have the same incarnation number, the older one wins.
	Lists       []List
	// Changed holds the members that start with the last entry of Lists already in effect. The other members start out
	// knowing only the first entry.
	Changed   names
	Ready     bool // Members outside the first list start as caught-up voters, so they need not join.
	Founding  bool // All members start with empty data directories.
	Bootstrap bool // A majority can bootstrap the cluster. Otherwise all members are needed.
	Drops     bool // A member drops the record's version vector entry once all members hold the record.
	Back      bool // One data directory is copied and later restored.
	// Remember applies if Back is set. The copy is restored only after at least this many peers have seen the directory
	// in a newer state than the copy.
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

// incarnation packs the incarnation number num and the generation of process i into one comparable value. The
// generation is the position of i among the processes of its member. It breaks ties between equal numbers, as the data
// directory's ID does in the real protocol. The later process wins a tie, or the earlier one if q.Older is set.
func (q *Quorum) incarnation(i int, num uint8) uint8 {
	gen := i % q.Gens
	if q.Older {
		gen = 3 - gen
	}
	return num<<2 | uint8(gen)
}

// Start returns the initial state, in which the first process of each member runs. The members of the first member list
// start as caught-up voters, unless q.Founding is set.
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
			p.Flags, p.Num, p.Knows = exists|intact, 1, all
		default: // This member is not in the first list, so it must join before it votes.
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
		for i := range q.count() { // Unless q.Ready is set, no peer knows a member outside the first list.
			for name := range q.Names {
				if !q.list(0).has(name) && q.name(i) != name && !q.Ready {
					s.P[i].Knows = s.P[i].Knows.with(name, 0)
				}
			}
		}
	}
	return s
}

// isVoter reports whether p counts towards majorities.
func (q *Quorum) isVoter(p *process) bool {
	return p.is(intact) && !p.is(unchecked) || !q.on(I3)
}

// report returns the incarnations and the list that process i would report in a message now.
func (q *Quorum) report(s *State, i int) known {
	return s.P[i].Knows | said | known(s.P[i].List)<<listShift
}

// A majoritySearch searches for a set of processes that forms a valid majority.
type majoritySearch struct {
	q *Quorum

	// reports holds the incarnations and the member list that each process has reported.
	reports [Processes]known

	// ignoreReplaced accepts a set even if one of its processes knows that another was replaced.
	ignoreReplaced bool

	// list is the member list of the process that is looking for a majority. listInEffect reports whether that list is
	// in effect yet.
	list         uint8
	listInEffect bool

	// skipped is the member that is looking for a majority. The search adds none of that member's processes.
	skipped int

	// shortfall is how many members a set may lack and still pass as a majority. It is 0 unless a rule is omitted.
	shortfall int
}

// conflict reports whether one of the processes a and b knows that the other was replaced.
func (c *majoritySearch) conflict(a, b int) bool {
	if c.ignoreReplaced {
		return false
	}
	x, y := c.reports[a], c.reports[b]
	an, bn := c.q.name(a), c.q.name(b)
	return x.of(bn) > y.of(bn) || y.of(an) > x.of(an)
}

// hasCompatibleList reports whether process i may be counted, given the member list that it reported. That list must be
// compatible with c.list, the list of the process that does the counting.
func (c *majoritySearch) hasCompatibleList(i int) bool {
	if len(c.q.Lists) == 0 {
		return true
	}
	l := c.reports[i].list()
	n, mine := c.q.number(l), c.q.number(c.list)
	next := n == mine+1 && (c.q.list(l)^c.q.list(c.list)).size() == 1 // Any majorities of these two lists overlap.
	if n > mine && !next && c.q.on(ListHigher) {
		return false
	}
	return n != mine || l == c.list || !c.q.on(ListSame)
}

// isQuorum reports whether set is a majority of the member list c.list. While that list is not in effect yet, set must
// also be a majority of the previous list.
func (c *majoritySearch) isQuorum(set names) bool {
	if !c.isMajorityOf(c.list, set) {
		return false
	}
	if len(c.q.Lists) == 0 || c.listInEffect || c.q.number(c.list) == 0 || !c.q.on(ListBoth) {
		return true
	}
	return c.isMajorityOf(c.q.Lists[c.list].Before, set)
}

// isMajorityOf reports whether set is a majority of one member list.
func (c *majoritySearch) isMajorityOf(list uint8, set names) bool {
	return (set & c.q.list(list)).size() >= c.q.majority(list)-c.shortfall
}

// find reports whether the processes in chosen can be extended to a majority. It takes further processes out of the set
// from, at most one per member, and considers only members whose index is at least name.
func (c *majoritySearch) find(from slots, name int, chosen slots, set names) bool {
	if c.isQuorum(set) {
		return true
	}
	if name == c.q.Names {
		return false
	}
	if name != c.skipped && !set.has(name) {
		for i := name * c.q.Gens; i < (name+1)*c.q.Gens; i++ {
			isCandidate := from.has(i) && c.hasCompatibleList(i) && c.canJoin(i, chosen)
			if isCandidate && c.find(from, name+1, chosen.with(i), set|1<<name) {
				return true
			}
		}
	}
	return c.find(from, name+1, chosen, set)
}

// canJoin reports whether process i conflicts with none of the processes in chosen.
func (c *majoritySearch) canJoin(i int, chosen slots) bool {
	for j := range c.q.count() {
		if chosen.has(j) && c.conflict(i, j) {
			return false
		}
	}
	return true
}

// collectReports copies the reports of all acknowledgements and echoes into c, and returns their senders.
func (q *Quorum) collectReports(s *State, c *majoritySearch) (from slots) {
	for i := range q.count() {
		if c.reports[i] = s.P[i].Said; c.reports[i] != 0 {
			from = from.with(i)
		}
	}
	return from
}

// settle applies the steps that follow immediately: every voter that holds the record durably acknowledges it, and the
// origin counts the acknowledgements. Delaying these steps adds no violation, because a later acknowledgement would
// report more replacements and so be rejected more often.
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
		if i != o && p.Said == 0 && p.Flags&(need|holds) != 0 && p.is(exists) && q.isVoter(p) {
			p.Said = q.report(s, i)
		}
	}
	if !s.P[o].is(exists | holds) {
		return
	}
	c := majoritySearch{
		q: q, ignoreReplaced: !q.on(W3), list: s.P[o].List, listInEffect: s.P[o].is(inForce), skipped: q.name(o),
	}
	from := q.collectReports(s, &c)
	c.reports[o] = q.report(s, o)
	var chosen slots
	var set names
	if q.isVoter(&s.P[o]) {
		chosen, set = chosen.with(o), 1<<q.name(o)
	}
	if c.find(from, 0, chosen, set) {
		s.Acked = true
		for i := range s.P {
			s.P[i].Said = 0
		}
	}
}

// Violated reports whether the reader lacks the acknowledged record although a majority has echoed its heartbeat. The
// reader would then wrongly claim to be up to date, or become ready.
func (q *Quorum) Violated(s *State) bool {
	if s.Reader == 0 {
		return false
	}
	r := int(s.Reader - 1)
	p := &s.P[r]
	if !p.is(exists) || p.Flags&(holds|received) != 0 || !q.isVoter(p) {
		return false
	}
	c := majoritySearch{
		q: q, ignoreReplaced: !q.on(R2), list: p.List, listInEffect: p.is(inForce), skipped: q.name(r),
	}
	from := q.collectReports(s, &c)
	c.reports[r] = q.report(s, r)
	if q.on(BackCount) && s.Back != 0 && p.Heard.has(int(s.Back-1)) && s.P[s.Back-1].Num == s.Copy.Num {
		from &^= 1 << (s.Back - 1)
	}
	return c.find(from, 0, slots(0).with(r), 1<<q.name(r))
}

// label returns the display name of a process. For example, A1 is the replacement of A0.
func (q *Quorum) label(i int) string {
	return fmt.Sprintf("%c%d", 'A'+q.name(i), i%q.Gens)
}
