package rescindtest

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/token"
)

// Trouble is what is wrong with a Node. The zero value is a healthy one.
type Trouble struct {
	NotReady    bool  // checks answer rescind.Unknown for what is not revoked
	Stale       bool  // they answer rescind.Stale, and no bound on the staleness is met
	Unconfirmed bool  // revocations stand, and end with rescind.ErrUnconfirmed
	Refusal     error // revocations and uses fail with this, such as rescind.ErrFull
}

// Node stands in for a *cluster.Node or *follower.Node wherever packages token and issuer take
// one. Its methods do what theirs do, and are safe for concurrent use. It never drops a record.
type Node struct {
	now     func() time.Time
	set     *filter.Set
	trouble atomic.Pointer[Trouble] // never nil
	alive   context.Context
	end     context.CancelCauseFunc

	mu      sync.Mutex // guards the fields below, and is held while the set changes
	version uint64
	watches map[*rescind.Token]func()
}

var _ interface {
	token.FreshChecker
	token.ClockChecker
	token.PeersChecker
	token.LifetimeChecker
	token.Explainer
	token.Digester
	token.Revoker
	token.Consumer
	token.AliveWatcher
} = (*Node)(nil)

// NewNode returns an empty node that dates revocations by now.
func NewNode(now func() time.Time) *Node {
	n := &Node{now: now, set: filter.New(filter.Options{}), watches: map[*rescind.Token]func(){}}
	n.alive, n.end = context.WithCancelCause(context.Background())
	n.SetTrouble(Trouble{})
	return n
}

// SetTrouble replaces what is wrong with the node.
func (n *Node) SetTrouble(t Trouble) { n.trouble.Store(&t) }

// Check implements token.Checker.
func (n *Node) Check(t rescind.Token) rescind.Verdict {
	switch {
	case n.set.Revoked(&t):
		return rescind.Revoked
	case !n.KnowsTime():
		return rescind.Unknown
	case n.trouble.Load().Stale:
		return rescind.Stale
	}
	return rescind.Valid
}

// Revoke implements token.Revoker.
func (n *Node) Revoke(_ context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	r, err := n.record(rev)
	if err = cmp.Or(err, ack.Validate()); err != nil {
		return rescind.Receipt{}, err
	}
	defer n.tellWatchers()
	n.mu.Lock()
	defer n.mu.Unlock()
	r, _ = n.set.Merge(r)
	n.version++
	if n.trouble.Load().Unconfirmed {
		err = rescind.ErrUnconfirmed
	}
	return rescind.Receipt{
		Digest: r.Digest, IssuedBefore: r.IssuedBefore.Time(), ExpiresAt: r.ExpiresAt.Time(),
		Version: fmt.Sprint(n.version),
	}, err
}

// Consume implements token.Consumer. With one node both modes are the same.
func (n *Node) Consume(_ context.Context, t rescind.Token, mode rescind.Mode) error {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID}
	r, err := n.record(rescind.Revocation{Key: key, ExpiresAt: t.ExpiresAt.Time()})
	if _, odd := rescind.ParseMode(mode.String()); odd != nil || err != nil {
		return cmp.Or(odd, err)
	}
	defer n.tellWatchers()
	n.mu.Lock()
	defer n.mu.Unlock()
	held, _ := n.set.Lookup(r.Digest)
	if _, used := held.Use(); used {
		return rescind.ErrConsumed
	}
	switch n.Check(t) {
	case rescind.Revoked:
		return rescind.ErrRevoked
	case rescind.Stale:
		return rescind.ErrStale
	case rescind.Unknown:
		return rescind.ErrNotReady
	}
	r.IssuedBefore = rescind.Use{At: rescind.MillisOf(n.now())}.IssuedBefore()
	n.set.Merge(r)
	return nil
}

// record returns the record of rev, if the node accepts it.
func (n *Node) record(rev rescind.Revocation) (r rescind.Record, err error) {
	if err := cmp.Or(context.Cause(n.alive), n.trouble.Load().Refusal, rev.Validate()); err != nil {
		return r, err
	}
	r.Digest = n.set.Digest(rev.Key)
	r.IssuedBefore, r.ExpiresAt, err = rev.Times(n.now(), n.MaxLifetime())
	return r, err
}

// WatchToken implements token.Watcher.
func (n *Node) WatchToken(t rescind.Token, revoked func()) (stop func()) {
	defer n.tellWatchers()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.watches[&t] = revoked
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.watches, &t)
	}
}

func (n *Node) tellWatchers() {
	var due []func()
	n.mu.Lock()
	for t, revoked := range n.watches {
		if n.set.Revoked(t) {
			delete(n.watches, t)
			due = append(due, revoked)
		}
	}
	n.mu.Unlock()
	for _, revoked := range due {
		revoked()
	}
}

// WaitFor implements token.FreshChecker. It does not wait: a version that this node has not given
// out is rescind.ErrBehind.
func (n *Node) WaitFor(_ context.Context, versions string) error {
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

// FreshWithin implements token.FreshChecker.
func (n *Node) FreshWithin(time.Duration) bool { return n.KnowsTime() && !n.trouble.Load().Stale }

// KnowsTime implements token.ClockChecker.
func (n *Node) KnowsTime() bool { return n.alive.Err() == nil && !n.trouble.Load().NotReady }

// ClocksAhead implements token.PeersChecker.
func (*Node) ClocksAhead() time.Duration { return 0 }

// MaxLifetime implements token.LifetimeChecker, with the default of a real node.
func (*Node) MaxLifetime() time.Duration { return token.DefaultMaxLifetime }

// Explain implements token.Explainer.
func (n *Node) Explain(t rescind.Token) []rescind.Finding { return n.set.Explain(t) }

// Digest implements token.Digester.
func (n *Node) Digest(k rescind.Key) rescind.Digest { return n.set.Digest(k) }

// Alive implements token.AliveWatcher.
func (n *Node) Alive() context.Context { return n.alive }

// Close makes the node answer as a closed one does. It may be called again, and never fails.
func (n *Node) Close() error {
	n.end(rescind.ErrClosed)
	return nil
}
