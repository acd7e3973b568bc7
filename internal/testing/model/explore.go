package model

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
)

// A Step is one event. Each [System] defines the meaning of its fields.
type Step struct{ Kind, A, B uint8 }

// A System is a state machine to explore: its states, the steps between them, and a safety property. All methods
// must be deterministic and free of side effects.
type System[S comparable] interface {
	Start() S
	// Next calls its function with every possible step and the state that the step leads to.
	Next(S, func(Step, S))
	// Violated reports whether a state breaks the safety property.
	Violated(*S) bool
	// Canon reduces symmetry, so that states that differ only in the names of members are explored once. It calls its
	// function with renamed copies of the given state, until the function returns false. The first copy is the state's
	// representative. If states a and b differ only in names, the copies of a must include the representative of b.
	Canon(S, func(S) (more bool))
	// Tell describes a step that is taken in the given state.
	Tell(*S, Step) string
}

// A Result is the outcome of [Explore].
type Result struct {
	States     int      // the number of states visited
	Depth      int      // the number of steps to the last state visited
	Exhaustive bool     // Every reachable state was visited.
	Violated   bool     // The last state visited breaks the safety property.
	Trace      []string // a shortest sequence of steps to that state
}

// String summarizes the result, including the counterexample if there is one.
func (r Result) String() string {
	switch {
	case r.Violated:
		trace := strings.Join(r.Trace, "\n  ")
		return fmt.Sprintf("VIOLATED after %d states, in %d steps:\n  %s", r.States, len(r.Trace), trace)
	case r.Exhaustive:
		return fmt.Sprintf("holds in all %d states, up to %d steps deep", r.States, r.Depth)
	}
	return fmt.Sprintf("no violation in %d states, complete to %d steps", r.States, r.Depth-1)
}

// Explore searches the states of sys breadth first. It stops at the first violation, or when the number of visited
// states reaches the parameter most.
func Explore[S comparable](sys System[S], most int) Result {
	v := visited{seed: maphash.MakeSeed()}
	canonical := canonicalizer(sys)
	start := canonical(sys.Start())
	v.add(maphash.Comparable(v.seed, start), 0)
	layer, first := []S{start}, uint32(0)
	for depth := 0; ; depth++ {
		var next []S
		for i, s := range layer {
			id, full := first+uint32(i), false
			if sys.Violated(&layer[i]) {
				trace := retrace(sys, &v, id)
				return Result{States: len(v.prints), Depth: depth, Violated: true, Trace: trace}
			}
			sys.Next(s, func(_ Step, t S) {
				t = canonical(t)
				full = full || len(v.prints) >= most
				if !full && v.add(maphash.Comparable(v.seed, t), id) {
					next = append(next, t)
				}
			})
			if full {
				return Result{States: len(v.prints), Depth: depth + 1}
			}
		}
		if len(next) == 0 {
			return Result{States: len(v.prints), Depth: depth, Exhaustive: true}
		}
		first += uint32(len(layer))
		layer = next
	}
}

// canonicalizer returns a function that maps a state to its representative. All calls share one callback, because a new
// callback for each state would move that state to the heap.
func canonicalizer[S comparable](sys System[S]) func(S) S {
	var first S
	keepFirst := func(s S) (more bool) {
		first = s
		return false
	}
	return func(s S) S {
		sys.Canon(s, keepFirst)
		return first
	}
}

// retrace describes the steps from the start to a visited state. It canonicalizes states only to compare them, so
// members keep their initial names throughout the trace.
func retrace[S comparable](sys System[S], v *visited, id uint32) []string {
	var way []uint64
	for ; id != 0; id = v.parents[id] {
		way = append(way, v.prints[id])
	}
	slices.Reverse(way)
	s, trace := sys.Start(), []string{}
	for _, want := range way {
		now, found := s, false
		sys.Next(now, func(step Step, t S) {
			if found {
				return
			}
			sys.Canon(t, func(c S) bool {
				found = maphash.Comparable(v.seed, c) == want
				return !found
			})
			if found {
				s, trace = t, append(trace, sys.Tell(&now, step))
			}
		})
		if !found {
			return append(trace, "(the way is lost: two states have the same print)")
		}
	}
	return trace
}

// visited stores a 64-bit fingerprint and the predecessor of each visited state, in about 19 bytes per state.
type visited struct {
	seed    maphash.Seed
	prints  []uint64 // the fingerprints, indexed by the order of visits
	parents []uint32
	table   []uint32 // an open-addressing hash table of 1 + the index in prints; its length is a power of two
}

// add stores a fingerprint, and reports whether it is new.
func (v *visited) add(print uint64, parent uint32) bool {
	if 10*len(v.prints) >= 7*len(v.table) {
		v.grow()
	}
	at := v.place(print)
	if v.table[at] != 0 {
		return false
	}
	v.prints, v.parents = append(v.prints, print), append(v.parents, parent)
	v.table[at] = uint32(len(v.prints))
	return true
}

// place returns the slot of the table that holds a fingerprint, or the free slot where it belongs.
func (v *visited) place(print uint64) int {
	mask := len(v.table) - 1
	at := int(print) & mask
	for v.table[at] != 0 && v.prints[v.table[at]-1] != print {
		at = (at + 1) & mask
	}
	return at
}

func (v *visited) grow() {
	v.table = make([]uint32, max(1024, 2*len(v.table)))
	for i, print := range v.prints {
		v.table[v.place(print)] = uint32(i + 1)
	}
}
