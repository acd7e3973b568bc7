package model

// drops emits the steps by which process i learns that all members hold the record, and then drops the record's entry
// from its version vector.
func (t *turn) drops(i int) {
	if !t.s.P[i].is(holds) || t.s.P[i].is(dropped) {
		return
	}
	for j := range t.count() {
		s := t.s
		p, o := &s.P[i], &s.P[j]
		if i != j && o.is(exists|holds) && !p.Heard.has(j) {
			p.Heard = p.Heard.with(j)
			p.Knows = p.Knows.join(o.Knows, t.name(i))
			t.done(hearHolds, i, j, s)
		}
	}
	s := t.s
	p := &s.P[i]
	from := p.Heard
	for j := range t.count() {
		if t.on(DropVoid) && p.Knows.of(t.name(j)) > t.incarnation(j, s.P[j].Num) {
			from &^= 1 << j
		}
	}
	if t.namesOf(from.with(i)).size() == t.Names && p.is(intact) {
		p.Flags |= dropped
		p.Heard = 0
		t.done(drop, i, i, s)
	}
}

// takesState emits the steps in which a joining process fetches the full state of one of its witnesses, the voters that
// have answered its request to join.
func (t *turn) takesState(i int) {
	for j := range t.count() {
		s := t.s
		p, o := &s.P[i], &s.P[j]
		if p.Told.has(j) && !p.is(state) && o.is(exists|intact) {
			p.Flags |= state
			if o.is(holds) {
				p.Flags |= got
			}
			t.done(takeState, i, j, s)
		}
	}
}

// backOnly returns the set that contains only the process whose directory was copied.
func (t *turn) backOnly() slots {
	if t.s.Saved == 0 {
		return 0
	}
	return 1 << (t.s.Saved - 1)
}

// back emits the steps that copy a data directory, restore the copy, and detect the rollback.
func (t *turn) back() {
	for i := range t.count() {
		s := t.s
		if s.Saved == 0 && s.P[i].is(exists|intact) {
			s.Saved, s.Copy = uint8(i+1), s.P[i]
			s.Copy.Said = 0
			t.done(save, i, i, s)
		}
	}
	if t.s.Saved == 0 {
		return
	}
	b := int(t.s.Saved - 1)
	if t.s.Back == 0 {
		t.later(b)
		t.restores(b)
		return
	}
	for j := range t.count() {
		s := t.s
		p, o := &s.P[b], &s.P[j]
		if t.on(BackTell) && p.is(exists|intact) && o.is(exists) && o.Heard.has(b) && p.Num == s.Copy.Num {
			t.undo(&s, b)
			t.done(reportRollback, b, j, s)
		} else if p.is(exists|intact|unchecked) && o.is(exists|intact) &&
			!o.Heard.has(b) && !p.Told.has(j) && t.name(j) != t.name(b) {
			if p.Told = p.Told.with(j); t.namesOf(p.Told).size() >= t.majority(0)-1 {
				p.Told, p.Flags = 0, p.Flags&^unchecked
			}
			t.done(check, b, j, s)
		}
	}
}

// later emits the steps in which peers receive a message from process b after its directory was copied.
func (t *turn) later(b int) {
	for j := range t.count() {
		s := t.s
		if j != b && s.P[b].is(exists) && s.P[j].is(exists) && !s.P[j].Heard.has(b) {
			s.P[j].Heard = s.P[j].Heard.with(b)
			t.done(hearLater, j, b, s)
		}
	}
}

func (t *turn) restores(b int) {
	s := t.s
	if !s.P[b].is(exists) || int(s.Reader) == b+1 {
		return
	}
	remember := 0
	for j := range t.count() {
		if t.name(j) != t.name(b) && s.P[j].Heard.has(b) {
			remember++
		}
	}
	if remember < t.Remember {
		return
	}
	acks := s.P[b].Said
	s.P[b] = s.Copy
	s.P[b].Said = acks
	t.forget(&s.P[b])
	if t.on(BackCheck) {
		s.P[b].Flags |= unchecked
	}
	s.Copy, s.Back = process{Num: s.Copy.Num}, s.Saved
	t.done(restore, b, b, s)
}

// undo makes process b, whose data directory was rolled back, join again with a higher incarnation number. Other
// joining processes discard the answers that they had from b.
func (t *turn) undo(s *State, b int) {
	p := &s.P[b]
	p.Flags &^= intact | unchecked
	t.forget(p)
	t.take(p, b, p.Num+1)
	for j := range t.count() {
		s.P[j].Told &^= 1 << b
		s.P[j].Agreed &^= 1 << b
	}
}
