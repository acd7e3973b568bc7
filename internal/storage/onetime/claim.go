package onetime

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/network/natsconn"
	"rescind/internal/protocol/recordfmt"
)

const (
	nonceSize = 16
	claimSize = 8 + nonceSize

	// attemptTimeout limits one request, after which the claim asks again to learn the outcome. retryPause is the pause
	// between two requests.
	attemptTimeout = time.Second
	retryPause     = 20 * time.Millisecond

	// claimTimeout bounds a whole claim. It is far below the margin by which a
	// key outlives its token, so that no claim arrives after that.
	claimTimeout = 10 * time.Second
)

// Outcome is the result of a claim. Use is the use that won, which is the caller's own if the caller won.
type Outcome struct {
	Won bool
	Use rescind.Use
}

// Claim claims the token with the digest d, which expires at expires, for use. Without an error, the claim has won or
// lost for good. An error means that the claim has not won or that its outcome is unknown. The error matches
// rescind.ErrUndecided and gives the reason. The token may then be consumed, unless the error also matches
// rescind.ErrNotConsumed. Claim returns when ctx ends, and after 10 s at the latest.
//
// If an answer is lost, Claim asks again. The stored value holds a nonce of this claim, so Claim recognises an existing
// key as its own.
func (s *Store) Claim(ctx context.Context, d rescind.Digest, use rescind.Use, expires rescind.Millis) (Outcome, error) {
	mine := newClaim(use)
	winner, err := s.settle(ctx, mine, expires, func(ctx context.Context) ([]byte, bool, error) {
		return s.attempt(ctx, d, mine, expires)
	})
	switch {
	case err != nil:
		return Outcome{}, err
	case winner != nil:
		return Outcome{Use: useOf(winner)}, nil
	}
	return Outcome{Won: true, Use: use}, nil
}

// settle calls try until this node's claim, mine, has won or lost. try returns the same results as attempt. settle
// returns nil if mine has won, and otherwise the winning claim.
func (s *Store) settle(
	ctx context.Context, mine []byte, expires rescind.Millis, try func(context.Context) ([]byte, bool, error),
) (winner []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	before, err := s.Identity(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rescind.ErrNotConsumed, err)
	}
	for failure := rescind.ErrNotConsumed; ; {
		held, mayExist, err := try(ctx)
		if mayExist {
			failure = rescind.ErrUndecided
		}
		switch {
		case err == nil && bytes.Equal(held, mine):
			if s.isExpired(expires) {
				return nil, fmt.Errorf("%w: the token expired during the request", rescind.ErrUndecided)
			}
			if after, err := s.Identity(ctx); err != nil || after != before {
				return nil, fmt.Errorf("%w: the connection moved to a server with different buckets during the "+
					"request", rescind.ErrUndecided)
			}
			return nil, nil
		case err == nil:
			return held, nil
		case NeedsOperator(err) || !retry.Pause(ctx, retryPause):
			return nil, fmt.Errorf("%w: %w", failure, err)
		}
	}
}

var errUnknownClaim = errors.New("the claim in the bucket has an unknown format")

// errFull means that a bucket has reached its MaxBytes.
var errFull = errors.New("a bucket is full; raise its max_bytes (nats stream edit), or wait for tokens to expire")

// cause returns why a request under the context of an Attempt failed, in words that name what to change.
func (s *Store) cause(ctx context.Context, err error) error {
	if full(err) {
		return fmt.Errorf("%w (%v)", errFull, err)
	}
	return s.js.Load().Explain(ctx, err)
}

// full reports whether a bucket refused a write for its size. The same code also stands for failures of a disk.
func full(err error) bool {
	return natsconn.Code(err) == natsconn.CodeStoreFailed && strings.Contains(err.Error(), "maximum bytes exceeded")
}

// NeedsOperator reports whether err lasts until somebody changes something, so that trying again at once cannot help.
func NeedsOperator(err error) bool {
	lasting := []error{
		natsconn.ErrDenied, natsconn.ErrRefused, natsconn.ErrTooOld, natsconn.ErrQuota, errFull, ErrMayNotSync,
		ErrWrongBucket,
	}
	return slices.ContainsFunc(lasting, func(target error) bool { return errors.Is(err, target) })
}

// notWritten reports whether the failed write of key certainly stored nothing. A timeout does not show that.
func notWritten(ctx context.Context, key string, err error) bool {
	if denied, ok := errors.AsType[*natsconn.DeniedError](natsconn.Cause(ctx, err)); ok {
		return strings.HasSuffix(denied.Subject, key) && !strings.Contains(denied.Subject, ".GET.")
	}
	return full(err) || natsconn.Code(err) == natsconn.CodeAccountResources ||
		errors.Is(err, jetstream.ErrNoStreamResponse) || errors.Is(err, nats.ErrReconnectBufExceeded)
}

// request bounds one attempt, and ends it when the server denies what it asks for.
func (s *Store) request(ctx context.Context) (context.Context, context.CancelFunc) {
	return s.conn.Attempt(ctx, attemptTimeout, bucketPrefix+s.cfg.Cluster+"-")
}

// attempt stores the claim mine unless d already has a claim, and returns the claim that d has afterwards. mayExist is
// false if this attempt certainly neither stored nor found a claim.
func (s *Store) attempt(
	ctx context.Context, d rescind.Digest, mine []byte, expires rescind.Millis,
) (held []byte, mayExist bool, err error) {
	ctx, cancel := s.request(ctx)
	defer cancel()
	defer func() { err = s.cause(ctx, err) }()
	kv, err := s.bucket(ctx, d)
	if err != nil {
		return nil, false, err
	}
	_, err = kv.Create(ctx, d.String(), mine, jetstream.KeyTTL(s.keyTTL(expires)))
	if err == nil {
		return mine, true, nil
	}
	if !errors.Is(err, jetstream.ErrKeyExists) {
		return nil, !notWritten(ctx, d.String(), err), err
	}
	entry, err := kv.Get(ctx, d.String())
	if err != nil {
		return nil, true, err // a replica that is behind may not have it yet
	}
	if len(entry.Value()) != claimSize {
		return nil, true, errUnknownClaim
	}
	return entry.Value(), true, nil
}

// keyTTL returns the time until no verifier accepts the token, because Create succeeds again after the key has expired.
// NATS counts in whole seconds.
func (s *Store) keyTTL(expires rescind.Millis) time.Duration {
	left := expires.Time().Add(rescind.RetentionMargin).Sub(s.cfg.Now())
	return max(left, 0).Truncate(time.Second) + 2*time.Second
}

// isExpired reports whether the token can no longer be accepted anywhere. Its key may then be gone, so winning the
// claim proves nothing.
func (s *Store) isExpired(expires rescind.Millis) bool {
	return s.cfg.Now().After(expires.Time().Add(rescind.MaxLeeway))
}

func newClaim(use rescind.Use) []byte { return claimOf(use.IssuedBefore()) }

// claimOf returns a claim of value, which is the IssuedBefore of a use or of a counter.
func claimOf(value rescind.Millis) []byte {
	b := make([]byte, claimSize)
	binary.BigEndian.PutUint64(b, uint64(value))
	rand.Read(b[8:]) // never fails
	return b
}

func valueOf(claim []byte) rescind.Millis { return rescind.Millis(binary.BigEndian.Uint64(claim)) }

func useOf(claim []byte) rescind.Use {
	r := rescind.Record{Digest: recordfmt.MakeDigest(rescind.ScopeJTI, 1, 0), IssuedBefore: valueOf(claim)}
	use, _ := r.Use() // the zero Use if somebody else wrote it
	return use
}
