package durable

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"rescind"
	"rescind/internal/base/secret"
	"rescind/internal/protocol/keys"
)

// This file says what a member needs of the stores that its drivers open.

// StoreKeys is what a store needs to know of the cluster's keys.
type StoreKeys struct {
	secret.Redacted[*StoreKeys]

	// Check is the fingerprint by which a store recognises its cluster. LegacyCheck is the fingerprint of release 0.1.
	Check, LegacyCheck [16]byte

	// Sealers has a cipher for each secret of Ring. A data directory is not encrypted, and gets neither.
	Sealers []Sealer
	Ring    keys.Ring
}

// Disk is a data directory. [rescind/internal/storage/diskstore.Store] documents the methods.
type Disk interface {
	Identity() Identity
	Stats() Stats
	Close() error

	LoadShards(now rescind.Millis, take func([]rescind.Record)) ([]Watermark, error)
	Notes() ([]Note, error)
	MemberConfig() ([]byte, error)
	Clock() (Clock, error)

	Commit(b Batch) error
	KeepClock(c Clock) error
	Drop(now rescind.Millis) error
	DropOldCounters(current func(rescind.Digest) (rescind.Record, bool)) error

	Supersede() error
	BeginAbove(epoch uint64) error
}

// SharedLog is what the protocol needs to know of a log that all nodes share.
type SharedLog interface {
	// Held returns how far the set holds each writer's records. The set also holds every record that the log had
	// acknowledged by the time asOf.
	Held() (positions map[uint64]Position, asOf time.Duration)

	StreamID() uint64 // StreamID distinguishes the log from any other.
	Intact() bool     // Intact reports whether the log is not known to have lost records.
	Blank() bool      // Blank reports whether the log is empty.
}

// Stream is a shared log in JetStream. [rescind/internal/storage/sharedlog.Log] documents the methods without a
// comment.
type Stream interface {
	SharedLog
	Identity() Identity
	Stats() Stats
	Close() error

	Load(ctx context.Context, now rescind.Millis, yield func(rescind.Record)) ([]Watermark, error)
	Follow(ctx context.Context, merge func(rescind.Record), holding iter.Seq[rescind.Record], held func())
	Clock() (Clock, error)
	KeepsCreation() bool

	Commit(ctx context.Context, b Batch) error
	KeepClock(c Clock) error
	Drop(ctx context.Context, now rescind.Millis) error

	Trouble() (changed <-chan struct{}, err error)
	ReadTrouble() error

	// OutageKind classifies an error from Trouble.
	OutageKind(outage error) OutageKind
}

// OutageKind says why a stream is unavailable.
type OutageKind uint8

// These are the kinds of outage.
const (
	OutageAway          OutageKind = iota // The servers do not answer.
	OutageFull                            // The stream has reached its size limit.
	OutageLost                            // The stream was replaced, or has lost records.
	OutageMisconfigured                   // The servers or the stream are set up in a way that the node cannot use.
)

// BucketOptions is what the buckets need besides the node's settings.
type BucketOptions struct {
	secret.Redacted[*BucketOptions]

	NATSURL  string
	KeyCheck [16]byte
	Knows    func(rescind.Digest) bool // Knows reports whether the node's set holds a record with this digest.
	Logger   *slog.Logger
}

// Buckets decides strict one-time tokens in JetStream. [rescind/internal/storage/onetime.Store] documents the methods
// without a comment.
type Buckets interface {
	// ClaimUse claims the token with the digest d for use. The result winner is the use that has won, if it is known.
	ClaimUse(
		ctx context.Context, d rescind.Digest, use rescind.Use, expires rescind.Millis,
	) (hasWon bool, winner rescind.Use, err error)

	ClaimCounter(ctx context.Context, r rescind.Record) (hasWon bool, err error)
	Identity(ctx context.Context) (rescind.Millis, error)
	LegacyUntil(ctx context.Context) (rescind.Millis, error)
	Probe(ctx context.Context) error
	Close()

	// NeedsOperator reports whether an error from Probe lasts until somebody changes the servers or the settings.
	NeedsOperator(err error) bool
}
