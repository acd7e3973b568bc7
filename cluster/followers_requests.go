package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
)

// followerRequests handles the revocations and the uses of one-time tokens that followers forward to this node.
//
// A follower builds the record itself, so followerRequests checks that the record's times are within the limits that
// Revoke and Consume would apply. It is safe for concurrent use.
type followerRequests struct {
	state       *nodeState
	set         *filter.Set
	replica     *replica.Replica
	writer      *writer
	suspensions *suspender
	oneTime     *oneTimeTokens
	counters    *counters

	logoutsOnly bool // See stream.Limits.
}

func (n *Node) followerRequests() followerRequests {
	var limits stream.Limits
	if n.cfg.Followers != nil {
		limits, _ = n.cfg.Followers.Resolved() // Config.checkFollowers has already rejected invalid limits.
	}
	return followerRequests{
		state: n.state, set: n.set, replica: n.replica, writer: n.writer,
		suspensions: n.suspensions, oneTime: n.oneTime, counters: n.counters,
		logoutsOnly: limits.LogoutsOnly,
	}
}

// followersIssuer is a placeholder issuer name for the per-issuer quota. All revocations from followers count towards
// its quota, because a record does not reveal its real issuer.
const followersIssuer = "followers"

// Write stores a follower's record, and waits for the acknowledgements that the follower has asked for.
func (f followerRequests) Write(ctx context.Context, w *follow.Write) *follow.Receipt {
	receipt, err := f.validateAndSubmit(ctx, w)
	f.counters.countRevokeError(err)
	return follow.ReceiptOf(receipt, err)
}

func (f followerRequests) validateAndSubmit(ctx context.Context, w *follow.Write) (rescind.Receipt, error) {
	start := time.Now()
	if err := f.state.checkAccepting(); err != nil {
		return rescind.Receipt{}, err
	}
	if err := w.Ack.Validate(); err != nil {
		return rescind.Receipt{}, err
	}
	if f.logoutsOnly && !f.replica.IsLogout(w.Record, f.state.nowMillis()) {
		return rescind.Receipt{}, replica.ErrLogoutsOnly
	}
	if w.Administrator {
		ctx = rescind.AsAdministrator(ctx)
	}
	if isValidDecision(w.Record) {
		return f.suspensions.decide(ctx, followersIssuer, recordfmt.DecisionOf(w.Record), w.Ack)
	}
	if err := f.checkRecord(w.Record, f.state.now()); err != nil {
		return rescind.Receipt{}, err
	}
	return f.writer.submit(ctx, w.Record, submission{start: start, issuer: followersIssuer, ack: w.Ack})
}

// isValidDecision reports whether r is a suspension or a reinstatement that uses no digest in the format of
// release 0.1.
func isValidDecision(r rescind.Record) bool {
	return recordfmt.IsDecision(r) && !recordfmt.IsLegacy(r) && !recordfmt.IsLegacy(recordfmt.DecisionOf(r).Revocation())
}

// checkRecord refuses a record that this node does not support, that has expired, that would outlive every token, or
// that would cover tokens issued in the future.
func (f followerRequests) checkRecord(r rescind.Record, now time.Time) error {
	retention := f.replica.Retention(rescind.MillisOf(now.Add(-2 * rescind.MaxClockSkew))) // The follower may lag.
	// recordfmt.RoundExpiry can extend a lifetime by this much.
	rounded := retention + retention/720
	latest := rescind.MillisOf(now.Add(rounded + 2*rescind.MaxLeeway + rescind.MaxClockSkew))
	switch {
	case !r.Digest.Scope().Valid():
		return &rescind.InvalidError{Field: "scope", Problem: "is unknown to this member; upgrade it"}
	case recordfmt.IsLegacy(r): // Some nodes cannot read the format of release 0.1 and would be locked out.
		return &rescind.InvalidError{Field: "digest",
			Problem: "has issuer bits that are reserved for release 0.1"}
	case f.replica.IsCreation(r): // A follower could otherwise remove the list's start time.
		return &rescind.InvalidError{Field: "digest", Problem: "is reserved for the list's creation record"}
	case r.ExpiresAt > latest:
		return &rescind.InvalidError{Field: "expires_at", Problem: fmt.Sprintf(
			"lies more than the members' maximum token lifetime of %v ahead; set the same one on members and followers",
			retention,
		)}
	case r.IsPastRetention(rescind.MillisOf(now)):
		return &rescind.InvalidError{
			Field:   "expires_at",
			Problem: "is in the past; an expired token needs no revocation",
		}
	}
	scope := r.Digest.Scope()
	ever := r.IssuedBefore == rescind.Ever && scope != rescind.ScopeSub // Every scope but sub may be revoked for ever.
	_, counts := r.Counter()
	narrowed := r.IssuedBefore == rescind.Narrowed && scope == rescind.ScopeJTI
	isTime := !isUse(r) && !counts && !ever && !narrowed
	if isTime && r.IssuedBefore > rescind.MillisOf(now.Add(2*rescind.MaxClockSkew)) {
		return &rescind.InvalidError{
			Field:   "issued_before",
			Problem: "is in the future, which would also revoke the tokens of later logins",
		}
	}
	return nil
}

// Use consumes a one-time token for a follower, as Node.Consume does for a local caller.
func (f followerRequests) Use(ctx context.Context, u *follow.Use) *follow.Receipt {
	record, err := f.validateAndConsume(ctx, u)
	receipt := follow.Outcome(f.oneTime.countResult(err))
	receipt.Record = record // The follower can then refuse the token at once, without waiting for the feed.
	return receipt
}

func (f followerRequests) validateAndConsume(ctx context.Context, u *follow.Use) (rescind.Record, error) {
	p := pendingUse{start: time.Now(), mode: u.Mode, session: u.Session}
	if !u.Mode.Valid() || len(u.Digests) == 0 || u.Digests[0].Scope() != rescind.ScopeJTI {
		return rescind.Record{}, &rescind.InvalidError{
			Field:   "mode",
			Problem: "or the token's identifier is unknown to this member; upgrade it",
		}
	}
	if f.logoutsOnly && !f.replica.IsPlainUse(u.Digests, u.Session) {
		return rescind.Record{}, replica.ErrLogoutsOnly
	}
	if err := f.oneTime.checkAccepting(u.Mode); err != nil {
		return rescind.Record{}, err
	}
	p.use, p.legacyDigest = f.oneTime.useAt(f.state.now()), legacyJTI(u.Digests)
	p.record = rescind.Record{Digest: u.Digests[0], IssuedBefore: p.use.IssuedBefore(), ExpiresAt: u.ExpiresAt}
	if err := f.checkRecord(p.record, f.state.now()); err != nil {
		return rescind.Record{}, err
	}
	if err := f.checkUsable(u); err != nil {
		return rescind.Record{}, err
	}
	if counter, ok := claimedCounter(u.Mode, u.Session.Digest, u.IssuedAt, u.ExpiresAt); ok {
		return rescind.Record{}, f.oneTime.strict.claimCounter(ctx, counter)
	}
	if err := f.oneTime.commit(ctx, p); err != nil {
		return rescind.Record{}, err
	}
	return p.record, nil
}

// checkUsable returns an error if the one-time token is consumed or revoked, or if this node is unready or too stale to
// tell. It does the same as Replica.Usable, but works from the token's digests.
func (f followerRequests) checkUsable(u *follow.Use) error {
	// Read the node's readiness and staleness first, and look up the token in the set afterwards. In the opposite order,
	// the node could catch up between the two steps. The result of an outdated lookup would then be treated as current.
	nodeErr := f.replica.Usable(&rescind.Token{IssuedAt: u.IssuedAt, ExpiresAt: u.ExpiresAt}, u.Digests[0])
	for i, d := range u.Digests {
		if i > 0 && d.Scope() == rescind.ScopeJTI {
			d = recordfmt.ToLegacy(d)
		}
		held, found := f.set.InEffect(d)
		if !found || !held.Covers(u.IssuedAt) {
			continue
		}
		if isUse(held) {
			return rescind.ErrConsumed
		}
		return rescind.ErrRevoked
	}
	return nodeErr
}

// legacyJTI returns the token's legacy jti digest, which is the digest as release 0.1 computed it. A
// follower sends the legacy digest as the second digest with scope jti. legacyJTI returns zero if the list digests
// contains no legacy digest.
func legacyJTI(digests []rescind.Digest) rescind.Digest {
	i := slices.IndexFunc(digests[1:], func(d rescind.Digest) bool { return d.Scope() == rescind.ScopeJTI })
	if i < 0 {
		return rescind.Digest{}
	}
	return digests[1+i]
}
