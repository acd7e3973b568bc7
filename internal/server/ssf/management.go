package ssf

import (
	"cmp"
	"crypto/subtle"
	"encoding/json/v2"
	"errors"
	"net/http"
	"slices"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/server/access"
	"rescind/internal/server/wire"
)

// The delivery methods.
const (
	byPush = "urn:ietf:rfc:8935"
	byPoll = "urn:ietf:rfc:8936"
)

var (
	errNoStream  = &problem.Error{Kind: problem.NotFound, Detail: "this receiver has no such stream"}
	errHasStream = &problem.Error{Kind: problem.StreamExists, Detail: "this receiver already has a stream; update " +
		"or delete it"}
	errFixed = &problem.Error{Kind: problem.MayNot, Detail: "this transmitter does not allow changes to streams"}
)

type delivery struct {
	Method        string `json:"method"`
	URL           string `json:"endpoint_url"`
	Authorization string `json:"authorization_header,omitempty"`
}

// streamConfiguration describes a stream (Shared Signals Framework 1.0, section 8.1.1).
type streamConfiguration struct {
	ID        string   `json:"stream_id"`
	Issuer    string   `json:"iss"`
	Audience  string   `json:"aud"`
	Delivery  delivery `json:"delivery"`
	Supported []string `json:"events_supported"`
	Requested []string `json:"events_requested"`
	Delivered []string `json:"events_delivered"`
}

type streamStatus struct {
	ID     string `json:"stream_id"`
	Status string `json:"status"`
}

// streamRequest holds the settings that a receiver may choose for its stream. Other members are ignored, since
// receivers send back the whole configuration that they have read.
type streamRequest struct {
	ID        string    `json:"stream_id"`
	Delivery  *delivery `json:"delivery"`
	Requested []string  `json:"events_requested"`
	Status    string    `json:"status"`
}

func readStreamRequest(w http.ResponseWriter, r *http.Request) (q streamRequest, err error) {
	body, err := wire.Read(w, r, "application/json")
	if err == nil && json.Unmarshal(body, &q) != nil {
		err = &problem.Error{Kind: problem.Malformed, Detail: "the body is not a JSON object that describes a stream"}
	}
	return q, err
}

// apply sets the fields of s that q specifies.
func (q *streamRequest) apply(o *outlet, s *stream) error {
	if q.Requested != nil {
		s.events = eventBits(q.Requested...)
	}
	if q.Delivery == nil {
		return nil
	}
	s.push = q.Delivery.Method == byPush
	return o.allows(q.Delivery)
}

// allows returns nil if this delivery method is allowed for o. Only an administrator can choose the URL to which a node
// sends requests.
func (o *outlet) allows(d *delivery) error {
	bad := func(why string) error { return &rescind.InvalidError{Field: "delivery", Problem: why} }
	switch {
	case d.Method == byPoll:
		return nil
	case d.Method != byPush:
		return bad("must have the method " + byPush + " or " + byPoll)
	case o.Push == "" || d.URL != o.Push:
		return bad("must have the endpoint_url that an administrator has registered as this receiver's push URL")
	case d.Authorization == "":
		return nil
	}
	pushed := http.Request{Header: http.Header{}}
	if err := authorize(&pushed, o.Token); err != nil {
		return err
	}
	if subtle.ConstantTimeCompare([]byte(d.Authorization), []byte(pushed.Header.Get("Authorization"))) != 1 {
		return bad("may have only the authorization_header that an administrator has registered in token-file")
	}
	return nil
}

// owns returns nil if s exists and has the ID id.
func (o *outlet) owns(s stream, id string) error {
	switch {
	case id == "":
		return &rescind.InvalidError{Field: "stream_id", Problem: "is missing"}
	case id != o.Name || s.status == absent:
		return errNoStream
	}
	return nil
}

func (e *Endpoints) receiver(r *http.Request) *outlet {
	return e.Transmitter.outlet(access.CallerOf(r))
}

// find returns the stream of o that is called id.
func (e *Endpoints) find(o *outlet, id string) (stream, error) {
	s, known := e.Transmitter.stream(o)
	if !known {
		return s, rescind.ErrNotReady
	}
	return s, o.owns(s, id)
}

func (e *Endpoints) describe(o *outlet, s stream) streamConfiguration {
	events := slices.DeleteFunc(slices.Clone(supported), func(event string) bool { return s.events&eventBits(event) == 0 })
	c := streamConfiguration{
		ID: o.Name, Issuer: e.Transmitter.Issuer(), Audience: o.Audience,
		Delivery:  delivery{Method: byPoll, URL: e.url(PollPath)},
		Supported: slices.Concat(supported, o.fixedEvents()),
	}
	c.Requested = append(events, o.fixedEvents()...)
	c.Delivered = c.Requested
	if s.push {
		c.Delivery = delivery{Method: byPush, URL: o.Push}
	}
	return c
}

// GetStream describes the stream that stream_id names. Without stream_id it lists the receiver's streams, of which
// there is at most one.
func (e *Endpoints) GetStream(w http.ResponseWriter, r *http.Request) error {
	o, id := e.receiver(r), r.URL.Query().Get("stream_id")
	s, err := e.find(o, cmp.Or(id, o.Name))
	switch {
	case id == "" && errors.Is(err, errNoStream):
		wire.Write(w, http.StatusOK, []streamConfiguration{})
	case err != nil:
		return err
	case id == "":
		wire.Write(w, http.StatusOK, []streamConfiguration{e.describe(o, s)})
	default:
		wire.Write(w, http.StatusOK, e.describe(o, s))
	}
	return nil
}

// SetStream creates (POST), replaces (PUT) or updates (PATCH) the receiver's stream. By default a stream is polled
// and carries all event types.
func (e *Endpoints) SetStream(w http.ResponseWriter, r *http.Request) error {
	q, err := readStreamRequest(w, r)
	if err != nil {
		return err
	}
	o, code := e.receiver(r), http.StatusOK
	s, err := e.Transmitter.change(r.Context(), o, func(s *stream) error {
		if r.Method == http.MethodPost {
			if s.status != absent {
				return errHasStream
			}
			s.status, code = enabled, http.StatusCreated
		} else if err := o.owns(*s, q.ID); err != nil {
			return err
		}
		if r.Method != http.MethodPatch {
			s.push, s.events = false, eventBits(supported...)
		}
		return q.apply(o, s)
	})
	if err == nil {
		wire.Write(w, code, e.describe(o, s))
	}
	return err
}

// DeleteStream deletes the receiver's stream and drops its queued events.
func (e *Endpoints) DeleteStream(w http.ResponseWriter, r *http.Request) error {
	err := e.setStatus(r, r.URL.Query().Get("stream_id"), absent)
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// GetStatus reports whether the receiver's stream is enabled, paused or disabled.
func (e *Endpoints) GetStatus(w http.ResponseWriter, r *http.Request) error {
	o := e.receiver(r)
	s, err := e.find(o, r.URL.Query().Get("stream_id"))
	if err == nil {
		wire.Write(w, http.StatusOK, streamStatus{o.Name, statusNames[s.status]})
	}
	return err
}

// PostStatus enables, pauses or disables the receiver's stream.
func (e *Endpoints) PostStatus(w http.ResponseWriter, r *http.Request) error {
	q, err := readStreamRequest(w, r)
	if err != nil {
		return err
	}
	to := slices.Index(statusNames, q.Status)
	if to <= int(absent) {
		return &rescind.InvalidError{Field: "status", Problem: "must be enabled, paused or disabled"}
	}
	if err = e.setStatus(r, q.ID, status(to)); err == nil {
		wire.Write(w, http.StatusOK, streamStatus{q.ID, q.Status})
	}
	return err
}

func (e *Endpoints) setStatus(r *http.Request, id string, to status) error {
	o := e.receiver(r)
	_, err := e.Transmitter.change(r.Context(), o, func(s *stream) error {
		err := o.owns(*s, id)
		s.status = to
		return err
	})
	return err
}
