package model

import "testing"

// These are the lists between which overlapping changes move.
var (
	eitherPair  = []names{0b111, 0b011, 0b101}
	downToOne   = []names{0b111, 0b011, 0b001}
	upAndDown   = []names{0b0111, 0b1111, 0b0011}
	eitherName  = []names{0b1111, 0b0111, 0b1011}
	twoRemovals = []names{0b11111, 0b01111, 0b00111}
)

func TestOverlapsHold(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		size size
		sys  Overlaps
	}{
		{"3 members to 4 and to 2, one number", fast, Overlaps{Names: 4, Lists: upAndDown, Numbers: 1}},
		{"3 members to either pair, no record", fast, Overlaps{Names: 3, Lists: eitherPair, Numbers: 2, NoRecord: true}},
		{"3 members to either pair", slow, Overlaps{Names: 3, Lists: eitherPair, Numbers: 2}},
		{"3 members to 2 to 1, three numbers", huge, Overlaps{Names: 3, Lists: downToOne, Numbers: 3}},
		{"3 members to 4 and to 2", huge, Overlaps{Names: 4, Lists: upAndDown, Numbers: 2}},
		{"4 members to either list of 3", huge, Overlaps{Names: 4, Lists: eitherName, Numbers: 2}},
		{"5 members to 4 to 3", huge, Overlaps{Names: 5, Lists: twoRemovals, Numbers: 2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.size != fast && !*full {
				t.Skip("takes minutes; run it with -model.full")
			}
			r := Explore(&c.sys, c.size.limit())
			if t.Log(r); r.Violated || !r.Exhaustive && c.size != huge {
				t.Fail()
			}
		})
	}
}

func TestOverlapsFindInjectedBugs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		slow bool
		sys  Overlaps
	}{
		{"reports are matched by number", false, Overlaps{Names: 4, Lists: eitherName, Numbers: 1, Without: OverlapNames}},
		{"a member follows any higher number", true,
			Overlaps{Names: 4, Lists: eitherName, Numbers: 2, NoRecord: true, Without: OverlapYield}},
		{"an accepted proposal is simply dropped", true,
			Overlaps{Names: 3, Lists: downToOne, Numbers: 3, Without: OverlapWithdraw}},
		{"a peer of any rank is counted", false, Overlaps{Names: 3, Lists: downToOne, Numbers: 2, Without: OverlapCount}},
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
