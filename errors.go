package rescind

import (
	"errors"
	"fmt"
)

// Errors that callers can tell apart with errors.Is.
var (
	// ErrFull means that the node holds its configured maximum of unexpired revocations. A node never evicts a
	// revocation to accept another.
	ErrFull = errors.New("revocation limit reached")

	// ErrStoreFull means that the cluster's shared store is out of capacity. An error that matches it also matches
	// ErrFull.
	ErrStoreFull = errors.New("revocation store is full")

	// ErrTooManyWithdrawals means that the fixed limit on withdrawn issuers has been reached. An error that matches
	// it also matches ErrFull. The issuer can still be revoked without Revocation.Withdraw.
	ErrTooManyWithdrawals = errors.New("too many issuers are withdrawn")

	// ErrNotReady means that the node has not finished loading and synchronising.
	ErrNotReady = errors.New("node not ready")

	// ErrUnavailable means that the revocation store is unreachable or has failed. The write may or may not have
	// been stored. It is safe to retry.
	ErrUnavailable = errors.New("revocation store unavailable")

	// ErrPending means that a follower could not reach any member. The revocation is in effect on that follower,
	// which forwards it later unless the process exits first. ErrPending wraps ErrUnavailable.
	ErrPending = fmt.Errorf("%w: no member has answered", ErrUnavailable)

	// ErrClosed means that the node is leaving the cluster or is closed, and accepts no new revocations.
	ErrClosed = errors.New("node closed")

	// ErrIsolated means that the node has had no contact with any peer for longer than allowed, and is configured
	// to reject revocations in that state.
	ErrIsolated = errors.New("node isolated from its peers")

	// ErrUnconfirmed means that fewer nodes than requested acknowledged the revocation in time. The revocation is
	// durable on the accepting node and continues to replicate.
	ErrUnconfirmed = errors.New("fewer nodes than requested acknowledged in time")

	// ErrBehind means that the node did not reach the requested version in time. It implies nothing about the
	// validity of any token.
	ErrBehind = errors.New("this node has not reached that version yet")

	// ErrConsumed means that the one-time token has already been used.
	ErrConsumed = errors.New("token used before")

	// ErrRevoked means that the token, or its session, subject, client, signing key or issuer, has been revoked.
	ErrRevoked = errors.New("token revoked")

	// ErrPredated means that the token was issued before the start time of the revocation list; see [Predated].
	ErrPredated = errors.New("token issued before the revocation list was started")

	// ErrStale means that the node may lag further behind the cluster than its policy allows.
	ErrStale = errors.New("revocations may be out of date")

	// ErrUndecided means that the store for strict one-time tokens did not report in time whether this use is the
	// first. Unless the error also matches ErrNotConsumed, the token may have been consumed even though no request
	// succeeded.
	ErrUndecided = errors.New("could not determine in time whether the token has been used")

	// ErrNotConsumed means that the request certainly did not consume the token, because the request never reached the
	// store for strict one-time tokens. The token can be presented again. ErrNotConsumed wraps ErrUndecided.
	ErrNotConsumed = fmt.Errorf("%w: this request did not consume the token", ErrUndecided)

	// ErrStrictOff means that the node is not configured for strict one-time tokens.
	ErrStrictOff = errors.New("strict one-time tokens are not configured")

	// ErrBusy means that the maximum number of callers are already waiting for versions.
	ErrBusy = errors.New("too many callers are waiting for versions")
)

// InvalidError reports which field of a request is invalid, and why. It never contains a secret or a token.
type InvalidError struct {
	Field   string // the field's name in the HTTP API, e.g. "expires_at"
	Problem string // completes the sentence "<field> ..."
}

func (e *InvalidError) Error() string { return e.Field + " " + e.Problem }
