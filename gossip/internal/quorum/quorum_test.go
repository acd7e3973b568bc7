package quorum

import (
	"math"
	"strings"
	"testing"

	"rescind/gossip/internal/wire"
)

// list returns one name for each letter.
func list(letters string) []string { return strings.Split(letters, "") }

func TestMajoritiesIntersect(t *testing.T) {
	for _, lists := range [][2]string{{"a", ""}, {"abc", ""}, {"abcd", "abc"}, {"abcd", "abcde"}, {"abc", "a"}} {
		joint := New(list(lists[0]), list(lists[1]))
		others := []Config{joint, joint.Incoming()}
		if lists[1] != "" {
			others = append(others, joint.Outgoing())
		}
		sets := Set(1) << len(joint.Names())
		for _, other := range others {
			for s := range sets {
				if rest := (sets - 1) &^ s; joint.IsMajority(s) && other.IsMajority(rest) {
					t.Errorf("%q: the disjoint sets %b and %b are both majorities", lists, s, rest)
				}
			}
		}
	}
}

func TestSets(t *testing.T) {
	c := New(list("abc"), list("abcd"))
	for names, want := range map[string]struct{ joint, incoming, all bool }{
		"a":    {},
		"axy":  {},
		"ab":   {incoming: true},
		"abd":  {joint: true, incoming: true},
		"abcd": {joint: true, incoming: true, all: true},
	} {
		s := c.SetOf(list(names)...)
		got := want
		got.joint = c.IsMajority(s)
		got.incoming = c.Incoming().IsMajority(s)
		got.all = c.IsAll(s)
		if got != want {
			t.Errorf("%s: got %+v, want %+v", names, got, want)
		}
	}
	if only := c.Only(list("d")); !only.IsMajority(c.SetOf("d")) || only.IsMajority(c.SetOf("a", "b", "c")) {
		t.Error("Only counts members that it was not given")
	}
}

// vote returns the vote of a first incarnation that knows a second incarnation of the members in replaced.
func vote(name string, upTo uint64, replaced string) Vote {
	return Vote{Name: name, Is: wire.Incarnation{Number: 1}, UpTo: upTo, Knows: func(other string) wire.Incarnation {
		return wire.Incarnation{Number: uint64(1 + strings.Count(replaced, other))}
	}}
}

func TestBest(t *testing.T) {
	for name, test := range map[string]struct {
		members string
		votes   []Vote
		want    uint64 // 0: no set suffices
	}{
		"single member":     {"a", nil, math.MaxUint64},
		"too few":           {"abcde", []Vote{vote("b", 9, "")}, 0},
		"best majority":     {"abcde", []Vote{vote("b", 9, ""), vote("c", 3, ""), vote("d", 7, "")}, 7},
		"replaced voter":    {"abcde", []Vote{vote("b", 9, ""), vote("c", 3, ""), vote("d", 7, "b")}, 3},
		"self was replaced": {"abc", []Vote{vote("b", 9, "a"), vote("c", 3, "")}, 3},
		"not a member":      {"abc", []Vote{vote("x", 9, "")}, 0},
	} {
		c := New(list(test.members), nil)
		if got, ok := c.Best(vote("a", 0, ""), test.votes, c.IsMajority); got != test.want || ok != (test.want != 0) {
			t.Errorf("%s: got %d, %v, want %d", name, got, ok, test.want)
		}
	}
}

func TestDistance(t *testing.T) {
	for to, want := range map[string]int{"abcd": 1, "ab": 1, "abc": 0, "abd": 2, "abcde": 2, "xyz": 6} {
		if got := Distance(list("abc"), list(to)); got != want {
			t.Errorf("abc to %s: got %d, want %d", to, got, want)
		}
	}
}

func TestIsHalf(t *testing.T) {
	c := New(list("abcd"), list("abc"))
	for set, want := range map[string]bool{"ab": true, "ad": false, "a": false, "bcd": true} {
		if c.IsHalf(c.SetOf(list(set)...)) != want {
			t.Errorf("%s: IsHalf is %v", set, !want)
		}
	}
}
