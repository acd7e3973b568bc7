package propagation

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"rescind/bench/internal/report"
	"rescind/internal/base/telemetry"
)

// place selects the node at which a segment ends.
type place int

const (
	atOrigin place = iota
	atAnyOther
	atLast // the node that refuses last
)

// segments are the parts of a revocation's path. A segment ends when its place reaches its stage. The last segment ends
// at the refusal.
var segments = []struct {
	what, key string
	place     place
	stage     telemetry.Stage
}{
	{"validate, hash and merge", "merge", atOrigin, telemetry.Merged},
	{"hand over to the loop", "loop", atOrigin, telemetry.Taken},
	{"number, encode and encrypt", "encrypt", atOrigin, telemetry.Encrypted},
	{"hand over to the transport's sender", "publish", atOrigin, telemetry.Sending},
	{"the wire to the first node", "first", atAnyOther, telemetry.Arrived},
	{"the other nodes' turns", "turns", atLast, telemetry.Arrived},
	{"decrypt and decode", "open", atLast, telemetry.Opened},
	{"merge", "apply", atLast, telemetry.Applied},
	{what: "wake the bench's watch, which checks", key: "watch"},
}

type mark struct {
	node  string
	stage telemetry.Stage
	at    time.Time
}

// trace measures one more round, and follows each revocation to the last node.
func (p *localBench) trace(ctx context.Context, transport string) error {
	var mu sync.Mutex
	var marks []mark // in the order of time
	defer telemetry.ListenToStages(func(node string, s telemetry.Stage) {
		mu.Lock()
		defer mu.Unlock()
		marks = append(marks, mark{node, s, time.Now()})
	})()
	s := newSubject(transport, p.nodes, p.Workload)
	if err := s.measure(ctx); err != nil {
		return err
	}
	micros := make([][]float64, len(segments))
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
	for i, segment := range segments {
		add(segment.what, segment.key+"_us", report.Median(micros[i]))
	}
	return nil
}

// split returns the duration of each segment of a trip, or nil if the trip's marks overlap with another trip's.
func split(trip Trip, marks []mark) []time.Duration {
	took := slices.Max(trip.Took)
	origin, last := fmt.Sprint("n", trip.From), fmt.Sprint("n", slices.Index(trip.Took, took))
	first, _ := slices.BinarySearchFunc(marks, trip.Called, func(m mark, t time.Time) int { return m.at.Compare(t) })
	var ends []time.Duration // the end of each segment, counted from the call
	for _, m := range marks[first:] {
		since := m.at.Sub(trip.Called)
		if since > took {
			break
		}
		at := [...]bool{atOrigin: m.node == origin, atAnyOther: m.node != origin, atLast: m.node == last}
		switch {
		case m.stage == telemetry.Merged && (len(ends) > 0 || !at[atOrigin]):
			return nil
		case m.stage == telemetry.Arrived && at[atLast] && segments[len(ends)].stage == telemetry.Opened:
			ends[len(ends)-1] = since // The previous arrival was not a batch of revocations.
		}
		for _, next := range segments[len(ends) : len(segments)-1] { // the first node may be the last as well
			if !at[next.place] || m.stage != next.stage {
				break
			}
			ends = append(ends, since)
		}
	}
	if ends = append(ends, took); len(ends) != len(segments) {
		return nil
	}
	for i := len(ends) - 1; i > 0; i-- {
		ends[i] -= ends[i-1]
	}
	return ends
}
