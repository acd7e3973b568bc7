package model

import (
	"fmt"
	"slices"
	"testing"
)

// This file models four rules of gossip/rules.go, each apart from all others and from the code.
// A message, once sent, may arrive at any later time, any number of times, or never.

// machine is a System that is defined by a list of events.
type machine[S comparable] struct {
	start  S
	events func(s S, may events[S])
	wrong  func(s S) bool
}

// events declares an event, which can happen if possible is true.
type events[S any] func(name string, number int, possible bool, change func(*S))

func (m machine[S]) Start() S                   { return m.start }
func (m machine[S]) Violated(s *S) bool         { return m.wrong(*s) }
func (machine[S]) Canon(s S, each func(S) bool) { each(s) }

func (m machine[S]) Next(s S, emit func(Step, S)) {
	var step Step
	var next S // All events share this variable, because it escapes to the heap.
	m.events(s, func(_ string, _ int, possible bool, change func(*S)) {
		if step.Kind++; possible {
			next = s
			change(&next)
			emit(step, next)
		}
	})
}

func (m machine[S]) Tell(s *S, step Step) (told string) {
	m.events(*s, func(name string, number int, _ bool, _ func(*S)) {
		if step.Kind--; step.Kind == 0 {
			told = fmt.Sprint(name, " ", number)
		}
	})
	return told
}

// holdsWithoutBug checks that a rule holds in all states, and that each injected bug violates it.
func holdsWithoutBug[S comparable](t *testing.T, with func(bug string) machine[S], bugs ...string) {
	for _, bug := range append([]string{""}, bugs...) {
		r := Explore(with(bug), 1<<22)
		if t.Logf("%q: %v", bug, r); bug == "" && !r.Exhaustive || bug != "" && !r.Violated {
			t.Fail()
		}
	}
}

// A reader whose staleness bound is the time of its heartbeat n holds everything that a peer had acknowledged
// before the reader sent n.
func TestStaleness(t *testing.T) {
	t.Parallel()
	const beats, records = 3, 3
	const byReceipt, withoutHead, overGaps = "an echo counts as of its receipt", "the head is ignored", "gaps are ignored"
	type state struct {
		sent, heard, head, asOf int
		ackedAfter              [records]int // the reader's latest heartbeat at that time
		held                    [records]bool
		said                    [beats + 1][records + 1]bool // the peer's heartbeats, by echo and head
	}
	holdsWithoutBug(t, func(bug string) machine[state] {
		return machine[state]{events: func(s state, may events[state]) {
			may("the reader sends heartbeat", s.sent+1, s.sent < beats, func(s *state) { s.sent++ })
			may("the peer acknowledges record", s.head, s.head < records, func(s *state) {
				s.ackedAfter[s.head] = s.sent
				s.head++
			})
			may("the peer echoes", s.heard, true, func(s *state) { s.said[s.heard][s.head] = true })
			watermark := 0
			for i, held := range s.held {
				may("the reader gets record", i, i < s.head, func(s *state) { s.held[i] = true })
				if held && (watermark == i || bug == overGaps) {
					watermark = i + 1
				}
			}
			for n, heads := range s.said {
				may("the peer hears heartbeat", n, n <= s.sent, func(s *state) { s.heard = max(s.heard, n) })
				for head, said := range heads {
					may("the reader takes echo", n, said && (watermark >= head || bug == withoutHead), func(s *state) {
						if s.asOf = max(s.asOf, n); bug == byReceipt {
							s.asOf = s.sent
						}
					})
				}
			}
		}, wrong: func(s state) bool {
			for i := range s.head {
				if s.ackedAfter[i] < s.asOf && !s.held[i] {
					return true
				}
			}
			return false
		}}
	}, byReceipt, withoutHead, overGaps)
}

// If a member's bound is correct, so are those of a relay and a leaf that each add the age of their probe to their
// parent's bound.
func TestStalenessOfFollowers(t *testing.T) {
	t.Parallel()
	const end, never = 4, 99
	const noBound, byReceipt, overtakes = "no bound is added", "an echo counts as of its receipt", "echoes overtake"
	type node struct {
		holds                  bool
		asOf, probedAt, bound  int8
		echoed, followsARecord bool
	}
	type state struct {
		now, ackedAt int8
		chain        [3]node
	}
	holdsWithoutBug(t, func(bug string) machine[state] {
		return machine[state]{state{ackedAt: never}, func(s state, may events[state]) {
			may("the clock goes to", int(s.now)+1, s.now < end, func(s *state) { s.now++ })
			may("a record is acknowledged at", int(s.now), s.ackedAt == never, func(s *state) { s.ackedAt = s.now })
			may("the record reaches node", 0, s.ackedAt != never, func(s *state) { s.chain[0].holds = true })
			may("a proof reaches node", 0, s.chain[0].holds || s.ackedAt >= s.now, func(s *state) { s.chain[0].asOf = s.now })
			for i := 1; i < len(s.chain); i++ {
				parent, n := s.chain[i-1], s.chain[i]
				may("the record reaches node", i, parent.holds, func(s *state) { s.chain[i].holds = true })
				may("a probe leaves node", i, true, func(s *state) {
					s.chain[i] = node{holds: n.holds, asOf: n.asOf, probedAt: s.now}
				})
				may("the parent answers node", i, !n.echoed, func(s *state) {
					s.chain[i].echoed, s.chain[i].bound, s.chain[i].followsARecord = true, s.now-parent.asOf, parent.holds
				})
				inOrder := n.holds || !n.followsARecord || bug == overtakes
				may("the echo reaches node", i, n.echoed && inOrder, func(s *state) {
					switch bug {
					case noBound:
						n.bound = 0
					case byReceipt:
						n.probedAt = s.now
					}
					s.chain[i].asOf = max(n.asOf, n.probedAt-n.bound)
				})
			}
		}, func(s state) bool {
			return slices.ContainsFunc(s.chain[:], func(n node) bool { return s.ackedAt < n.asOf && !n.holds })
		}}
	}, noBound, byReceipt, overtakes)
}

// Three connected nodes start together, and two of them each have one record on disk. No node becomes ready before
// it holds both records.
func TestReady(t *testing.T) {
	const all, ready = 0b011, 0b100 // the bits of a node's state, which heartbeats report
	const anybody, unechoed, unheld = "any node can be the source", "old heartbeats count", "what is said need not be held"
	type state struct {
		is   [3]uint8
		said [3][8]bool // the states reported with an echo from this process run
	}
	holdsWithoutBug(t, func(bug string) machine[state] {
		start := state{is: [3]uint8{0b01, 0b10, 0}}
		start.said[0][ready] = bug == unechoed // a heartbeat from before the node had its record
		return machine[state]{start, func(s state, may events[state]) {
			for i, is := range s.is {
				may("a heartbeat leaves node", i, true, func(s *state) { s.said[i][is] = true })
				hasSource, allOfEach := false, true
				for _, peer := range []int{(i + 1) % 3, (i + 2) % 3} {
					for _, record := range []uint8{0b01, 0b10} {
						may("a record reaches node", i, s.is[peer]&record != 0, func(s *state) { s.is[i] |= record })
					}
					allOfIt := false
					for word, said := range s.said[peer] {
						if said && (uint8(word)&all&^is == 0 || bug == unheld) {
							allOfIt, hasSource = true, hasSource || word&ready != 0 || bug == anybody
						}
					}
					allOfEach = allOfEach && allOfIt
				}
				may("ready is node", i, hasSource || allOfEach, func(s *state) { s.is[i] |= ready })
			}
		}, func(s state) bool {
			return slices.ContainsFunc(s.is[:], func(is uint8) bool { return is&ready != 0 && is&all != all })
		}}
	}, anybody, unechoed, unheld)
}

// Each message is admitted once, over whichever transport, and the first copy of a message within the window is
// never rejected.
func TestReplay(t *testing.T) {
	const messages, window = 9, 3
	const tooOld, onePath, uncleared = "the window has no end", "each transport counts apart", "old marks stay"
	type state struct {
		top   int
		seen  [window][2]bool
		in    [messages]bool
		wrong bool
	}
	holdsWithoutBug(t, func(bug string) machine[state] {
		return machine[state]{events: func(s state, may events[state]) {
			for counter := range messages {
				for path, name := range []string{"gossip brings", "NATS brings"} {
					may(name, counter, s.top-counter < window || bug == tooOld, func(s *state) {
						marks := &s.seen[counter%window]
						admit := counter > s.top || !marks[path] && (!marks[1-path] || bug == onePath)
						for ; s.top < counter; s.top++ {
							if bug != uncleared {
								s.seen[(s.top+1)%window] = [2]bool{}
							}
						}
						s.wrong, s.in[counter], marks[path] = admit == s.in[counter], true, true
					})
				}
			}
		}, wrong: func(s state) bool { return s.wrong }}
	}, tooOld, onePath, uncleared)
}
