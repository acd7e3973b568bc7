// Package problem maps each error to the answer that clients get: the type, title and status of an RFC 9457 problem,
// the delay before a retry, the codes of RFC 6750 and RFC 6749, and the gRPC code.
//
// This package is not for applications, which use [rescind/guard].
//
// It guarantees that all interfaces report an error in the same way, because they share one table. Each of the module's
// sentinel errors that can reach a client has a row, which a test checks against the source. An error without a row is
// internal, and its message appears only in the log. Answers hold no secret, token or identifier.
package problem

import (
	"context"
	"errors"
	"strings"

	"rescind"
)

// row is what an error means to clients.
type row struct {
	err  error
	kind Kind
}

// table is asked from top to bottom, so that of an error that wraps several the
// first counts. Failures of the node come first: the caller must try again,
// however the token looks.
var table = []row{
	{rescind.ErrStale, Stale},
	{rescind.ErrNotConsumed, NotConsumed},
	{rescind.ErrUndecided, Undecided},
	{rescind.ErrBehind, Behind},
	{rescind.ErrBusy, Busy},
	{rescind.ErrStoreFull, FullStore},
	{rescind.ErrTooManyWithdrawals, FullWithdrawals},
	{rescind.ErrFull, Full},
	{rescind.ErrClosed, Closing},
	{rescind.ErrIsolated, Isolated},
	{rescind.ErrPending, Pending},
	{ErrNotConfirmed, NotConfirmed},
	{rescind.ErrUnavailable, Unstored},
	{ErrNotReady, CannotKnow},
	{rescind.ErrNotReady, NotReady},
	{ErrTooSoon, CannotKnow},
	{context.DeadlineExceeded, Timeout},
	{context.Canceled, Timeout},

	{rescind.ErrConsumed, Consumed},
	{ErrSuperseded, Superseded},
	{rescind.ErrStrictOff, StrictOff},
	{ErrRequest, Header},
	{ErrInvalidClient, InvalidClient},
	{ErrTooManyTries, TooMany},
	{ErrOtherClient, OtherClient},
	{ErrMayNot, MayNot},
	{ErrIssuer, OtherIssuer},
	{ErrScope, Scope},
	{ErrTarget, Target},
	{ErrRequiredClaim, OtherClaim},

	{ErrReused, Token},
	{ErrNoToken, NoToken},
	{ErrType, OtherType},
	{rescind.ErrSuspended, Token},
	{ErrSignedInElsewhere, Token},
	{rescind.ErrRevoked, Token},
	{rescind.ErrPredated, Predated},
	{ErrMalformed, Token},
	{ErrTooLarge, Token},
	{ErrAlgorithm, Token},
	{ErrUnknownKey, Token},
	{ErrSignature, Token},
	{ErrDecryption, Token},
	{ErrClaims, Token},
	{ErrUnknownIssuer, Token},
	{ErrAudience, Token},
	{ErrExpired, Token},
	{ErrNotYetValid, Token},
	{ErrIssuedInFuture, Token},
	{ErrLifetime, Token},
	{ErrHolder, Token},
	{ErrProof, Proof},
	{ErrSuspended, Token},
	{ErrStatus, Token},

	{rescind.ErrUnconfirmed, Unconfirmed},
}

// Of returns the answer that clients get for err. For nil it returns Success.
func Of(err error) Kind {
	if err == nil {
		return Success
	}
	if described, ok := errors.AsType[*Error](err); ok {
		return described.Kind
	}
	for i := range table {
		if errors.Is(err, table[i].err) {
			return table[i].kind
		}
	}
	if _, invalid := errors.AsType[*rescind.InvalidError](err); invalid {
		return InvalidField
	}
	if _, denied := errors.AsType[denial](err); denied {
		return Token
	}
	return Unexpected
}

// denial is an error about a token with a message for the token's holder. The message quotes no part of the token.
// *token.Error implements it.
type denial interface {
	error
	// ProblemDetail returns why, in printable ASCII without quotes, and which scopes
	// are required, if they are missing.
	ProblemDetail() (reason, scope string)
}

// Describe returns the message for a client about err, and the field that is at fault, if any. The message never comes
// from an error that may quote the request.
func Describe(err error) (field, detail string) {
	if public, ok := err.(reworded); ok {
		field, _ = Describe(public.error)
		return field, public.detail
	}
	if described, ok := errors.AsType[*Error](err); ok {
		return described.Field, described.Detail
	}
	if denied, ok := errors.AsType[denial](err); ok {
		reason, _ := denied.ProblemDetail()
		return "", reason
	}
	kind := Of(err)
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok && kind == InvalidField {
		return invalid.Field, invalid.Error()
	}
	if kind == Unstored && IsForbiddenWrite(err) {
		return "", "follow.writes forbids this write at a follower, so a retry fails too; send it to a member, or set " +
			"follow.writes to allow at each parent"
	}
	return "", kind.Detail
}

// IsForbiddenWrite reports whether a parent's follow.writes has caused err. That refusal has no code of its own, but
// every release names the setting in this way.
func IsForbiddenWrite(err error) bool { return strings.Contains(err.Error(), "(follow.writes)") }
