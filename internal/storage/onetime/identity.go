package onetime

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/base/retry"
)

// Identity distinguishes the first bucket from other buckets with the same name, which exist if two servers are not in
// one cluster. The identity is the bucket's creation time in microseconds, in the form of a time of issue. Identity
// waits for a connection. It asks again after each reconnection, because the new connection may lead to another server.
func (s *Store) Identity(ctx context.Context) (rescind.Millis, error) {
	d, err := s.describe(ctx)
	return d.identity, err
}

// description is what a Store knows about the buckets that its connection leads to.
type description struct {
	identity    rescind.Millis // see Identity; never 0
	legacyUntil rescind.Millis // see LegacyUntil
}

// describe returns the description of buckets whose format this node can use. It writes the format if there is none.
func (s *Store) describe(ctx context.Context) (description, error) {
	for {
		d, err := s.describeOnce(ctx)
		if err == nil || NeedsOperator(err) || !retry.Pause(ctx, retryPause) {
			return d, err
		}
	}
}

func (s *Store) describeOnce(ctx context.Context) (description, error) {
	if err := s.locate(ctx); err != nil {
		return description{}, err
	}
	d, err := s.identify(ctx)
	if errors.Is(err, errUnversioned) {
		if err = s.writeFormat(ctx); err == nil {
			d, err = s.identify(ctx)
		}
	}
	return d, err
}

func (s *Store) identify(ctx context.Context) (d description, err error) {
	ctx, cancel := s.request(ctx)
	defer cancel()
	defer func() { err = s.cause(ctx, err) }()
	connected := s.conn.Conn().Stats().Reconnects
	s.mu.Lock()
	s.connLocked()
	held, asOf := s.described, s.asOf
	s.mu.Unlock()
	if held.identity != 0 && asOf == connected {
		return held, nil
	}
	kv, err := s.bucket(ctx, rescind.Digest{})
	if err != nil {
		return d, err
	}
	info, err := s.js.Load().API().Stream(ctx, "KV_"+kv.Bucket())
	if err != nil {
		return d, fmt.Errorf("ask for the identity of bucket %s: %w", kv.Bucket(), err)
	}
	f, err := s.readFormat(ctx, kv)
	if err != nil {
		return d, err
	}
	created := info.CachedInfo().Created.UnixNano() / int64(time.Microsecond)
	d = description{identity: rescind.Millis(max(created, 1)), legacyUntil: f.LegacyUntil}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.described, s.asOf = d, connected
	return d, nil
}
