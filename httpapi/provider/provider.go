// Package provider reads what identity providers tell: that a session has ended
// (OpenID Connect Back-Channel Logout 1.0), or that something has happened to an account
// (security events, RFC 8417, of the Shared Signals Framework, CAEP and RISC). It revokes what that
// ends, and keeps count of what became of each message.
//
// It guarantees:
//   - A provider speaks for itself alone, or for those that its settings name, and only
//     while neither its key nor the provider has been revoked.
//   - What is revoked reaches up to the moment that the message is about. So a message
//     that comes late, or twice, ends nothing that began afterwards.
//   - A logout ends at least what it names. Where that may be nothing, because no token
//     of the provider has been seen to name it, the [Ledger] says so.
package provider

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"rescind"
	"rescind/httpapi/ssf"
	"rescind/internal/logout"
	"rescind/internal/problem"
	"rescind/token"
)

// Settings say what one provider may tell.
type Settings struct {
	// LogoutAudience is what aud of its logout tokens must contain one of: the client_id
	// under which its relying parties are registered there. Empty refuses them.
	LogoutAudience []string

	// LogoutEnds says what ends where a logout names a session and its subject.
	LogoutEnds Ends

	// EventAudience is what aud of its security events must contain one of. Empty refuses
	// them.
	EventAudience []string

	// EventSubjects are the other issuers about whose subjects and sessions its events may
	// speak. Without it a provider speaks for its own alone, or it could log out anybody's.
	EventSubjects []string

	// EventsSuspend makes the RISC event account-disabled suspend its subject, and account-enabled reinstate it.
	// Otherwise account-disabled only logs the subject out.
	EventsSuspend bool
}

// Ends says what a logout ends that names a session and its subject. Where it names only
// one of them, that ends.
type Ends string

// What a logout may end.
const (
	// EndsNamed is the session, and everything of the subject as long as no access token of
	// the provider has been seen that names a session: else nothing might end.
	EndsNamed Ends = ""

	EndsSession Ends = "session" // the session alone
	EndsSubject Ends = "subject" // all sessions of the subject, as if it had logged out everywhere
	EndsBoth    Ends = "both"    // both: the session also where its tokens name another subject
)

// Valid reports whether e is one of the above.
func (e Ends) Valid() bool {
	return slices.Contains([]Ends{EndsNamed, EndsSession, EndsSubject, EndsBoth}, e)
}

// Reader reads messages by one set of settings. It does not change, and is safe for
// concurrent use.
type Reader struct {
	verifier *token.Verifier
	settings map[string]Settings // by issuer

	// emailIsSubject takes the email address by which an event may name a subject for its
	// sub. False refuses such events.
	emailIsSubject bool

	logoutAudiences, eventAudiences []string // of all issuers
}

// NewReader returns a Reader of the messages of issuers that v trusts, or says what is wrong
// with the settings.
func NewReader(v *token.Verifier, settings map[string]Settings, emailIsSubject bool) (*Reader, error) {
	r := &Reader{verifier: v, settings: settings, emailIsSubject: emailIsSubject}
	for issuer, s := range settings {
		if !s.LogoutEnds.Valid() {
			return nil, fmt.Errorf("provider: issuer %.80q has logout-ends %.20q; use session, subject or "+
				"both, or omit it", issuer, s.LogoutEnds)
		}
		r.logoutAudiences = append(r.logoutAudiences, s.LogoutAudience...)
		r.eventAudiences = append(r.eventAudiences, s.EventAudience...)
	}
	return r, nil
}

// TakesLogouts reports whether anybody's logout tokens are accepted.
func (r *Reader) TakesLogouts() bool { return len(r.logoutAudiences) > 0 }

// TakesEvents reports whether anybody's security events are accepted.
func (r *Reader) TakesEvents() bool { return len(r.eventAudiences) > 0 }

// Message is what a provider has told.
type Message struct {
	// Revocations are what it asks for. None: it ends nothing.
	Revocations []rescind.Revocation

	// Origin names the provider and the transaction.
	Origin logout.Origin

	// Signed: the provider has signed the message, which may be refused all the same.
	Signed bool

	// Empty says why the revocations may end nothing, for people; "" where nothing
	// suggests that.
	Empty string

	accounts []accountEvent // the suspensions and reinstatements that it asks for

	tooEarly bool // the message is dated further ahead than a revocation may reach
}

var errTooEarly = &problem.Error{
	Kind: problem.CannotKnow,
	Detail: "iat is more than 30 seconds ahead of this node's clock, so the latest tokens are not covered yet; " +
		"correct the clock and send the message again",
}

// request returns req with the revocations and the origin of m. m must have at least one revocation.
func (m Message) request(req logout.Request) logout.Request {
	req.Revocation, req.Also, req.Origin = m.Revocations[0], m.Revocations[1:], m.Origin
	if m.tooEarly {
		req.Incomplete = errTooEarly
	}
	return req
}

// ending is what a provider says has ended: the session, the subject's sessions, or both.
// A Key without an ID is not named.
type ending struct {
	session, subject rescind.Key
	teller           string         // who says so
	at               rescind.Millis // when that was, on the teller's clock
}

// end adds to m what e ends by the settings of its teller.
func (r *Reader) end(m *Message, e ending) {
	ends := r.settings[e.teller].LogoutEnds
	owner := e.session.Issuer
	if e.session.ID == "" {
		owner = e.subject.Issuer
	}
	seen, _ := r.verifier.Issuer(owner)
	switch {
	case e.session.ID == "":
		ends = EndsSubject
	case e.subject.ID == "":
		ends = EndsSession
	case ends == EndsNamed && seen.WithSession:
		ends = EndsSession
	case ends == EndsNamed:
		ends = EndsBoth
	}
	if ends != EndsSubject {
		m.Revocations = append(m.Revocations, rescind.Revocation{Key: e.session})
	}
	if ends != EndsSession {
		m.Revocations = append(m.Revocations, rescind.Revocation{Key: e.subject, IssuedBefore: r.issuedBefore(e)})
		m.tooEarly = m.tooEarly || e.teller == e.subject.Issuer && time.Until(e.at.Time()) > rescind.MaxClockSkew
	}
	switch {
	case !seen.Seen:
	case ends == EndsSession && !seen.WithSession:
		m.Empty = "the message names a session, but the issuer's access tokens have no session claim"
	case ends == EndsSubject && !seen.WithSubject:
		m.Empty = "the message names a subject, but the issuer's access tokens have no subject claim"
	}
}

// issuedBefore is the end of the second of e, since issuers date tokens in whole seconds, on
// the clock of the issuer of its subject. If that issuer sent the message, e.at is already on its clock. Otherwise
// the time is moved ahead by the offset that the issuer's tokens have shown. The result is at most
// rescind.MaxClockSkew ahead of this node's clock.
func (r *Reader) issuedBefore(e ending) time.Time {
	now := rescind.MillisOf(time.Now())
	seen, _ := r.verifier.Issuer(e.subject.Issuer)
	at := e.at
	if e.teller != e.subject.Issuer {
		at = min(e.at, now).Add(seen.Ahead)
	}
	at -= at % 1000
	if seen.IssuedAtPrecision == 0 { // else whoever logs in again in that second stays logged in
		at += 999
	}
	return min(at, now.Add(rescind.MaxClockSkew)).Time()
}

// overlap reports whether a message with these audiences is meant for one of ours.
func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(x string) bool { return slices.Contains(b, x) })
}

// signed reports whether the refusal of a token came after its signature had been verified.
func signed(err error) bool {
	e, ok := errors.AsType[*token.Error](err)
	return ok && slices.Contains([]string{"type", "audience", "time", "revocation"}, e.Check)
}

// Outcome says what became of raw, of which the Reader made m, and acting upon it err.
func (r *Reader) Outcome(kind Kind, raw string, m Message, err error) Outcome {
	o := Outcome{Issuer: m.Origin.Issuer, Kind: kind, Result: Applied, Reason: m.Empty, Proven: m.Signed}
	if o.Issuer == "" {
		o.Issuer = r.verifier.ClaimedIssuer(raw)
	}
	refused, isRefused := errors.AsType[*ssf.Refusal](err)
	switch {
	case isRefused:
		o.Result, o.Reason = Refused, refused.Description
		return o
	case errors.Is(err, ErrRepeated):
		o.Result = Repeated
	case err != nil && problem.Of(err).Status >= http.StatusInternalServerError:
		o.Result = Failed
	case err != nil:
		o.Result = Refused
	case len(m.Revocations)+len(m.accounts) == 0:
		o.Result = Ignored
	case m.Empty != "":
		o.Result = Empty
	}
	if err != nil {
		_, o.Reason = problem.Describe(err)
	}
	return o
}

// ErrRepeated says that a logout token was used before.
var ErrRepeated = &problem.Error{Kind: problem.Malformed, Detail: "the logout token has already been used"}

// cannotKnow reports whether err says nothing about the message, only about this node: the
// provider should send it again.
func cannotKnow(err error) bool {
	return errors.Is(err, token.ErrNotReady) || errors.Is(err, token.ErrStale)
}

// reasonOf says why a token was refused, without any part of it.
func reasonOf(err error) string {
	if e, ok := errors.AsType[*token.Error](err); ok {
		return e.Reason
	}
	return "the token is not acceptable"
}
