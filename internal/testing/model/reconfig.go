package model

// lists emits the steps of process i in a change of the member list. The state need not record which messages were
// received, because a message can arrive at any later time and two flags capture what it could say. The flag caught
// says that a process has caught up, which stays true. The flag lacked says that a process lacked the record when it
// learned of the list, and so may have reported that.
func (t *turn) lists(i int) {
	for l := range t.Lists {
		t.proposes(i, uint8(l))
		t.learns(i, uint8(l))
	}
	t.catches(i)
	t.forces(i)
}

// pending reports whether p knows a member list that is not in effect yet.
func (t *turn) pending(p *process) bool {
	return t.Quorum.number(p.List) > 0 && !p.is(inForce)
}

func (t *turn) proposes(i int, l uint8) {
	s := t.s
	p := &s.P[i]
	if !p.is(intact) || t.Quorum.number(l) != t.Quorum.number(p.List)+1 || t.Lists[l].Before != p.List {
		return
	}
	if back := t.Lists[l].Members == t.list(t.Lists[p.List].Before); t.on(ListOne) && t.pending(p) && !back {
		return
	}
	t.takes(p, l)
	t.since(&s, i)
	t.done(propose, i, int(l), s)
}

// since discards all heartbeat replies (echoes) if process i is the reader, the process that collects them. It is
// called when i learns of a member list or sees it take effect. An earlier echo may have been sent before its sender
// had caught up.
func (t *turn) since(s *State, i int) {
	if int(s.Reader) == i+1 && t.on(ListSince) {
		for j := range s.P {
			s.P[j].Said = 0
		}
	}
}

// takes makes l the latest member list that p knows, and marks the list as not in effect yet.
func (t *turn) takes(p *process, l uint8) {
	p.List = l
	p.Flags &^= inForce | caught | lacked
	if !p.is(holds) {
		p.Flags |= lacked
	}
}

// learns emits the step in which a peer tells process i either that member list l exists, or that l is in effect.
func (t *turn) learns(i int, l uint8) {
	s := t.s
	p := &s.P[i]
	mine, its := t.Quorum.number(p.List), t.Quorum.number(l)
	from, sure := -1, -1
	for j := range t.count() {
		if o := &s.P[j]; o.is(exists) && o.List == l && its > 0 && i != j {
			from = j
			if o.is(inForce) {
				sure = j
			}
		}
	}
	if from >= 0 && (its > mine || its == mine && p.List != l && !t.on(ListSame)) {
		t.takes(p, l)
		t.since(&s, i)
		t.done(learn, i, from, s)
	} else if sure >= 0 && p.List == l && t.pending(p) {
		p.Flags |= inForce
		t.since(&s, i)
		t.done(learn, i, sure, s)
	}
}

// catches emits the step in which process i has stored everything that a majority of the old member list reported.
func (t *turn) catches(i int) {
	s := t.s
	p := &s.P[i]
	if !t.pending(p) || p.is(caught) || !t.isVoter(p) {
		return
	}
	var from slots
	for j := range t.count() {
		o := &s.P[j]
		knows := o.List == p.List || !t.on(ListKnow)
		if knows && t.isVoter(o) && (p.is(holds) || o.is(lacked) || !t.on(ListKnow) && !o.is(holds)) {
			from = from.with(j)
		}
	}
	told := majoritySearch{q: t.Quorum, ignoreReplaced: true}
	if before := t.Lists[p.List].Before; !t.on(ListTold) && t.list(before).size()%2 == 0 {
		told.shortfall = 1
	}
	if t.on(ListCaught) && !told.isMajorityOf(t.Lists[p.List].Before, t.namesOf(from)) {
		return
	}
	p.Flags |= caught
	t.done(catchUp, i, i, s)
}

func (t *turn) majorityOf(from slots, list uint8) bool {
	c := majoritySearch{q: t.Quorum, ignoreReplaced: true}
	return c.isMajorityOf(list, t.namesOf(from))
}

// forces emits the step in which process i sees that a majority of the new member list has caught up. The new list is
// then in effect for i.
func (t *turn) forces(i int) {
	s := t.s
	p := &s.P[i]
	if !t.pending(p) {
		return
	}
	var from slots
	for j := range t.count() {
		if o := &s.P[j]; o.List == p.List && o.is(caught) && t.isVoter(o) {
			from = from.with(j)
		}
	}
	if t.majorityOf(from, p.List) {
		p.Flags |= inForce
		t.since(&s, i)
		t.done(force, i, i, s)
	}
}
