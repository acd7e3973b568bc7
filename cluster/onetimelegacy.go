package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/recordfmt"
	"rescind/internal/storage/onetime"
)

// The buckets of strict one-time tokens may hold claims of the first release even if no node holds a legacy record,
// because the data directories may be lost. While the buckets hold such claims, a use is claimed under
// both digests.

// legacyClaimsKey names a placeholder: a legacy record that covers no token. A member cannot compute a legacy digest
// from the digest that a follower sends, so followers need the legacy key. They get that key only while the member
// holds an unexpired legacy record.
var legacyClaimsKey = rescind.Key{Scope: rescind.ScopeJTI, Issuer: "rescind.invalid/one-time", ID: "legacy claims"}

// claimBoth claims a token under its digest, and also under legacyDigest while the buckets may hold legacy claims.
// legacyDigest is zero if a follower has not sent it.
func (n *Node) claimBoth(
	ctx context.Context, record rescind.Record, legacyDigest rescind.Digest, use rescind.Use,
) (onetime.Outcome, error) {
	bounded, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	both, err := n.hasLegacyClaims(bounded)
	if err != nil {
		return onetime.Outcome{}, fmt.Errorf("%w: %w", rescind.ErrNotConsumed, err)
	}
	if both && legacyDigest == (rescind.Digest{}) {
		return onetime.Outcome{}, fmt.Errorf("%w: the buckets hold tokens that the first release consumed, and the "+
			"follower has not sent the digest of that release; try again, and upgrade the follower if this goes on",
			rescind.ErrNotConsumed)
	}
	out, err := n.onetime.Claim(ctx, record.Digest, use, record.ExpiresAt)
	if err != nil || !out.Won || !both {
		return out, err
	}
	// This is a claim and not a read, because a replica that is behind may answer a read.
	out, err = n.onetime.Claim(ctx, legacyDigest, use, record.ExpiresAt)
	if errors.Is(err, rescind.ErrNotConsumed) { // but the first claim has consumed the token
		cause := strings.TrimPrefix(err.Error(), rescind.ErrNotConsumed.Error()+": ")
		err = fmt.Errorf("%w: %s", rescind.ErrUndecided, cause)
	}
	return out, err
}

// hasLegacyClaims reports whether the buckets may hold legacy claims. If so, it makes sure that this node's followers
// get the legacy key.
func (n *Node) hasLegacyClaims(ctx context.Context) (bool, error) {
	until, err := n.onetime.LegacyUntil(ctx)
	if err != nil || until == 0 || recordfmt.LegacyOver(until, rescind.MillisOf(n.cfg.Now())) {
		return false, err
	}
	if n.feed == nil || n.set.LegacyUntil() >= until {
		return true, nil
	}
	record := rescind.Record{Digest: recordfmt.ToLegacy(n.set.Digest(legacyClaimsKey)), ExpiresAt: until}
	record, _ = n.merge(record)
	return true, n.keepUse(ctx, time.Now(), record)
}

// legacyJTI returns the legacy digest of the jti among the digests of a follower's use, or zero if there is none.
func legacyJTI(digests []rescind.Digest) rescind.Digest {
	i := slices.IndexFunc(digests[1:], func(d rescind.Digest) bool { return d.Scope() == rescind.ScopeJTI })
	if i < 0 {
		return rescind.Digest{}
	}
	return digests[1+i]
}
