package provider

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"maps"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
	"rescind/internal/server/ssf"
	"rescind/token"
)

// Events is the result of reading a security event token.
type Events struct {
	Message

	// Ignored lists the event types that cause no action, each with the reason.
	Ignored []IgnoredEvent

	// Stream is the status that the provider reports for its event stream: StreamEnabled, "paused" or "disabled".
	// It is "" if the token reports none.
	Stream string
}

// IgnoredEvent is the type of an event that caused no action, with the reason.
type IgnoredEvent struct{ Type, Why string }

// StreamEnabled is the status of a stream on which the provider sends events.
const StreamEnabled = "enabled"

// eventClaims are the claims of a security event token (RFC 8417).
type eventClaims struct {
	Iat       jsontext.Value            `json:"iat"`
	Jti       jsontext.Value            `json:"jti"`
	Txn       jsontext.Value            `json:"txn"`
	Exp       jsontext.Value            `json:"exp"`
	SubjectID *subject                  `json:"sub_id"`
	Events    map[string]jsontext.Value `json:"events"`
}

// securityEvent is one event of such a token. Drafts of the Shared Signals Framework put the subject into the event,
// and not into the token's sub_id.
type securityEvent struct {
	Subject *subject `json:"subject"`
	At      float64  `json:"event_timestamp"` // seconds; 0: when the token was issued
	Status  string   `json:"status"`          // of stream-updated
}

// refusal returns an error of RFC 8935, section 2.4.
func refusal(code, detail string) *ssf.Refusal { return &ssf.Refusal{Code: code, Description: detail} }

// Events validates a security event token and returns the revocations that its events call for, which may be none.
//
// If one event is invalid, Events returns the error together with the revocations of the others, because a transmitter
// never resends a refused token. For the same reason, Events tolerates a transmitter's clock that is as far ahead as
// another node's clock may be. An error is a *ssf.Refusal, or means that this node cannot check the token right now.
func (r *Reader) Events(e ssf.Event) (m Events, err error) {
	verified, c, err := r.openEvents(&m, e)
	if err != nil {
		return m, err
	}
	if txn := (""); json.Unmarshal(c.Txn, &txn) == nil && txn != "" {
		m.Origin.Txn = txn
	}
	for _, name := range slices.Sorted(maps.Keys(c.Events)) {
		kind, known := eventTypes[name]
		if !known {
			m.Ignored = append(m.Ignored, IgnoredEvent{Type: "another type", Why: "the event type is unknown"})
			continue // whatever its form
		}
		if !r.settings[verified.Token.Issuer].EventsSuspend {
			kind.accountAction = nil
		}
		endsNone := kind.ends == endsNothing || kind.ends == endsRenamed && !r.emailIsSubject
		if endsNone && kind.accountAction == nil {
			m.Ignored = append(m.Ignored, IgnoredEvent{Type: name, Why: kind.whyIgnored})
			continue
		}
		var event securityEvent
		if json.Unmarshal(c.Events[name], &event) != nil {
			err = refusal("invalid_request", "an event is malformed")
			continue
		}
		if event.Subject == nil {
			event.Subject = c.SubjectID
		}
		if failure := r.act(&m, verified, kind, event); failure != nil {
			err = failure
		}
	}
	return m, err
}

// openEvents validates the token of e, except for the content of its events.
func (r *Reader) openEvents(m *Events, e ssf.Event) (verified *token.Verified, c eventClaims, err error) {
	verified, err = r.verifier.VerifyToRevoke(e.Raw, token.Inspection{
		WithoutExp: rescind.MaxLifetimeLimit, Early: rescind.MaxClockSkew, Types: []string{token.TypeEvent},
		Audience: r.eventAudiences,
	})
	if err != nil {
		if m.Signed = signed(err); cannotKnow(err) {
			return nil, c, err
		}
		return nil, c, refusal(eventCode(err), "the event token was rejected: "+problem.Explanation(err))
	}
	m.Signed, m.Origin = true, logout.Origin{Issuer: verified.Token.Issuer, Txn: verified.Token.ID}
	switch {
	case verified.Type != token.TypeEvent:
		return nil, c, refusal("invalid_request", "the token is not a security event token")
	case !overlap(verified.Audience, r.settings[verified.Token.Issuer].EventAudience):
		return nil, c, refusal("invalid_audience", "the event token is meant for another receiver")
	case e.Issuer != "" && e.Issuer != verified.Token.Issuer:
		return nil, c, refusal("invalid_issuer", "the event's issuer is not the stream's issuer")
	case verified.Decode(&c) != nil:
		return nil, c, refusal("invalid_request", "the event token's sub_id or events claim is malformed")
	case c.Iat == nil || c.Jti == nil || len(c.Events) == 0 || c.Exp != nil:
		return nil, c, refusal("invalid_request", "an event token must have iat, jti and events, and must not have exp")
	case e.ID != "" && e.ID != verified.Token.ID:
		return nil, c, refusal("invalid_request", "the event's jti differs from its key in the poll response")
	}
	return verified, c, nil
}

// eventCode returns the RFC 8935 error code for a token that was refused.
func eventCode(err error) string {
	for code, sentinels := range map[string][]error{
		"invalid_issuer":   {token.ErrUnknownIssuer},
		"invalid_audience": {token.ErrAudience},
		"invalid_key": {token.ErrUnknownKey, token.ErrSignature, token.ErrAlgorithm, token.ErrDecryption,
			token.ErrRevoked},
	} {
		for _, sentinel := range sentinels {
			if errors.Is(err, sentinel) {
				return code
			}
		}
	}
	return "invalid_request"
}

// act adds to m what one event asks for, up to the moment at which it happened.
func (r *Reader) act(m *Events, verified *token.Verified, kind eventType, event securityEvent) error {
	sender := verified.Token.Issuer
	if kind.ends == endsStream {
		m.Stream = event.Status
		return nil
	}
	if event.Subject == nil {
		return refusal("invalid_request", "the event has no subject")
	}
	at := verified.Token.IssuedAt
	if event.At > 0 {
		at = min(at, rescind.MillisOf(time.Unix(int64(min(event.At, 1e11)), 0)))
	}
	if kind.ends != endsSession && event.Subject.User != nil {
		event.Subject = event.Subject.User
	}
	names, err := r.named(sender, event.Subject)
	for _, n := range names {
		if kind.accountAction != nil && n.subject.ID != "" {
			m.accounts = append(m.accounts, newAccountEvent(*kind.accountAction, n.subject, at, verified))
		}
		if kind.ends == endsNothing {
			continue
		}
		if n.token.ID != "" {
			m.Revocations = append(m.Revocations, rescind.Revocation{Key: n.token})
			continue
		}
		r.end(&m.Message, ending{session: n.session, subject: n.subject, sender: sender, at: at})
	}
	return err
}
