package admin

import (
	"context"
	"net/http"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/problem"
	"rescind/internal/server/sse"
)

// Event is one event of GET /v1/events, made from a [cluster.Event].
type Event struct {
	At           time.Time  `json:"at"`
	Scope        string     `json:"scope,omitempty"`
	Digest       string     `json:"digest,omitempty"`
	IssuedBefore *time.Time `json:"issued_before,omitempty"` // omitted if every issue time is covered
	ExpiresAt    *time.Time `json:"expires_at,omitempty"`
	Here         bool       `json:"here,omitzero"`      // accepted by this node
	Decision     string     `json:"decision,omitempty"` // suspended or reinstated
	Member       string     `json:"member,omitempty"`
	State        string     `json:"state,omitempty"`
	Cause        string     `json:"cause,omitempty"` // set on the last event: why the stream has ended
	Lost         int        `json:"lost,omitzero"`   // earlier events dropped because the reader was slow
}

func newEvent(e cluster.Event) Event {
	out := Event{At: e.At.UTC(), Member: e.Member, State: string(e.State), Lost: e.Lost}
	if e.Cause != nil {
		out.Cause = e.Cause.Error()
	}
	if e.Kind == cluster.EventRevoked {
		out.Scope = e.Record.Digest.Scope().String()
		out.Digest = e.Record.Digest.String()
		out.IssuedBefore, out.ExpiresAt = timesOf(e.Record)
		out.Here = e.Here
	}
	if e.Kind == cluster.EventDecided {
		out.Scope, out.Digest, out.Here = e.Decision.Subject.Scope().String(), e.Decision.Subject.String(), e.Here
		out.IssuedBefore, out.Decision = new(e.Decision.IssuedBefore.Time()), "reinstated"
		if e.Decision.Suspended {
			out.Decision = "suspended"
		}
	}
	return out
}

// timesOf returns the cutoff and the expiry of a record for a response. The cutoff is nil if the record covers every
// time of issue.
func timesOf(r rescind.Record) (issuedBefore, expiresAt *time.Time) {
	if cutoff := r.IssuedBefore.Time(); !cutoff.IsZero() {
		issuedBefore = &cutoff
	}
	return issuedBefore, new(r.ExpiresAt.Time())
}

// GetEvents streams the node's events as server-sent events, until the client disconnects, the node closes or the
// API drains.
func (e *Endpoints) GetEvents(w http.ResponseWriter, r *http.Request) error {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(e.Drained, cancel)()
	events := make(chan cluster.Event)
	all := e.Node.Watch(ctx) // subscribe before the client sees the response begin
	done := make(chan struct{})
	defer func() { cancel(); <-done }()
	go func() {
		defer close(done)
		defer close(events)
		defer problem.Survive(e.Log, r, nil)
		for e := range all {
			select {
			case events <- e:
			case <-ctx.Done():
				return
			}
		}
	}()
	out := sse.New(w)
	ping := time.NewTicker(sse.PingEvery)
	defer ping.Stop()
	for err := out.Comment("subscribed"); err == nil; {
		select {
		case e, open := <-events:
			if !open {
				return nil
			}
			err = out.JSON(string(e.Kind), newEvent(e))
		case <-ping.C:
			err = out.Comment("ping")
		}
	}
	return nil // a client that has gone away needs no answer
}
