package dashboard

import (
	"context"
	"net/http"
	"time"

	"rescind/internal/server/sse"
)

const (
	livePath = "/dashboard/live"

	// maxStreams bounds how many browsers are kept up to date.
	maxStreams = 32

	liveEvery = time.Second
)

// fragments lists the parts of the overview that change, by the name of their template and element.
var fragments = []string{
	"live-state", "live-problems", "live-tiles", "live-map", "live-members", "live-staleness", "live-window",
	"live-distribution", "live-rates", "live-scopes", "live-transports", "live-fleet", "live-internals", "live-matrix",
	"live-events",
}

// rendered caches the fragments that all streams get within one turn.
type rendered struct {
	at    time.Time
	parts []string // as in fragments
}

// render returns the fragments, made at most once in a turn.
func (d *Dashboard) render(now time.Time) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.rendered.parts != nil && now.Sub(d.rendered.at).Abs() < liveEvery/2 {
		return d.rendered.parts
	}
	s := d.look(now)
	parts := make([]string, len(fragments))
	for i, name := range fragments {
		parts[i] = execute(name, s)
	}
	d.rendered = rendered{now, parts}
	return parts
}

// live keeps the overview of one browser up to date.
func (d *Dashboard) live(w http.ResponseWriter, r *http.Request, _ Operator) {
	defer d.streams.Add(-1)
	if d.streams.Add(1) > maxStreams {
		w.Header().Set("Retry-After", "10")
		http.Error(w, "too many dashboard pages are open", http.StatusServiceUnavailable)
		return
	}
	s := stream{w: w, every: liveEvery, names: fragments, drained: d.cfg.Drained}
	s.run(r, func(now time.Time) ([]string, bool) {
		_, signedIn := d.sessions.find(sessionOf(r), now, false)
		if !signedIn {
			return nil, false
		}
		return d.render(now), true
	})
}

// stream sends fragments of a page as server-sent events: the element on the
// first line, and its content on the others.
type stream struct {
	w       http.ResponseWriter
	every   time.Duration
	names   []string
	drained context.Context // ends it
}

// run sends changes until the browser disconnects, the node drains, or render reports that this browser has lost
// access.
func (s stream) run(r *http.Request, render func(now time.Time) (parts []string, may bool)) {
	out := sse.New(s.w)
	tick := time.NewTicker(s.every)
	defer tick.Stop()
	sent, last := make([]string, len(s.names)), time.Now()
	for first := true; ; first = false {
		now := time.Now()
		parts, may := render(now)
		if !may {
			out.Send(sse.Event{Kind: "end"}) // a browser that has gone needs no event
			return
		}
		var changed []sse.Event
		for i, part := range parts {
			if part != sent[i] || first {
				sent[i] = part
				changed = append(changed, fragment(s.names[i], part))
			}
		}
		var err error
		switch {
		case len(changed) > 0:
			last, err = now, out.Send(changed...)
		case now.Sub(last) >= sse.PingEvery:
			last, err = now, out.Comment("ping")
		}
		if err != nil {
			return
		}
		select {
		case <-tick.C:
		case <-r.Context().Done():
			return
		case <-s.drained.Done():
			return
		}
	}
}

// fragment returns the event that fills the element called name.
func fragment(name, content string) sse.Event {
	return sse.Event{Kind: "fragment", Data: name + "\n" + content}
}
