package token

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
)

// SubjectStatus describes what a node holds against one user. It omits the revocations of single tokens and sessions,
// which a node cannot list.
type SubjectStatus struct {
	Issuer, Subject string // Issuer is the name of the issuer's entry

	// SuspendedUntil is when the user's suspension ends. It is zero if the user is not suspended.
	SuspendedUntil time.Time

	// Logout is the record with the latest cutoff that refuses the user's tokens, other than a suspension in effect.
	// Its scope is sub, or iss if all users were logged out. It is nil if there is none.
	Logout *Finding
}

// earliestCutoff is the earliest IssuedBefore that rescind.Revocation.Times accepts: one second after the Unix epoch.
// A record with an earlier cutoff does not come from a logout.
const earliestCutoff = rescind.Millis(time.Second / time.Millisecond)

// ExplainSubject looks a user up under each name by which checks would. The error matches ErrNotReady or ErrStale if
// a check could not decide either. Like Explain, it is meant for diagnosis.
func (rep Reporter) ExplainSubject(issuer, subject string) (SubjectStatus, error) {
	key := rescind.Key{Scope: rescind.ScopeSub, Issuer: issuer, ID: subject}
	if err := key.Validate(); err != nil {
		return SubjectStatus{}, err
	}
	explainer := &rep.v.node
	if !explainer.Has(nodeapi.HasExplain) {
		return SubjectStatus{}, errors.New("token: the Checker lacks the method Explain")
	}
	keys := rep.v.Planner().Names(key)
	if t := rep.v.trust.Load().names.find(issuer); t != nil && t.withoutPrefix(subject) != subject {
		key.ID = t.withoutPrefix(subject)
		keys = append(keys, rep.v.Planner().Names(key)...)
	}
	// The verdict comes first, so that the records below are read from a list that has been loaded.
	now := rescind.MillisOf(rep.v.config.Now())
	verdict := rep.v.config.Checker.Check(rescind.Token{IssuedAt: now, ExpiresAt: now})
	if verdict == rescind.Unknown || verdict == rescind.Stale {
		return SubjectStatus{}, VerdictError(verdict)
	}
	s := SubjectStatus{Issuer: keys[0].Issuer, Subject: subject}
	for _, key := range keys {
		until, suspended := rep.v.node.SuspendedUntil(key.Issuer, key.ID)
		if until.After(s.SuspendedUntil) {
			s.SuspendedUntil = until
		}
		for _, f := range explainer.Explain(rescind.Token{Issuer: key.Issuer, Subject: key.ID}) {
			isLogout := f.Held && f.Record.IssuedBefore >= earliestCutoff && (f.Scope != rescind.ScopeSub || !suspended)
			if isLogout && (s.Logout == nil || f.Record.IssuedBefore > s.Logout.Record.IssuedBefore) {
				s.Logout = &Finding{Finding: f, Name: f.Scope.String()}
			}
		}
	}
	return s, nil
}

// Why describes s in sentences.
func (s SubjectStatus) Why() string {
	text := "The user is not suspended"
	if !s.SuspendedUntil.IsZero() {
		text = "The user is suspended until " + s.SuspendedUntil.UTC().Format(time.RFC3339) + ", unless reinstated"
	}
	switch {
	case s.Logout == nil && s.SuspendedUntil.IsZero():
		return text + ", and no logout on all devices is in effect."
	case s.Logout == nil:
		return text + "."
	case s.Logout.Record.IssuedBefore == rescind.Ever:
		return fmt.Sprintf("%s. All tokens of this %s are rejected until %s, including new ones.",
			text, cmp.Or(map[rescind.Scope]string{rescind.ScopeIss: "issuer"}[s.Logout.Scope], "user"),
			formatTime(s.Logout.Record.ExpiresAt))
	case s.Logout.Scope == rescind.ScopeIss:
		text += ". All users of the issuer were logged out"
	default:
		text += ". The user was logged out everywhere"
	}
	return text + ": tokens issued up to " + formatTime(s.Logout.Record.IssuedBefore) + " are rejected."
}

// withoutPrefix returns subject without the value of the issuer's SubjectPrefixClaim.
func (t *trusted) withoutPrefix(subject string) string {
	if _, bare, _ := strings.Cut(subject, ":"); t.SubjectPrefixClaim != "" && bare != "" {
		return bare
	}
	return subject
}
