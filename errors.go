package rescind

import (
	"errors"
	"fmt"
)

// Errors that callers can tell apart with errors.Is.
var (
	// ErrFull: the node holds its configured maximum of live revocations. It
	// never evicts one to make room.
	ErrFull = errors.New("revocation limit reached")

	// ErrStoreFull: the store that the cluster shares has no room. It comes with an
	// ErrFull.
	ErrStoreFull = errors.New("revocation store is full")

	// ErrTooManyWithdrawals: the fixed number of issuers that can be withdrawn at a time is reached. It comes
	// with an ErrFull. The issuer can still be revoked without Revocation.Withdraw.
	ErrTooManyWithdrawals = errors.New("too many issuers are withdrawn")

	// ErrNotReady: the node has not loaded and synchronised yet.
	ErrNotReady = errors.New("node not ready")

	// ErrUnavailable: the store of revocations does not answer, or has failed, so
	// that nothing can be made durable. Trying again is harmless.
	ErrUnavailable = errors.New("revocation store unavailable")

	// ErrPending is the ErrUnavailable of a follower that reaches no member: the revocation
	// is applied there, and is sent on later unless the process ends first.
	ErrPending = fmt.Errorf("%w: no member has answered", ErrUnavailable)

	// ErrClosed: the node is leaving or closed and takes no new revocations.
	ErrClosed = errors.New("node closed")

	// ErrIsolated: the node has heard from no peer for longer than allowed and
	// is configured to refuse revocations then.
	ErrIsolated = errors.New("node isolated from its peers")

	// ErrUnconfirmed: the revocation is durable on the accepting node and goes
	// on spreading, but fewer nodes than asked for acknowledged it in time.
	ErrUnconfirmed = errors.New("fewer nodes than requested acknowledged in time")

	// ErrBehind: the node did not come to hold a version in time. It says
	// nothing about any token.
	ErrBehind = errors.New("this node has not reached that version yet")

	// ErrConsumed: the one-time token has been used before.
	ErrConsumed = errors.New("token used before")

	// ErrRevoked: the token has been revoked, or its session, subject, client,
	// key or issuer.
	ErrRevoked = errors.New("token revoked")

	// ErrStale: the node may be further behind than its policy allows.
	ErrStale = errors.New("revocations may be out of date")

	// ErrUndecided: the store that decides about strict one-time tokens did not
	// say in time whether this use is the first. The token may have been consumed,
	// with no winner, unless the error also matches ErrNotConsumed.
	ErrUndecided = errors.New("could not determine in time whether the token has been used")

	// ErrNotConsumed is the ErrUndecided of a request that certainly did not consume the token, because no claim
	// reached the store. The token can be presented again.
	ErrNotConsumed = fmt.Errorf("%w: this request did not consume the token", ErrUndecided)

	// ErrStrictOff: the node is not configured for strict one-time tokens.
	ErrStrictOff = errors.New("strict one-time tokens are not configured")

	// ErrBusy: as many callers as are allowed wait for versions already.
	ErrBusy = errors.New("too many callers are waiting for versions")
)

// InvalidError says which field of a request is wrong and how. It never
// repeats a secret or a token.
type InvalidError struct {
	Field   string // as in the HTTP contract, e.g. "expires_at"
	Problem string // completes the sentence "<field> ..."
}

func (e *InvalidError) Error() string { return e.Field + " " + e.Problem }
