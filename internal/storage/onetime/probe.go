package onetime

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"rescind"
)

// probeTTL is how long the key of a probe stays in a bucket.
const probeTTL = time.Second

// errDeleted reports a deleted bucket. A running node does not recreate the bucket, because an empty bucket would let
// consumed tokens be used again.
var errDeleted = errors.New("it was deleted; once the tokens that it held have expired, restart the nodes")

// Probe returns why claims cannot succeed at the moment, or nil. It creates the buckets that this Store has not opened
// yet, and writes a short-lived key to each, because only a write shows that a bucket has a quorum, free space and
// the right permissions.
func (s *Store) Probe(ctx context.Context) error {
	if _, err := s.describeOnce(ctx); err != nil {
		return err
	}
	for i := range s.cfg.Buckets {
		if err := s.probe(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) probe(ctx context.Context, i int) (err error) {
	ctx, cancel := s.conn.Attempt(ctx, 3*attemptTimeout, s.bucketName(i))
	defer cancel()
	defer func() { err = s.cause(ctx, err) }()
	kv, err := s.bucket(ctx, rescind.Digest{Hi: uint64(i)})
	if err != nil {
		return err
	}
	switch err := s.check(ctx, kv); {
	case errors.Is(err, jetstream.ErrStreamNotFound):
		return fmt.Errorf("bucket %s: %w", kv.Bucket(), errDeleted)
	case err != nil:
		return fmt.Errorf("bucket %s: %w", kv.Bucket(), err)
	}
	// The key cannot be mistaken for a digest. It is at least as long as one, so that the probe fails if the bucket is
	// too full for a claim.
	_, err = kv.Create(ctx, "probe-key-"+rand.Text(), make([]byte, claimSize), jetstream.KeyTTL(probeTTL))
	if err != nil {
		return fmt.Errorf("write to bucket %s: %w", kv.Bucket(), err)
	}
	return nil
}
