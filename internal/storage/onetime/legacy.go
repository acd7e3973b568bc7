package onetime

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Unversioned buckets may hold claims under legacy digests (see package recordfmt), under current digests, or both.
// Only the digests show which: the current digests of one issuer share 32 bits, and legacy digests are random there.

const (
	listTimeout   = time.Minute // for listing the keys of one bucket
	parallelReads = 32
)

// LegacyUntil returns the latest expiry of the claims that may be stored under legacy digests, or 0 if there are none.
// Until a record with that expiry may be dropped, a use succeeds only if it wins the claims under both digests.
func (s *Store) LegacyUntil(ctx context.Context) (rescind.Millis, error) {
	d, err := s.describe(ctx)
	return d.legacyUntil, err
}

// storedClaim says where a claim is stored.
type storedClaim struct {
	digest rescind.Digest
	stream jetstream.Stream
	prefix string // of the bucket's subjects
}

// findLegacyClaims computes format.LegacyUntil. A claim may be a legacy one if no other claim has its issuer bits and
// the node does not know its digest. If there is such a claim, the result covers all claims, because two legacy
// digests can share their bits by chance.
func (s *Store) findLegacyClaims(ctx context.Context) (rescind.Millis, error) {
	var claims []storedClaim
	for i := range s.cfg.Buckets {
		listed, err := s.listClaims(ctx, s.bucketName(i))
		if err != nil {
			return 0, err
		}
		claims = append(claims, listed...)
	}
	perIssuer := map[uint32]int{}
	for _, c := range claims {
		perIssuer[c.digest.Issuer()]++
	}
	var suspects, others []storedClaim
	for _, c := range claims {
		if perIssuer[c.digest.Issuer()] == 1 && !s.cfg.Knows(c.digest) {
			suspects = append(suspects, c)
		} else {
			others = append(others, c)
		}
	}
	until, err := s.latestExpiry(ctx, suspects)
	if err != nil || until == 0 {
		return 0, err
	}
	ofOthers, err := s.latestExpiry(ctx, others)
	return max(until, ofOthers), err
}

// listClaims lists the claims in a bucket, which need not exist.
func (s *Store) listClaims(ctx context.Context, bucket string) (claims []storedClaim, err error) {
	ctx, cancel := s.conn.Attempt(ctx, listTimeout, bucket)
	defer cancel()
	stream, err := s.js.Load().API().Stream(ctx, "KV_"+bucket)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, s.cause(ctx, fmt.Errorf("open bucket %s: %w", bucket, err))
	}
	if stream.CachedInfo().State.Msgs == 0 {
		return nil, nil
	}
	prefix := "$KV." + bucket + "."
	info, err := stream.Info(ctx, jetstream.WithSubjectFilter(prefix+">"))
	if err != nil {
		return nil, s.cause(ctx, fmt.Errorf("list the keys of bucket %s: %w", bucket, err))
	}
	for subject := range info.State.Subjects {
		if b, err := hex.DecodeString(strings.TrimPrefix(subject, prefix)); err == nil && len(b) == 16 {
			claims = append(claims, storedClaim{recordfmt.DigestOf(b), stream, prefix})
		}
	}
	return claims, nil
}

// latestExpiry returns the latest result of expiryOf.
func (s *Store) latestExpiry(ctx context.Context, claims []storedClaim) (rescind.Millis, error) {
	var (
		latest  [parallelReads]rescind.Millis
		errs    [parallelReads]error
		readers sync.WaitGroup
	)
	for r := range min(parallelReads, len(claims)) {
		readers.Go(func() {
			for i := r; i < len(claims) && errs[r] == nil; i += parallelReads {
				var expires rescind.Millis
				expires, errs[r] = s.expiryOf(ctx, claims[i])
				latest[r] = max(latest[r], expires)
			}
		})
	}
	readers.Wait()
	for _, err := range errs {
		if err != nil {
			return 0, err
		}
	}
	return slices.Max(latest[:]), nil
}

// expiryOf returns a time that is not before the expiry of a claim's token, or 0 if no node accepts the token any
// more. It adds the key's TTL to the time of the use, so the server's clock does not matter.
func (s *Store) expiryOf(ctx context.Context, c storedClaim) (rescind.Millis, error) {
	ctx, cancel := s.conn.Attempt(ctx, claimTimeout, bucketPrefix+s.cfg.Cluster+"-")
	defer cancel()
	msg, err := c.stream.GetLastMsgForSubject(ctx, c.prefix+c.digest.String())
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, s.cause(ctx, fmt.Errorf("read a claim: %w", err))
	}
	ttl, err := time.ParseDuration(msg.Header.Get(jetstream.MsgTTLHeader))
	if err != nil || len(msg.Data) != claimSize {
		return 0, nil // the marker of an expired key
	}
	// The TTL began at most claimTimeout after the use, and ends rescind.RetentionMargin after the token's expiry.
	expires := useOf(msg.Data).At.Add(ttl + claimTimeout - rescind.RetentionMargin)
	if s.isExpired(expires) {
		return 0, nil
	}
	return expires, nil
}
