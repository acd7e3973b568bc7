package dashboard

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"rescind/cluster"
	"rescind/internal/server/diagnosis"
)

const (
	keptEvents = 100

	// burst is the maximum number of revocations listed per second. Further ones appear only in the charts and are not
	// watched, so a bulk import of millions costs the node nothing here.
	burst = 32
)

// event is one line of the event list.
type event struct {
	At     time.Time
	Kind   string // revoked, suspended, reinstated, member, transport, ready, problem, solved, more
	What   string
	Digest string // set for revoked, suspended and reinstated
}

// events holds the latest events. The zero value is empty.
type events struct {
	mu   sync.Mutex // guards list
	list []event    // the latest last

	seen *seen // what compare saw last; only Run's loop touches it
}

func (e *events) add(ev event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.list) == keptEvents {
		e.list = append(e.list[:0], e.list[1:]...)
	}
	e.list = append(e.list, ev)
}

// latest returns the events, the latest first.
func (e *events) latest() []event {
	e.mu.Lock()
	defer e.mu.Unlock()
	list := slices.Clone(e.list)
	slices.Reverse(list)
	return list
}

// follow lists revocations until ctx ends.
func (e *events) follow(ctx context.Context, n Node) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		listed, second := 0, time.Now().Truncate(time.Second)
		for ev := range n.Watch(ctx) {
			if ev.Kind != cluster.EventRevoked && ev.Kind != cluster.EventDecided {
				continue // compare reports those, even after a burst
			}
			if s := ev.At.Truncate(time.Second); s != second {
				listed, second = 0, s
			}
			if listed == burst {
				e.add(event{
					At: ev.At, Kind: "more", What: "some revocations in this second are not listed; the charts " +
						"count all of them",
				})
				break
			}
			listed++
			e.add(revoked(ev))
		}
		// The watch has ended, either because of a burst or because the node has closed.
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func revoked(ev cluster.Event) event {
	from := "accepted elsewhere"
	if ev.Here {
		from = "accepted here"
	}
	digest, kind := ev.Record.Digest, "revoked"
	if ev.Kind == cluster.EventDecided {
		digest, kind = ev.Decision.Subject, "reinstated"
		if ev.Decision.Suspended {
			kind = "suspended"
		}
	}
	return event{At: ev.At, Kind: kind, What: digest.Scope().String() + ", " + from, Digest: digest.String()}
}

// seen is the state that compare checks from one sample to the next.
type seen struct {
	ready      bool
	members    map[string]cluster.Member // by origin
	transports map[string]bool           // connected, by name
	problems   map[string]string         // the first text of each kind
}

func newSeen(st cluster.Status, problems []diagnosis.Problem) *seen {
	s := &seen{
		ready: st.Ready, members: map[string]cluster.Member{}, transports: map[string]bool{},
		problems: map[string]string{},
	}
	for _, m := range st.Members {
		s.members[m.Origin] = m
	}
	for _, c := range st.Transports {
		s.transports[c.Name] = c.Connected
	}
	for _, p := range problems {
		if _, there := s.problems[p.Name]; !there {
			s.problems[p.Name] = p.What
		}
	}
	return s
}

// compare lists the changes since the last sample: members, transports, readiness and problems.
func (e *events) compare(now time.Time, st cluster.Status, problems []diagnosis.Problem) {
	last, next := e.seen, newSeen(st, problems)
	e.seen = next
	if last == nil {
		return
	}
	add := func(kind, what string) { e.add(event{At: now, Kind: kind, What: what}) }
	if next.ready != last.ready {
		add("ready", map[bool]string{true: "this node is ready", false: "this node is no longer ready"}[next.ready])
	}
	for _, origin := range slices.Sorted(maps.Keys(next.members)) {
		if m := next.members[origin]; m.State != last.members[origin].State {
			add("member", m.Name+" is "+string(m.State))
		}
	}
	for _, origin := range slices.Sorted(maps.Keys(last.members)) {
		if _, listed := next.members[origin]; !listed {
			add("member", last.members[origin].Name+" has been removed")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(next.transports)) {
		if before, known := last.transports[name]; known && before != next.transports[name] {
			add("transport",
				name+map[bool]string{true: " is connected", false: " is disconnected"}[next.transports[name]])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(next.problems)) {
		if _, known := last.problems[name]; !known {
			add("problem", next.problems[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(last.problems)) {
		if _, there := next.problems[name]; !there {
			add("solved", "resolved: "+last.problems[name])
		}
	}
}
