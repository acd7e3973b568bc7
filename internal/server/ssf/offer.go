package ssf

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"time"

	"rescind"
)

const (
	// maxEventsPerPoll bounds the events in one response to a poll.
	maxEventsPerPoll = 100

	// longPoll is how long a poll waits for an event if the queue is empty.
	longPoll = 30 * time.Second
)

// Transmitter.Poll returns these errors.
var (
	ErrPollForm  = errors.New("ssf: the poll is not a valid JSON poll request (RFC 8936)")
	ErrTooMany   = errors.New("ssf: the receiver has too many open polls")
	ErrNoOutlet  = errors.New("ssf: no such polling receiver")
	ErrNotServed = errors.New("ssf: the receiver's queue cannot be read")
)

// Poll handles a poll (RFC 8936) by the named receiver. request is the poll's body. Poll drops the events that the
// receiver acknowledges or refuses, and ignores unknown event IDs. It then returns the oldest queued events, at
// most 100. They stay queued until they are acknowledged. A paused stream returns no events.
//
// Unless the request sets returnImmediately, Poll waits for the first event for up to 30 s, or until ctx ends. The
// error is rescind.ErrNotReady, or one of the errors that this package declares for Poll.
func (t *Transmitter) Poll(ctx context.Context, name string, request []byte) (answer []byte, err error) {
	o := t.outlet(name)
	if o == nil {
		return nil, ErrNoOutlet
	}
	if s, known := t.stream(o); !known {
		return nil, rescind.ErrNotReady
	} else if s.push || s.status == absent {
		return nil, ErrNoOutlet
	}
	var poll pollRequest
	if json.Unmarshal(request, &poll) != nil || jsontext.Value(request).Kind() != jsontext.KindBeginObject ||
		poll.MaxEvents != nil && *poll.MaxEvents < 0 {
		return nil, ErrPollForm
	}
	if err := t.applyAcknowledgements(o, &poll); err != nil {
		return nil, t.queueFailed(o, err)
	}
	n := maxEventsPerPoll
	if poll.MaxEvents != nil {
		n = min(n, *poll.MaxEvents)
	}
	if n > 0 && !poll.ReturnImmediately {
		if err := t.awaitEvent(ctx, o); err != nil {
			return nil, err
		}
	}
	response, err := t.offer(o, n)
	if err != nil {
		return nil, t.queueFailed(o, err)
	}
	return json.Marshal(response)
}

// queueFailed logs err, and returns the error for the receiver, which must not learn the details.
func (t *Transmitter) queueFailed(o *outlet, err error) error {
	t.log.Error("cannot access the event queue of a polling receiver", "receiver", o.Name, "error", err)
	return ErrNotServed
}

// applyAcknowledgements drops the events that the receiver has acknowledged or refused.
func (t *Transmitter) applyAcknowledgements(o *outlet, poll *pollRequest) error {
	for _, id := range poll.Ack {
		removed, err := o.removeByID(id)
		if err != nil {
			return err
		}
		o.count(func(s *ReceiverStats) { s.Delivered += uint64(removed) })
	}
	for id, refusal := range poll.SetErrs {
		removed, err := o.removeByID(id)
		if err != nil {
			return err
		}
		if removed > 0 {
			t.refused(o, refusal.Code)
		}
	}
	return nil
}

// removeByID drops the event with this jti, if it belongs to this receiver.
func (o *outlet) removeByID(id string) (removed int, err error) {
	seq, ok := seqOf(id)
	if !ok {
		return 0, nil
	}
	value, err := o.queue.get(seq)
	if err != nil || value == nil {
		return 0, err
	}
	// Another event can have the same sequence number as id: an event of another receiver, or of an earlier queue. Only
	// the whole ID identifies an event.
	if n, err := parseNotice(value); err != nil || n.ID != id {
		return 0, nil
	}
	return o.queue.remove(seq)
}

// awaitEvent returns when an event is waiting for the receiver, or at the timeout.
func (t *Transmitter) awaitEvent(ctx context.Context, o *outlet) error {
	count, _, changed := o.queue.size()
	wait := longPoll
	if s, _ := t.stream(o); s.status != enabled {
		wait, changed = 5*followEvery, nil
	} else if count > 0 {
		return nil
	}
	select {
	case o.polls <- struct{}{}:
	default:
		return ErrTooMany
	}
	defer func() { <-o.polls }()
	end := time.NewTimer(wait)
	defer end.Stop()
	select {
	case <-changed:
	case <-end.C:
	case <-ctx.Done():
	case <-t.ctx.Done():
	}
	return nil
}

// offer returns up to n queued events, signed. It drops the events that can no longer be delivered.
func (t *Transmitter) offer(o *outlet, n int) (*pollResponse, error) {
	response := &pollResponse{Sets: map[string]jsontext.Value{}}
	if s, _ := t.stream(o); n == 0 || s.status != enabled {
		return response, nil
	}
	all, err := o.queue.from(0, n, n*maxSET)
	if err != nil {
		return nil, err
	}
	var undeliverable []uint64
	for _, e := range all {
		n, ok := t.readNotice(o, e)
		if !ok {
			undeliverable = append(undeliverable, e.seq)
			continue
		}
		raw, err := t.sign(n, o.Audience)
		if err != nil {
			return nil, err
		}
		response.Sets[n.ID] = jsontext.Value(`"` + raw + `"`) // A compact JWT has no character that JSON escapes.
	}
	if _, err := o.queue.remove(undeliverable...); err != nil {
		return nil, err
	}
	count, _, _ := o.queue.size()
	response.MoreAvailable = count > len(response.Sets)
	return response, nil
}
