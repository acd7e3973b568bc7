package dashboard

// This file words the summaries, receipts and failures of revocations. An operator acts on them, so each sentence must
// hold whether the user is unknown, logged in, logged out or suspended. A node stores any identifier, and cannot tell
// whether a token has it.

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/replica"
	"rescind/token"
)

// standing says whether a user is suspended. The zero value means that this is unknown.
type standing struct {
	isKnown        bool
	suspendedUntil time.Time
}

func (s standing) isSuspended() bool { return !s.suspendedUntil.IsZero() }

// identifierNames says in plain words what the identifier of each scope is.
var identifierNames = map[rescind.Scope]string{
	rescind.ScopeJTI:      "token ID",
	rescind.ScopeSID:      "session ID",
	rescind.ScopeSub:      "user ID",
	rescind.ScopeClientID: "client ID",
	rescind.ScopeKID:      "key ID",
}

// isDerived reports whether Rescind has made the identifier of key, because the token has no jti.
func isDerived(key rescind.Key) bool { return strings.HasPrefix(key.ID, rescind.DerivedIDPrefix) }

// caveatOf returns what nobody has verified about an identifier that was typed, and not taken from a token.
func caveatOf(p Plan) string {
	key := p.Revocation.Key
	if !p.ByName || key.Scope == rescind.ScopeIss {
		return ""
	}
	caveat := "Rescind cannot tell whether any token has this " + identifierNames[key.Scope] + "."
	if key.Scope == rescind.ScopeSub {
		return caveat + " It must match exactly, also in upper and lower case."
	}
	return caveat + " If it is a user's name, this does not log that user out."
}

// summary says what a plan would do.
type summary struct {
	Verb, Effect, Detail, Caveat string
	IDName, ID                   string // empty if the plan has no identifier to show
}

func summaryOf(p Plan, user standing) summary {
	key := p.Revocation.Key
	s := summary{Verb: "Revoke", Caveat: caveatOf(p)}
	if key.Scope != rescind.ScopeIss && !isDerived(key) {
		s.IDName, s.ID = identifierNames[key.Scope], quote(key.ID)
	}

	switch {
	case p.Action == Suspend:
		s.Verb = "Suspend"
		s.Effect, s.Detail = effectOfSuspending(user)
	case p.Action == Reinstate:
		s.Verb = "Reinstate"
		s.Effect, s.Detail = effectOfReinstating(user)
	case key.Scope == rescind.ScopeSub:
		s.Effect, s.Detail = "This user will be logged out on every device.", afterLogout(user)
	case key.Scope == rescind.ScopeIss:
		s.Effect, s.Detail = "All users of this issuer will be logged out.", sparesLaterLogins
	case key.Scope == rescind.ScopeSID:
		s.Effect, s.Detail = "All tokens of this session will be rejected.", sparesOtherSessions
	case key.Scope == rescind.ScopeClientID:
		s.Effect = "All tokens of this application will be rejected, including new ones."
	case key.Scope == rescind.ScopeKID:
		s.Effect = "All tokens signed with this key will be rejected, including new ones."
		s.Detail = "An issuer that signs with it will need another key."
	case isDerived(key):
		s.Effect, s.Detail = "The pasted token will be rejected.", sparesOtherTokens
	default:
		s.Effect, s.Detail = "Any token with this ID will be rejected.", sparesOtherTokens
	}
	return s
}

// These sentences say what a revocation leaves alone. They do not say that those tokens work, which other records may
// prevent.
const (
	sparesLaterLogins   = "This does not affect later logins."
	sparesOtherSessions = "This does not affect other sessions."
	sparesOtherTokens   = "This does not affect other tokens."
)

func afterLogout(user standing) string {
	if user.isSuspended() {
		return "The user stays suspended until " + showTime(user.suspendedUntil) + ", so new tokens are rejected too."
	}
	return sparesLaterLogins
}

func effectOfSuspending(user standing) (effect, detail string) {
	if user.isSuspended() {
		return "This user is already suspended until " + showTime(user.suspendedUntil) + ".",
			"The end below will replace that one, even if it is earlier."
	}
	return "This user will be locked out: new tokens will be rejected too.",
		"The tokens that a suspension rejects stay rejected after its end."
}

func effectOfReinstating(user standing) (effect, detail string) {
	const logInAgain = "The user must then log in again, because the tokens issued so far stay rejected."
	switch {
	case user.isSuspended():
		return "This user's suspension until " + showTime(user.suspendedUntil) + " will be lifted.", logInAgain
	case user.isKnown:
		return "This user is not suspended, as far as this node knows.",
			"Reinstating such a user revokes no token, and restores none."
	}
	return "This node cannot tell whether this user is suspended.", "If so, the suspension will end. " + logInAgain
}

// receipt says what a confirmed plan has done, as of At.
type receipt struct {
	Revoked
	At                      time.Time
	Heading, Result, Caveat string
	Events                  string    // whether the events list the request
	KeptUntil               time.Time // zero for a suspension or a reinstatement
}

// receiptOf describes done. user is the standing afterwards.
func receiptOf(p Plan, done Revoked, user standing, now time.Time) *receipt {
	key := p.Revocation.Key
	r := &receipt{Revoked: done, At: now, Caveat: caveatOf(p), Events: eventsOf(p, done, user)}
	if p.Action != "" {
		r.Heading, r.Result = resultOfAction(p, done, user)
		r.Warnings = slices.DeleteFunc(slices.Clone(done.Warnings), func(warning string) bool {
			return warning == nodeapi.WasNotSuspended // The result says so.
		})
		return r
	}

	r.Heading, r.Result, r.KeptUntil = "Revoked", resultOfRevocation(key, done, user), done.ExpiresAt
	if r.Caveat != "" {
		r.Heading = "Revocation stored"
	}
	return r
}

// eventsOf says whether a confirmed plan appears among the events. Only a change of the list is an event.
func eventsOf(p Plan, done Revoked, user standing) string {
	switch {
	case p.Action == "" && user.isSuspended():
		return "No event lists it, because the suspension already rejects these tokens."
	case slices.Contains(done.Warnings, nodeapi.WasNotSuspended):
		return "No event lists it, unless another node knows of a suspension."
	}
	return "The events list it too, if it has changed anything."
}

func resultOfAction(p Plan, done Revoked, user standing) (heading, result string) {
	who := "The user " + quote(p.Revocation.ID) + " of " + p.Revocation.Issuer
	switch {
	case slices.Contains(done.Warnings, nodeapi.Superseded):
		return "Superseded", who + " has a later suspension or reinstatement. Check the user to see which."
	case p.Action == Suspend:
		return "Suspended", who + " is suspended until " + showTime(done.IssuedBefore) + "."
	case user.isSuspended():
		return "Still suspended", who + " is still suspended until " + showTime(user.suspendedUntil) + "."
	case slices.Contains(done.Warnings, nodeapi.WasNotSuspended):
		return "No suspension found", who + " was not suspended, as far as this node knows."
	}
	return "Reinstated", who + " is no longer suspended, and must log in again: tokens issued up to " +
		showTime(done.IssuedBefore) + " stay rejected."
}

func resultOfRevocation(key rescind.Key, done Revoked, user standing) string {
	tokens := "Tokens of " + key.Issuer
	if key.Scope != rescind.ScopeIss {
		tokens += fmt.Sprintf(" with the %s %s", identifierNames[key.Scope], quote(key.ID))
	}

	switch {
	case isDerived(key):
		return "The pasted token of " + key.Issuer + " is rejected. " + sparesOtherTokens
	case key.Scope == rescind.ScopeJTI:
		return tokens + " are rejected. " + sparesOtherTokens
	case key.Scope == rescind.ScopeSID:
		return tokens + " are rejected. " + sparesOtherSessions
	case done.IssuedBefore.IsZero(): // a client, a key, or an issuer that has been withdrawn
		return tokens + " are rejected until " + showTime(done.ExpiresAt) + ", including new ones."
	}
	return tokens + " are rejected if they were issued up to " + showTime(done.IssuedBefore) + ". " + afterLogout(user)
}

// fieldNames has the forms' words for the fields that the API's errors name.
var fieldNames = map[string]string{
	"id":     "the identifier",
	"sub":    "the user",
	"iss":    "the issuer",
	"token":  "the token",
	"reason": "the reason",
	"until":  "the end of the suspension",
	"scope":  "revoking by",
}

// describeInvalid is the text of err with the form's name of the field.
func describeInvalid(err *rescind.InvalidError) string {
	return cmp.Or(fieldNames[err.Field], err.Field) + " " + err.Problem
}

// inFormWords rewords an error of Config.Plan or Config.LookUp, which may be nil. issuer is the one in the form.
func inFormWords(err error, issuer string) error {
	invalid, isInvalid := errors.AsType[*rescind.InvalidError](err)
	refusal, isRefusal := errors.AsType[*token.Error](err)
	switch {
	case isInvalid && invalid.Field == "iss" && issuer == "":
		return errors.New("choose an issuer")
	case isInvalid:
		return errors.New(describeInvalid(invalid))
	case !isRefusal:
		return err
	case problem.OfNode(err):
		return errors.New(reasonOf(refusal))
	}
	return errors.New("the token was rejected: " + refusal.Reason + "; to revoke it anyway, give its identifier instead")
}

// reasonOf says why a token was refused. Until a node has read its keys again, it cannot tell a new key from a foreign
// one.
func reasonOf(refusal *token.Error) string {
	if errors.Is(refusal, token.ErrUnknownKey) && errors.Is(refusal, token.ErrNotReady) {
		return refusal.Reason + "; if this node has the current keys, the token is another cluster's"
	}
	return refusal.Reason
}

// refusalOf describes an error that has kept a request from reaching the node.
func refusalOf(err error) string { return "This request has changed nothing: " + sentence(err.Error()) }

// failureOf describes the error that Config.Revoke has returned for p.
func failureOf(p Plan, err error) string {
	isForbidden := problem.IsForbiddenWrite(err)
	switch {
	case errors.Is(err, ErrTooMany):
		return refusalOf(errors.New("there were too many requests; wait a second, and review it again"))
	case errors.Is(err, replica.ErrLogoutsOnly), isForbidden && p.Action != "":
		return refusalOf(err)
	case isForbidden: // A follower applies a revocation before it asks its parent.
		return "This revocation is in effect only at this follower, and only until it restarts: " + sentence(err.Error())
	}

	_, detail := problem.Describe(err)
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok {
		detail = describeInvalid(invalid)
	}
	if problem.Of(err).Status < http.StatusInternalServerError { // A repeat would fail in the same way.
		return "The request has failed: " + sentence(detail)
	}
	// A node applies a record before it makes the record durable.
	return "The request is not confirmed: " + sentence(detail) +
		" Some nodes may already enforce it. It is safe to try again."
}
