package recorded

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// revoked holds, for each scope, a token that only the revocation of that scope covers.
var revoked = map[rescind.Scope]rescind.Token{
	rescind.ScopeJTI:      {Issuer: Issuer, ID: "an identifier that is longer than two blocks"},
	rescind.ScopeSID:      {Issuer: Issuer, Session: "phone"},
	rescind.ScopeSub:      {Issuer: Issuer, Subject: "alice"},
	rescind.ScopeClientID: {Issuer: Issuer, ClientID: "app"},
	rescind.ScopeKID:      {Issuer: Issuer, KeyID: "k1"},
	rescind.ScopeIss:      {Issuer: "https://other.example"},
}

const (
	// StrictUses is the number of recorded strict uses; see StrictID.
	StrictUses = 10

	// Counter is the value of the recorded counter; see CounterAt.
	Counter = rescind.Counter(3)

	// longestRecording bounds the time between a member's records and the end of the recording.
	longestRecording = 3 * time.Minute
)

// StrictID returns the jti of a recorded strict use.
func StrictID(i int) string { return fmt.Sprint("strict ", i) }

// Node is a member or a follower.
type Node interface {
	Check(rescind.Token) rescind.Verdict
	Consume(context.Context, rescind.Token, rescind.Mode) error
	SuspendedUntil(issuer, subject string) (time.Time, bool)
}

// Dated returns t as issued before the recording, and as not expired.
func (r *Recording) Dated(t rescind.Token) rescind.Token {
	t.IssuedAt = rescind.MillisOf(r.At.Add(-longestRecording))
	t.ExpiresAt = rescind.MillisOf(r.At.Add(4 * time.Minute))
	return t
}

// Consume repeats a use until the node decides it. A follower cannot decide while it waits for the legacy key, or while
// it reconnects.
func (r *Recording) Consume(t testing.TB, n Node, id string, mode rescind.Mode) (err error) {
	fixtures.Eventually(t, "a use is decided", func() bool {
		err = n.Consume(fixtures.PatientContext(t), r.Dated(rescind.Token{Issuer: Issuer, ID: id}), mode)
		isAway := errors.Is(err, rescind.ErrNotReady) || errors.Is(err, rescind.ErrUnavailable)
		return !isAway && !errors.Is(err, rescind.ErrUndecided)
	})
	return err
}

// CounterAt returns the token that tests or claims a value of the recorded counter.
func (r *Recording) CounterAt(value rescind.Counter) rescind.Token {
	token := r.Dated(rescind.Token{Issuer: Issuer, ID: "refresh", Session: rescind.DerivedIDPrefix + "refreshes"})
	token.IssuedAt = value.IssuedBefore()
	return token
}

// WantList checks that n knows every recorded revocation, use and counter. older is the verdict on an unrevoked token
// from before the recording. name stands for n in messages.
func (r *Recording) WantList(t testing.TB, name string, n Node, older rescind.Verdict) {
	for _, scope := range rescind.Scopes() {
		if v := n.Check(r.Dated(revoked[scope])); v != rescind.Revoked {
			t.Errorf("%s: the token that was revoked by %v is %v", name, scope, v)
		}
	}
	unrevoked := rescind.Token{
		Issuer: Issuer, ID: "other", Session: "laptop", Subject: "bob", ClientID: "web", KeyID: "k2",
	}
	if v := n.Check(r.Dated(unrevoked)); v != older {
		t.Errorf("%s: an unrevoked token is %v, want %v", name, v, older)
	}
	if v := n.Check(r.loginOf("alice")); v != rescind.Valid {
		t.Errorf("%s: a later login is %v", name, v)
	}

	if r.HasCounters {
		reached := n.Check(r.CounterAt(Counter))
		next := n.Check(r.CounterAt(Counter + 1))
		if reached != rescind.Revoked || next != rescind.Valid {
			t.Errorf("%s: the counter's value is %v, and its next value is %v", name, reached, next)
		}
	}
	for _, id := range []string{"available", StrictID(0)} {
		if err := r.Consume(t, n, id, rescind.Available); !errors.Is(err, rescind.ErrConsumed) {
			t.Errorf("%s: a second use of %q returns %v", name, id, err)
		}
	}
}

// WantSuspensions checks that n enforces the recorded suspensions and reinstatements.
func (r *Recording) WantSuspensions(t testing.TB, name string, n Node) {
	for subject, lasts := range map[string]time.Duration{
		"suspended":           rescind.MaxSuspension,
		"suspended for a day": 24 * time.Hour,
		"reinstated":          0,
		"reinstated unseen":   0,
	} {
		until, isSuspended := n.SuspendedUntil(Issuer, subject)
		hasOtherEnd := isSuspended && until.Sub(r.At.Add(lasts)).Abs() > longestRecording
		if isSuspended != (lasts != 0) || hasOtherEnd {
			t.Errorf("%s: subject %q is suspended: %v, until %v; want a suspension of %v",
				name, subject, isSuspended, until, lasts)
		}
		want := rescind.Valid
		if lasts != 0 {
			want = rescind.Revoked
		}
		if v := n.Check(r.loginOf(subject)); v != want {
			t.Errorf("%s: a later login of subject %q is %v, want %v", name, subject, v, want)
		}
	}
	if v := n.Check(r.Dated(rescind.Token{Issuer: Issuer, Subject: "reinstated"})); v != rescind.Revoked {
		t.Errorf("%s: a token from before the lifted suspension is %v", name, v)
	}
}

// loginOf returns a token that is issued now.
func (r *Recording) loginOf(subject string) rescind.Token {
	return rescind.Token{Issuer: Issuer, Subject: subject, IssuedAt: rescind.MillisOf(r.Now())}
}
