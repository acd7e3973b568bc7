package propagation

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"rescind/bench/internal/report"
	"rescind/bench/internal/window"
	"rescind/internal/stages"
)

// stretches are the parts of the way. Each ends at the stage of its index, and the last at the refusal.
var stretches = []report.Label{
	stages.Merged:    {"validate, hash and merge", "merge"},
	stages.Taken:     {"hand over to the loop", "loop"},
	stages.Encrypted: {"number, encode and encrypt", "encrypt"},
	stages.Arrived:   {"publish, the wire, and the other nodes' turns", "wire"},
	stages.Opened:    {"decrypt and decode", "open"},
	stages.Applied:   {"merge", "apply"},
	{"wake the bench's watch, which checks", "watch"},
}

type mark struct {
	node  string
	stage stages.Stage
	at    time.Time
}

// trace measures one more round, and follows each revocation to the last node.
func (p *propagation) trace(ctx context.Context, transport string) error {
	var mu sync.Mutex
	var marks []mark // in the order of time
	defer stages.Listen(func(node string, s stages.Stage) {
		mu.Lock()
		defer mu.Unlock()
		marks = append(marks, mark{node, s, time.Now()})
	})()
	s := newSubject(transport, p.nodes, p.Load)
	if err := s.measure(ctx); err != nil {
		return err
	}
	micros := make([][]float64, len(stretches))
	for _, trip := range s.Rounds[0].Trips {
		for i, d := range split(trip, marks) {
			micros[i] = append(micros[i], float64(d)/float64(time.Microsecond))
		}
	}
	if len(micros[0]) == 0 {
		p.r.Notef("No revocation could be traced over %s: each overlapped another.", kinds[transport].name)
		return nil
	}
	title := fmt.Sprintf("The way to the last node, %s: medians of %d, µs", s.Name, len(micros[0]))
	add := p.r.List(title, s.Prefix+"trace.")
	for i, stretch := range stretches {
		add(stretch[0], stretch[1]+"_us", report.Median(micros[i]))
	}
	return nil
}

// split returns how long each stretch of a trip took, or nil if its marks cannot be told from another's.
func split(trip window.Trip, marks []mark) []time.Duration {
	took := slices.Max(trip.Took)
	origin, last := fmt.Sprint("n", trip.From), fmt.Sprint("n", slices.Index(trip.Took, took))
	first, _ := slices.BinarySearchFunc(marks, trip.Called, func(m mark, t time.Time) int { return m.at.Compare(t) })
	var ends []time.Duration // by stage, since the call
	for _, m := range marks[first:] {
		since, next := m.at.Sub(trip.Called), stages.Stage(len(ends))
		if since > took {
			break
		}
		switch here := m.stage < stages.Arrived && m.node == origin || m.stage >= stages.Arrived && m.node == last; {
		case here && m.stage == next:
			ends = append(ends, since)
		case here && m.stage == stages.Arrived && next == stages.Opened: // the one before was no batch
			ends[stages.Arrived] = since
		case m.stage == stages.Merged:
			return nil
		}
	}
	if ends = append(ends, took); len(ends) != len(stretches) {
		return nil
	}
	for i := len(ends) - 1; i > 0; i-- {
		ends[i] -= ends[i-1]
	}
	return ends
}
