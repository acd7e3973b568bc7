package nodeapi

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Own holds the methods of a node that the compatibility promise does not cover. Members, followers and the node of
// package rescindtest have them all, and so does a wrapper that embeds one of those types.
//
// Such a node also stores rescind.Revocation.Counter. Another node may drop that field, which would hide a reused
// token.
type Own interface {
	Explainer
	Digester

	// CheckerFor returns a Checker that answers as held does, and may be faster for t. held is this node, or a wrapper
	// that embeds it.
	CheckerFor(held Checker, t rescind.Token) Checker

	// MayHold returns a function that reports whether there may be a record under this issuer name. That function must
	// not block or allocate. MayHold returns nil if the node keeps no list of Rescind's kind. A verifier then stores no
	// rescind.Narrowed there, so a logout by jti ends every token with that jti.
	MayHold(issuer string) func() bool

	// Holdings summarises the records in effect by their rescind.Digest.Issuer. The result may be some seconds old,
	// and must not be modified.
	Holdings() map[uint32]rescind.Holding

	// AssignRole tells the node what the records under an issuer name mean to an operator. It affects no check.
	AssignRole(issuer string, role recordfmt.Role)

	// SuspendedUntil returns when the suspension of a subject ends. ok is false if the subject is not suspended.
	SuspendedUntil(issuer, subject string) (until time.Time, ok bool)

	// FreeCapacity returns how many more records fit.
	FreeCapacity() int

	// HasStrictMode is false if the node knows that Consume refuses rescind.Strict.
	HasStrictMode() bool

	// LifetimeAt returns the longest lifetime of a token that was issued before the node's MaxLifetime was raised. For
	// other tokens, it returns rescind.MaxLifetimeLimit.
	LifetimeAt(issued rescind.Millis) time.Duration

	// Retention returns how long the cluster keeps a revocation, which still covers a lifetime that has been lowered.
	// It returns 0 if the node does not know that.
	Retention() time.Duration

	// KnowsTime reports whether this machine's wall clock can be trusted at present. It must not block.
	KnowsTime() bool

	// ClocksBehind returns how far the slowest clock that the node has measured may be behind this machine's, or 0. It
	// must not block.
	ClocksBehind() time.Duration

	// RecentPause returns how long ago a freeze of the process began and ended.
	RecentPause() (began, ended time.Duration, ok bool)

	// FreshWithin reports whether the node is known to be at most limit behind. It may wait for as long as Check does.
	FreshWithin(limit time.Duration) bool

	// WaitFor returns nil once Check reflects all revocations up to version. It must limit both the waiting time
	// and the number of waiting callers. It returns a *rescind.InvalidError if version is malformed.
	WaitFor(ctx context.Context, version string) error

	// ExpectMaxStaleness tells the node of a check's limit in advance.
	ExpectMaxStaleness(limit time.Duration)

	// MaxStaleness returns the node's own limit, or 0 if the node does not know it.
	MaxStaleness() time.Duration
}

// CheckWrapper returns an error if node embeds one of Rescind's nodes, but hides a method of [Own]. Rescind would then
// use none of those methods, which would turn off a guard's CheckUser and the check of issuer names.
func CheckWrapper(node any) error {
	// Only Rescind's nodes have these methods, and a wrapper is unlikely to hide both.
	_, knowsModes := node.(interface{ HasStrictMode() bool })
	_, knowsPauses := node.(interface {
		RecentPause() (began, ended time.Duration, ok bool)
	})
	if !knowsModes && !knowsPauses {
		return nil
	}

	if method := missingMethod(node); method != "" {
		return fmt.Errorf("the wrapper %T hides the method %s of the node that it embeds; rename its own field or "+
			"method of that name, or give that method the node's signature", node, method)
	}
	return nil
}

// missingMethod names a method of Own that node lacks, or returns "". It takes the name from a failed assertion,
// because a look-up by reflection would keep the linker from dropping any program's unused methods.
func missingMethod(node any) (name string) {
	defer func() {
		if failed, ok := recover().(*runtime.TypeAssertionError); ok {
			_, name, _ = strings.CutLast(failed.Error(), " ")
		}
	}()
	_ = node.(Own)
	return ""
}

// Explainer is a node that returns the result of looking up each claim of a token.
type Explainer interface {
	Explain(rescind.Token) []rescind.Finding
}

// Digester is a node that computes the keyed digest of a Key. All nodes of a cluster compute the same digest, and
// outsiders cannot compute it.
type Digester interface {
	Digest(rescind.Key) rescind.Digest
}
