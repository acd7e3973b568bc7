package ssf

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/base/telemetry"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
	"rescind/token"
)

// Node replicates the stream settings that receivers choose. *cluster.Node implements it.
type Node interface {
	token.Checker
	nodeapi.Explainer
	token.Revoker
	MaxLifetime() time.Duration
}

// status is the status of a stream (Shared Signals Framework 1.0, section 8.1.2). The numbers
// are stored.
type status uint8

const (
	absent   status = iota // the receiver has no stream
	enabled                // events are delivered
	paused                 // events wait
	disabled               // events are dropped
)

var statusNames = []string{enabled: "enabled", paused: "paused", disabled: "disabled"}

// supported are the events that a receiver can ask for. Their positions are stored.
var supported = []string{sessionRevoked, credentialChange}

// stream holds the settings that a receiver can choose. Every node must know them, because each node delivers the
// events of the revocations that it accepts. So the settings are stored in a record of the revocation set, in the low
// bits of the time of the change. Records merge by the later time, so the last writer wins, and the settings are as
// durable and as widely known as any logout.
type stream struct {
	status status
	push   bool
	events uint8 // bit i stands for supported[i]
}

// streamStates is how many different streams there can be: five bits.
const streamStates = 32

func (s stream) bits() rescind.Millis {
	bits := rescind.Millis(s.status) | rescind.Millis(s.events)<<3
	if s.push {
		bits |= 4
	}
	return bits
}

func streamAt(m rescind.Millis) stream {
	return stream{status: status(m & 3), push: m&4 != 0, events: uint8(m >> 3 & 3)}
}

// eventBits returns the supported ones among the event types, in the form of stream.events.
func eventBits(types ...string) (bits uint8) {
	for i, event := range supported {
		if slices.Contains(types, event) {
			bits |= 1 << i
		}
	}
	return bits
}

// takes reports whether an event of this type is kept for the stream, whose receiver cannot opt out of the events
// in fixed.
func (s stream) takes(event string, fixed []string) bool {
	wanted := event == verification || s.events&eventBits(event) != 0 || slices.Contains(fixed, event)
	return wanted && (s.status == enabled || s.status == paused)
}

// fixedEvents returns the events that o gets by its settings, whatever it has chosen for its stream.
func (o *outlet) fixedEvents() []string {
	if !o.Suspensions {
		return nil
	}
	return []string{accountDisabled, accountEnabled}
}

// key names the record of o's stream. The name depends on the administrator's settings for the receiver, so the
// receiver's earlier choice ends when those settings change. That matters most if the receiver may no longer change its
// choice.
func (o *outlet) key() rescind.Key {
	entry := sha256.Sum256(fmt.Appendf(nil, "%q%q%q%q%t", o.Name, o.Audience, o.Push, o.Client, o.SHA256 == ""))
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: recordfmt.EventStreamIssuer, ID: hex.EncodeToString(entry[:])}
}

// record returns the record of o's stream, which is zero if the receiver has never changed it.
// known is false while the node has not loaded its records.
func (t *Transmitter) record(o *outlet) (r rescind.Record, known bool) {
	if t.cfg.Node == nil || o.SHA256 == "" && o.Client == "" {
		return r, true
	}
	key := o.key()
	if t.cfg.Node.Check(rescind.Token{Issuer: key.Issuer}) != rescind.Unknown {
		t.loaded.Store(true)
	}
	known = t.loaded.Load()
	for _, f := range t.cfg.Node.Explain(rescind.Token{Issuer: key.Issuer, ID: key.ID}) {
		if f.Scope == key.Scope && f.Held {
			r = f.Record
		}
	}
	return r, known
}

// stream returns the stream of o as this node knows it. Until the node has loaded its records,
// every event waits.
func (t *Transmitter) stream(o *outlet) (s stream, known bool) {
	r, known := t.record(o)
	s = stream{status: enabled, push: o.Push != "", events: eventBits(supported...)}
	switch {
	case !known:
		s.status = paused
	case r.IssuedBefore != 0:
		s = streamAt(r.IssuedBefore)
	case o.CreatesStream:
		s.status = absent
	}
	return s, known
}

// changeWait is how long a change waits for the other nodes, any of which may get the
// receiver's next request.
const changeWait = 2 * time.Second

// change replaces the stream of o with the result of edit, on every node.
func (t *Transmitter) change(ctx context.Context, o *outlet, edit func(*stream) error) (stream, error) {
	if t.cfg.Node == nil {
		return stream{}, errFixed
	}
	o.changing.Lock()
	defer o.changing.Unlock()
	s, known := t.stream(o)
	if !known {
		return s, rescind.ErrNotReady
	}
	if err := edit(&s); err != nil {
		return s, err
	}
	old, _ := t.record(o)
	now := rescind.MillisOf(time.Now())
	at := max(now/streamStates, old.IssuedBefore/streamStates+1)*streamStates + s.bits()
	if at > now.Add(rescind.MaxClockSkew) { // hundreds of changes within seconds
		return s, rescind.ErrBusy
	}
	if err := t.keep(ctx, o, at, rescind.AckAll); err != nil {
		return s, err
	}
	t.log.Info("a receiver has changed its stream",
		"receiver", o.Name, "status", cmp.Or(statusNames[s.status], "deleted"), "push", s.push)
	return s, t.dropUnwanted(o)
}

// keep writes the record of o's stream, with the longest possible retention.
func (t *Transmitter) keep(ctx context.Context, o *outlet, at rescind.Millis, ack rescind.Ack) error {
	ctx, cancel := context.WithTimeout(ctx, changeWait)
	defer cancel()
	_, err := t.cfg.Node.Revoke(ctx, rescind.Revocation{Key: o.key(), IssuedBefore: at.Time()}, ack)
	if err != nil && !errors.Is(err, rescind.ErrUnconfirmed) {
		return fmt.Errorf("ssf: store the stream of %s: %w", o.Name, err)
	}
	return nil
}

// followEvery is how soon a node acts on a change of a stream that another node has accepted.
const followEvery = time.Second

// follow empties the queues of streams that have ended, and renews the records of streams
// before they expire. A renewal keeps the time of the change, so it can't undo a later one.
func (t *Transmitter) follow() {
	for failures := 0; t.ctx.Err() == nil; retry.Pause(t.ctx, followEvery) {
		for _, o := range t.outlets {
			err := t.dropUnwanted(o)
			r, known := t.record(o)
			if known && r.IssuedBefore != 0 && time.Until(r.ExpiresAt.Time()) < t.cfg.Node.MaxLifetime()/10*9 {
				err = errors.Join(err, t.keep(t.ctx, o, r.IssuedBefore, rescind.AckLocal))
			}
			if err != nil && t.ctx.Err() == nil {
				if failures++; telemetry.ShouldLog(failures) {
					t.log.Warn(
						"cannot maintain a receiver's stream", "receiver", o.Name, "error", err, "failures", failures)
				}
			}
		}
	}
}

// dropUnwanted drops the events that wait for a stream which is disabled or deleted.
func (t *Transmitter) dropUnwanted(o *outlet) error {
	for {
		// Read the entries first. Otherwise they might belong to a stream that has just been created.
		waiting, err := o.queue.from(0, maxEventsPerPoll, maxEventsPerPoll*maxSET)
		if s, _ := t.stream(o); err != nil || len(waiting) == 0 || s.status == enabled || s.status == paused {
			return err
		}
		var seqs []uint64
		for _, e := range waiting {
			seqs = append(seqs, e.seq)
		}
		if _, err := o.queue.remove(seqs...); err != nil {
			return err
		}
	}
}
