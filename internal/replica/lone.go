package replica

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
)

// LoneConfig configures a Lone node. Now and MaxLifetime are required.
type LoneConfig struct {
	Now         func() time.Time
	MaxLifetime time.Duration

	// MaxRevocations limits the size of the list. A limited list drops its expired records. With 0, the list has no
	// limit and drops nothing, so the caller may move the clock back.
	MaxRevocations int

	// Set holds the list. nil means an empty one.
	Set *filter.Set

	// IsUnready and IsStale simulate faults. nil means that the node never has that fault.
	IsUnready func() bool
	IsStale   func() bool
}

// Lone is a node without storage, peers or a parent. A revocation is in effect, and has been reported to the watchers,
// when its call returns. The methods mean the same as a member's, and are safe for concurrent use.
type Lone struct {
	*Replica
	cfg LoneConfig
	end context.CancelCauseFunc

	mu      sync.Mutex // mu guards the fields below, and is held while the set changes.
	version uint64
	sweptAt time.Time
}

var _ nodeapi.Own = (*Lone)(nil)

// NewLone returns a node.
func NewLone(cfg LoneConfig) *Lone {
	alive, end := context.WithCancelCause(context.Background())
	if cfg.Set == nil {
		cfg.Set = filter.New(filter.Options{Max: cfg.MaxRevocations})
	}
	n := &Lone{cfg: cfg, end: end}
	n.Replica = New(Config{
		Set:         cfg.Set,
		Alive:       alive,
		Ready:       n.KnowsTime,
		Staleness:   n.Staleness,
		MaxLifetime: cfg.MaxLifetime,
	})
	return n
}

// Check answers for a verified token.
func (n *Lone) Check(t rescind.Token) rescind.Verdict { return n.Replica.Check(&t) }

// Revoke stores a revocation.
func (n *Lone) Revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	nodeapi.NoteRevocation(ctx)
	var receipt rescind.Receipt
	record, err := n.Record(rev, ack, n.cfg.Now())
	if err = cmp.Or(context.Cause(n.alive), err); err == nil {
		receipt, err = n.store(ctx, record)
	}
	receipt.Warnings = rev.Key.Warnings()
	return receipt, err
}

// Suspend refuses all tokens of a subject until the suspension ends or Reinstate lifts it.
func (n *Lone) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	nodeapi.NoteRevocation(ctx)
	request, err := n.Suspension(s, ack, n.cfg.Now())
	return n.decide(ctx, s.Key(), request, err)
}

// Reinstate lifts the suspension of a subject.
func (n *Lone) Reinstate(ctx context.Context, r rescind.Reinstatement, ack rescind.Ack) (rescind.Receipt, error) {
	request, err := n.Reinstatement(r, ack, n.cfg.Now())
	return n.decide(ctx, r.Key(), request, err)
}

// decide carries out request, unless err says that it is invalid.
func (n *Lone) decide(
	ctx context.Context, key rescind.Key, request recordfmt.Decision, err error,
) (rescind.Receipt, error) {
	var receipt rescind.Receipt
	if err = cmp.Or(context.Cause(n.alive), err); err == nil {
		store := func(r rescind.Record, _ rescind.Ack) (rescind.Receipt, error) { return n.store(ctx, r) }
		receipt, err = n.Decide(request, rescind.AckLocal, n.cfg.Now(), store)
	}
	receipt.Warnings = append(key.Warnings(), receipt.Warnings...)
	return receipt, err
}

// Consume consumes a one-time token. With one node, both modes are the same.
func (n *Lone) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	_, badMode := rescind.ParseMode(mode.String())
	record, err := n.UseRecord(&t, rescind.Use{At: rescind.MillisOf(n.cfg.Now())})
	if err = cmp.Or(badMode, context.Cause(n.alive), err); err != nil {
		return err
	}

	defer n.Watches.Flush()
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.Usable(&t, record.Digest); err != nil {
		return err
	}
	_, err = n.addLocked(ctx, record)
	return err
}

func (n *Lone) store(ctx context.Context, record rescind.Record) (rescind.Receipt, error) {
	defer n.Watches.Flush()
	n.mu.Lock()
	defer n.mu.Unlock()
	record, err := n.addLocked(ctx, record)
	if err != nil {
		return rescind.Receipt{}, err
	}

	n.version++
	return rescind.Receipt{
		Digest:       record.Digest,
		Version:      strconv.FormatUint(n.version, 10),
		IssuedBefore: record.IssuedBefore.Time(),
		ExpiresAt:    record.ExpiresAt.Time(),
	}, nil
}

// addLocked adds a record to the set. Only writes make the list grow, so they also sweep it.
func (n *Lone) addLocked(ctx context.Context, record rescind.Record) (rescind.Record, error) {
	if now := n.cfg.Now(); n.cfg.MaxRevocations > 0 && now.Sub(n.sweptAt) >= SweepEvery {
		n.sweptAt = now
		n.Sweep(rescind.MillisOf(now), 0)
	}

	add := n.set.Add
	if rescind.ByAdministrator(ctx) {
		add = n.set.AddByAdministrator
	}
	joined, changed, err := add(record)
	if changed {
		n.Notify(joined, true)
	}
	return joined, err
}

// WatchToken calls revoked once, as soon as a revocation covers t.
func (n *Lone) WatchToken(t rescind.Token, revoked func()) (stop func()) {
	defer n.Watches.Flush()
	return n.Replica.WatchToken(t, revoked)
}

// WaitFor does not wait. It returns rescind.ErrBehind for a version that this node has not issued.
func (n *Lone) WaitFor(_ context.Context, versions string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for text := range strings.SplitSeq(versions, ",") {
		switch version, err := strconv.ParseUint(strings.TrimSpace(text), 10, 64); {
		case err != nil:
			return &rescind.InvalidError{Field: "version", Problem: "is not that of a receipt"}
		case version > n.version:
			return rescind.ErrBehind
		}
	}
	return nil
}

// KnowsTime reports whether the node is ready.
func (n *Lone) KnowsTime() bool { return n.alive.Err() == nil && !hasFault(n.cfg.IsUnready) }

// Staleness is 0 while it is known, because no other node writes to the list.
func (n *Lone) Staleness() (bound time.Duration, known bool) {
	return 0, n.KnowsTime() && !hasFault(n.cfg.IsStale)
}

func hasFault(fault func() bool) bool { return fault != nil && fault() }

// SuspendedUntil returns when the suspension of a subject ends. ok is false if the subject is not suspended.
func (n *Lone) SuspendedUntil(issuer, subject string) (until time.Time, ok bool) {
	return n.Replica.SuspendedUntil(issuer, subject, n.cfg.Now())
}

// Holdings describes the records of each issuer.
func (n *Lone) Holdings() map[uint32]rescind.Holding { return n.Replica.Holdings(n.cfg.Now()) }

// FreeCapacity returns how many more revocations the list takes.
func (n *Lone) FreeCapacity() int { return n.set.Free() }

// ClocksAhead returns 0, because the node knows no other clock.
func (*Lone) ClocksAhead() time.Duration { return 0 }

// ClocksBehind returns 0, like ClocksAhead.
func (*Lone) ClocksBehind() time.Duration { return 0 }

// RecentPause reports no pause, because no other node can write during one.
func (*Lone) RecentPause() (began, ended time.Duration, ok bool) { return 0, 0, false }

// Retention returns how long a revocation without an expiry lasts.
func (n *Lone) Retention() time.Duration { return n.Replica.Retention(rescind.MillisOf(n.cfg.Now())) }

// CheckerFor returns held, which may be a wrapper that has its own method Check.
func (*Lone) CheckerFor(held nodeapi.Checker, _ rescind.Token) nodeapi.Checker { return held }

// AssignRole does nothing, because the node reports no counts.
func (*Lone) AssignRole(string, recordfmt.Role) {}

// HasStrictMode returns true, because Consume accepts both modes.
func (*Lone) HasStrictMode() bool { return true }

// ExpectMaxStaleness does nothing, because the node is never behind.
func (*Lone) ExpectMaxStaleness(time.Duration) {}

// MaxStaleness returns the limit of the node's policy.
func (n *Lone) MaxStaleness() time.Duration { return n.Policy().MaxStaleness }

// Alive returns a context that ends when the node is closed.
func (n *Lone) Alive() context.Context { return n.alive }

// Close makes the node refuse writes, and stop accepting tokens. It is safe to call twice, and never fails.
func (n *Lone) Close() error {
	n.end(rescind.ErrClosed)
	return nil
}
