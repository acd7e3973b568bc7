package provider

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
	"rescind/internal/server/ssf"
	"rescind/internal/server/wire"
)

// eventReason is the reason that the audit log gives for a security event.
const eventReason = "security event"

// PostEvent receives a security event that a transmitter pushes (RFC 8935; Shared Signals, CAEP, RISC), and makes
// the revocations that it calls for. It answers 202 once they are confirmed, or if there are none. A repeated event
// is harmless and gets the same response.
func (p *Endpoints) PostEvent(w http.ResponseWriter, r *http.Request) error {
	if !p.Messages.TakesEvents() {
		wire.Write(w, http.StatusForbidden, ssf.Refusal{
			Code: "access_denied", Description: "receiving security events is disabled: no issuer has an " +
				"events-audience",
		})
		return nil
	}
	body, err := wire.Read(w, r, "application/secevent+jwt")
	var out logout.Outcome
	if err == nil {
		event := ssf.Event{Raw: strings.TrimSpace(string(body))}
		read := func(e ssf.Event) (Events, error) {
			return awaitKeys(p, func() (Events, error) { return p.Messages.Events(e) })
		}
		from := p.SenderOf(r, logout.PushedEvent)
		out, err = p.actOnEvent(outlastSender(r).Context(), event, read, from)
	}
	out.SetVersion(w)
	if err != nil {
		return refuseEvent(w, err)
	}
	w.WriteHeader(logout.PushedEvent.Success)
	return nil
}

// TakeEvent processes a polled security event as if its transmitter had pushed it. Use it as the Take function of
// an [ssf.Stream]. It returns nil once the revocations are confirmed, or if there are none. A *ssf.Refusal means
// that the event is invalid. Any other error is a failure of this node.
func (p *Endpoints) TakeEvent(ctx context.Context, e ssf.Event) error {
	from := logout.Sender{Protocol: logout.PolledEvent, Endpoint: "poll", Remote: e.Issuer}
	_, err := p.actOnEvent(ctx, e, p.Messages.Events, from) // The next poll brings an event again whose key is new.
	return eventFault(err)
}

// actOnEvent revokes what an event ends, however it has arrived. from says where it comes from.
// If both the node and the event are at fault, it returns the node's error, so that the transmitter sends the event
// again.
func (p *Endpoints) actOnEvent(
	ctx context.Context, e ssf.Event, read func(ssf.Event) (Events, error), from logout.Sender,
) (out logout.Outcome, err error) {
	asked, err := read(e)
	from.Origin = asked.Origin
	if len(asked.Revocations) > 0 {
		var failure error
		out, failure = p.Logout.RevokeMessage(ctx, asked.logout(eventReason), from)
		err = cmp.Or(failure, err)
	}
	for _, account := range asked.accounts {
		if failure := p.decide(ctx, account, from); failure != nil && !problem.OfNode(err) {
			err = failure
		}
	}
	p.noteEvents(e, asked, eventFault(err))
	return out, err
}

// noteEvents counts the outcome of e, which was answered with err.
func (p *Endpoints) noteEvents(e ssf.Event, asked Events, err error) {
	o := p.Messages.Outcome(SecurityEvent, e.Raw, asked.Message, err)
	if o.Result == Ignored && len(asked.Ignored) > 0 {
		o.Reason = asked.Ignored[0].Type + ": " + asked.Ignored[0].Why
	}
	if asked.Stream != "" {
		p.Ledger.NoteStream(p.Log, asked.Origin.Issuer, asked.Stream)
	}
	p.Ledger.Note(p.Log, o)
}

// eventFault converts an error that is the event's fault to a Refusal.
func eventFault(err error) error {
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok {
		return &ssf.Refusal{
			Code: "invalid_request", Description: "the event cannot " +
				"be applied: " + invalid.Field + " " + invalid.Problem,
		}
	}
	return err
}

// refuseEvent answers 400 if the event is at fault. If the node is at fault it answers 503, so that the transmitter
// sends the event again.
func refuseEvent(w http.ResponseWriter, err error) error {
	w.Header().Set("Content-Language", "en") // RFC 8935, section 2.3
	err = eventFault(err)
	if refusal, ok := errors.AsType[*ssf.Refusal](err); ok {
		wire.Write(w, http.StatusBadRequest, refusal)
		return nil
	}
	if bad, ok := errors.AsType[*problem.Error](err); ok && !problem.OfNode(err) {
		wire.Write(w, bad.Kind.Status, ssf.Refusal{Code: "invalid_request", Description: bad.Detail})
		return nil
	}
	return err
}
