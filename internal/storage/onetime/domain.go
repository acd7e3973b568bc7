package onetime

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"

	"rescind/internal/network/natsconn"
)

var settings = natsconn.Settings{Replicas: "one-time.replicas", Size: "one-time.buckets"}

// locate decides, once, which JetStream domain holds the buckets. It must succeed before any other request is made.
//
// Releases 0.1 and 0.2 ignore Config.Domain and keep the buckets in the connected server's own domain. Buckets
// that exist there stay in use, because new ones in Config.Domain would let every consumed token be used again.
func (s *Store) locate(ctx context.Context) error {
	if s.located.Load() {
		return nil
	}
	select {
	case s.locating <- struct{}{}:
		defer func() { <-s.locating }()
	case <-ctx.Done():
		return fmt.Errorf("look for the buckets: %w", context.Cause(ctx))
	}
	if s.located.Load() {
		return nil
	}
	ctx, cancel := s.request(ctx)
	defer cancel()
	_, err := s.js.Load().API().KeyValue(ctx, s.bucketName(0))
	switch err = s.cause(ctx, err); {
	case err == nil:
	case errors.Is(err, jetstream.ErrBucketNotFound), errors.Is(err, natsconn.ErrOff), errors.Is(err, natsconn.ErrDenied):
		js, err := s.conn.JetStream(s.cfg.Domain, settings)
		if err != nil {
			return err
		}
		s.js.Store(js)
	default:
		return fmt.Errorf("look for the buckets: %w", err)
	}
	s.located.Store(true)
	return nil
}
