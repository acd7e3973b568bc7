// Package quorum decides which sets of named members form a majority.
//
// It guarantees that any two majorities of one [Config] share a member. During a reconfiguration a set must be
// a majority of both the old and the new list (joint consensus), so it also intersects every majority of
// either list alone. [Config.Best] never combines two votes if one voter knows that the other's data
// directory has been replaced, because a replaced directory may have lost what it acknowledged.
//
// The package is pure arithmetic: it keeps no state and does no I/O. The rules are W3 and R2 of
// gossip/rules.go.
package quorum

import (
	"math"
	"math/bits"
	"slices"

	"rescind/gossip/internal/wire"
)

// Set is a set of the members of one Config. Bit i stands for the i-th element of Config.Names.
type Set uint32

// Size returns the number of members in s.
func (s Set) Size() int { return bits.OnesCount32(uint32(s)) }

// Config holds the list of members and, during a reconfiguration, the previous list. It is immutable.
type Config struct {
	names []string // the members of both lists, sorted
	lists []Set    // the current list, then the previous list if there is one
}

// New returns the Config for the current list and the previous one, which is empty outside a reconfiguration.
func New(current, previous []string) Config {
	c := Config{names: append(slices.Clone(current), Without(previous, current)...)}
	slices.Sort(c.names)
	for _, list := range [][]string{current, previous} {
		if len(list) > 0 {
			c.lists = append(c.lists, c.SetOf(list...))
		}
	}
	return c
}

// Names returns the members of both lists in sorted order. The caller must not modify the result.
func (c Config) Names() []string { return c.names }

// Incoming returns a Config that requires a majority of the current list only. It numbers the members as c does, so a
// Set from c can be used with it.
func (c Config) Incoming() Config { return Config{c.names, c.lists[:1]} }

// Outgoing returns a Config that requires a majority of the previous list only. It numbers the members as c does, so a
// Set from c can be used with it.
func (c Config) Outgoing() Config { return Config{c.names, c.lists[1:]} }

// Only returns a Config that requires a majority of the given members only. It numbers the members as c does, so a Set
// from c can be used with it.
func (c Config) Only(names []string) Config { return Config{c.names, []Set{c.SetOf(names...)}} }

// SetOf returns the set of the given names. It ignores names that are not members.
func (c Config) SetOf(names ...string) (s Set) {
	for _, name := range names {
		if i, ok := slices.BinarySearch(c.names, name); ok {
			s |= 1 << i
		}
	}
	return s
}

// IsMajority reports whether s contains more than half of each list.
func (c Config) IsMajority(s Set) bool {
	for _, list := range c.lists {
		if (s & list).Size() <= list.Size()/2 {
			return false
		}
	}
	return true
}

// IsHalf reports whether s contains at least half of each list.
func (c Config) IsHalf(s Set) bool {
	return !slices.ContainsFunc(c.lists, func(list Set) bool { return 2*(s&list).Size() < list.Size() })
}

// IsAll reports whether s contains every member of both lists.
func (c Config) IsAll(s Set) bool { return s == 1<<len(c.names)-1 }

// Vote is one member's confirmation of a value, such as a sequence number or a time, and of all lower values.
type Vote struct {
	Name string           // the voter's name
	Is   wire.Incarnation // the voter's own incarnation, which identifies its data directory

	// Knows looks up a member by name, and returns the latest incarnation of that member that the voter knew of when it
	// voted.
	Knows func(name string) wire.Incarnation

	UpTo uint64 // the highest value that the voter confirms
}

// conflicts reports whether either voter knows that the other's data directory has been replaced.
func (v Vote) conflicts(w Vote) bool {
	return w.Is.Before(v.Knows(w.Name)) || v.Is.Before(w.Knows(v.Name))
}

// Best returns the highest value that enough voters confirm. The callback suffices decides whether a set of voters is
// enough. Best tries every subset of votes that has no two conflicting votes; there are at most nine votes. It adds the
// caller's own vote, self, to each subset, and treats self as confirming every value. So if self alone is enough, the
// result is math.MaxUint64. If no subset is enough, ok is false.
func (c Config) Best(self Vote, votes []Vote, suffices func(Set) bool) (upTo uint64, ok bool) {
	votes = slices.DeleteFunc(slices.Clone(votes), self.conflicts)
	conflicts := make([]uint32, len(votes)) // Bit j of conflicts[i] is set if votes i and j conflict.
	for i, v := range votes {
		for j, w := range votes {
			if i != j && v.conflicts(w) {
				conflicts[i] |= 1 << j
			}
		}
	}
	for chosen := range uint32(1) << len(votes) {
		set := c.SetOf(self.Name)
		lowest := uint64(math.MaxUint64)
		compatible := true
		for i, v := range votes {
			if chosen&(1<<i) == 0 {
				continue
			}
			compatible = compatible && chosen&conflicts[i] == 0
			set |= c.SetOf(v.Name)
			lowest = min(lowest, v.UpTo)
		}
		if compatible && suffices(set) {
			upTo, ok = max(upTo, lowest), true
		}
	}
	return upTo, ok
}

// Distance returns how many names are in only one of the two lists. If the distance is at most 1, every majority of one
// list intersects every majority of the other.
func Distance(a, b []string) int {
	shared := 0
	for _, name := range a {
		if slices.Contains(b, name) {
			shared++
		}
	}
	return len(a) + len(b) - 2*shared
}

// Without returns the names in the first list that are not in the second.
func Without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}
