package onetime

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"

	"rescind"
)

// formatKey is the key in the first bucket that describes all buckets. It never expires. It is a key and not stream
// metadata, because a node may write keys with the permissions that it has always needed, and because only one
// node can create it. Releases that do not know the key never read it.
const formatKey = "format"

// formatVersion is the version of the buckets' keys and values. Buckets without a formatKey count as version 1.
const formatVersion = 2

// format is the value of formatKey, in JSON.
type format struct {
	Version int `json:"version"`

	// KeyCheck is Config.KeyCheck in hexadecimal. Under another key every consumed token has another digest.
	KeyCheck string `json:"key_check"`

	// LegacyUntil is the latest expiry of the claims that may be stored under legacy digests, or 0.
	LegacyUntil rescind.Millis `json:"legacy_until,omitempty"`
}

// errUnversioned reports that the buckets have no formatKey yet.
var errUnversioned = errors.New("the buckets have no format version yet")

// readFormat returns the format in the first bucket. It refuses an unknown version and another cluster key.
func (s *Store) readFormat(ctx context.Context, first jetstream.KeyValue) (format, error) {
	entry, err := first.Get(ctx, formatKey)
	if errors.Is(err, jetstream.ErrKeyNotFound) {
		return format{}, errUnversioned
	}
	if err != nil {
		return format{}, fmt.Errorf("read the format of bucket %s: %w", first.Bucket(), err)
	}
	f, err := s.parseFormat(entry.Value())
	if err != nil {
		return format{}, fmt.Errorf("bucket %s: %w: %w", first.Bucket(), ErrWrongBucket, err)
	}
	return f, nil
}

func (s *Store) parseFormat(value []byte) (f format, err error) {
	err = json.Unmarshal(value, &f) // another version may have members of other types, so its number comes first
	switch {
	case f.Version != 0 && f.Version != formatVersion:
		return f, fmt.Errorf("it has format version %d, and this release reads version %d; "+
			"run the release that wrote it", f.Version, formatVersion)
	case err != nil || f.Version == 0:
		return f, fmt.Errorf("its key %q is damaged; delete only that key, and a node writes it again", formatKey)
	case f.KeyCheck != hex.EncodeToString(s.cfg.KeyCheck[:]):
		return f, errors.New("it was written with another cluster key, so this node would not find the consumed " +
			"tokens; use that cluster.key-file, or another cluster.name for a new cluster " +
			"(in Go: cluster.Config.Key, Config.Cluster)")
	}
	return f, nil
}

// writeFormat gives unversioned buckets their format, unless another node writes it first.
func (s *Store) writeFormat(ctx context.Context) error {
	select {
	case s.writingFormat <- struct{}{}:
		defer func() { <-s.writingFormat }()
	case <-ctx.Done():
		return fmt.Errorf("the buckets of an earlier release are still being read: %w", context.Cause(ctx))
	}
	if _, err := s.identify(ctx); !errors.Is(err, errUnversioned) {
		return err
	}
	until, err := s.findLegacyClaims(ctx)
	if err != nil {
		return fmt.Errorf("read the buckets of an earlier release: %w", err)
	}
	value, err := json.Marshal(format{formatVersion, hex.EncodeToString(s.cfg.KeyCheck[:]), until})
	if err != nil {
		return err
	}
	ctx, cancel := s.request(ctx)
	defer cancel()
	first, err := s.bucket(ctx, rescind.Digest{})
	if err == nil {
		_, err = first.Create(ctx, formatKey, value)
	}
	if err != nil && !errors.Is(err, jetstream.ErrKeyExists) {
		return s.cause(ctx, fmt.Errorf("write the format of the buckets: %w", err))
	}
	return nil
}
