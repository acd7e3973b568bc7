package onetime

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"rescind/internal/network/natsconn"
)

// spreadOver is the key in a bucket's metadata that holds the number of buckets. Two nodes that disagreed on that
// number would look for one token in two places.
const spreadOver = "rescind-buckets"

const bucketPrefix = "rescind-onetime-"

// markerTTL makes expired keys leave a marker for a short time. NATS allows a TTL for each key only with such markers.
const markerTTL = time.Second

func (s *Store) bucketName(i int) string { return fmt.Sprint(bucketPrefix, s.cfg.Cluster, "-", i) }

// open returns bucket number i, and creates it if necessary.
func (s *Store) open(ctx context.Context, i int) (jetstream.KeyValue, error) {
	s.mu.Lock()
	conn := s.connLocked()
	known := s.buckets[i]
	s.mu.Unlock()
	if known != nil {
		return known, nil
	}
	name, js := s.bucketName(i), s.js.Load()
	kv, err := js.API().KeyValue(ctx, name)
	if errors.Is(err, jetstream.ErrBucketNotFound) {
		if _, _, err = js.Create(ctx, s.newBucket(name), s.bucketSize); err == nil {
			kv, err = js.API().KeyValue(ctx, name)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("open bucket %s: %w", name, err)
	}
	if err := s.check(ctx, kv); err != nil {
		return nil, fmt.Errorf("bucket %s: %w", name, err)
	}
	s.mu.Lock()
	if s.connLocked() == conn {
		s.buckets[i] = kv
	}
	s.mu.Unlock()
	return kv, nil
}

// newBucket returns the stream behind a key-value bucket. It is what jetstream.CreateKeyValue would create, except
// for the duplicate window: CreateKeyValue insists on two minutes, which a server may forbid and claims do not need.
func (s *Store) newBucket(name string) jetstream.StreamConfig {
	return jetstream.StreamConfig{
		Name:                   "KV_" + name,
		Description:            "used one-time tokens; deleting a key lets its token be used again",
		Subjects:               []string{"$KV." + name + ".>"},
		MaxMsgsPerSubject:      1,
		MaxMsgSize:             1024, // headers count, too
		Storage:                jetstream.FileStorage,
		Replicas:               s.cfg.Replicas,
		Discard:                jetstream.DiscardNew, // a full bucket must not forget a claim
		AllowRollup:            true,
		DenyDelete:             true,
		AllowDirect:            true,
		AllowMsgTTL:            true,
		SubjectDeleteMarkerTTL: markerTTL,
		Metadata:               map[string]string{spreadOver: strconv.Itoa(s.cfg.Buckets)},
	}
}

// The bounds of a bucket's size in an account that requires a size.
const (
	largestBucket  = 64 << 20
	smallestBucket = 64 << 10
)

// bucketSize returns a new bucket's MaxBytes. There is no limit unless the account requires one. In that case, the
// buckets together reserve at most half of the account's free storage, or smallestBucket each.
func (s *Store) bucketSize(quota natsconn.Quota) int64 {
	if !quota.SizeRequired {
		return -1
	}
	size := int64(largestBucket)
	if quota.Free >= 0 {
		size = min(size, max(quota.Free/int64(2*s.cfg.Buckets), smallestBucket))
	}
	if quota.Largest >= 0 {
		size = min(size, quota.Largest)
	}
	return size
}

// ErrWrongBucket means that a bucket does not match this node's configuration.
var ErrWrongBucket = errors.New("the bucket does not match the settings")

// check refuses a bucket whose settings could allow a second use. The number of replicas may differ, because an
// operator may have added some.
func (s *Store) check(ctx context.Context, kv jetstream.KeyValue) error {
	status, err := kv.Status(ctx)
	if err != nil {
		return err
	}
	config := status.Config()
	switch {
	case config.Metadata[spreadOver] != strconv.Itoa(s.cfg.Buckets):
		return fmt.Errorf("%w: it is one of %q, and one-time.buckets is %d here; use the same number on every node",
			ErrWrongBucket, config.Metadata[spreadOver], s.cfg.Buckets)
	case config.Storage != jetstream.FileStorage || config.TTL != 0 || config.LimitMarkerTTL == 0:
		return fmt.Errorf("%w: it must use file storage and limit markers, and have no TTL of its own; once the tokens "+
			"that it holds have expired, delete it and let a node create it", ErrWrongBucket)
	}
	return nil
}
