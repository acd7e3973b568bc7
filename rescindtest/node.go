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
	"rescind/internal/replica"
	"rescind/internal/rules"
	"rescind/internal/sessionstore"
	"rescind/token"
)

// Trouble lists the faults that a Node simulates. The zero value is a healthy node.
type Trouble struct {
	NotReady    bool  // checks of unrevoked tokens return rescind.Unknown
	Stale       bool  // checks of unrevoked tokens return rescind.Stale, and FreshWithin is false
	Unconfirmed bool  // revocations take effect but stay unconfirmed, and return rescind.ErrUnconfirmed
	Refusal     error // if not nil, the error for every revocation and use, such as rescind.ErrFull
}

// Node is an in-memory fake of *cluster.Node and *follower.Node, for use with packages token and issuer. Its
// methods behave like those of a real node and are safe for concurrent use. It never deletes a record.
//
// A guard on a Node can run package sessions, whose rows the Node then keeps in memory.
type Node struct {
	//lint:ignore U1000 sessionstore.Of reaches this field.
	sessionRows

	now     func() time.Time
	replica *replica.Replica
	trouble atomic.Pointer[Trouble] // never nil
	alive   context.Context
	end     context.CancelCauseFunc

	mu      sync.Mutex // guards version, and is held while the set changes
	version uint64
}

// sessionRows is the unexported name under which a Node embeds its table of sessions.
type sessionRows = sessionstore.Holder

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

// NewNode returns an empty node that uses now as its clock.
func NewNode(now func() time.Time) *Node {
	n := &Node{now: now}
	n.alive, n.end = context.WithCancelCause(context.Background())
	n.SetTrouble(Trouble{})
	sessionstore.Set(n, sessionstore.NewMemory())
	n.replica = replica.New(replica.Config{
		Set: filter.New(filter.Options{}), Alive: n.alive, Ready: n.KnowsTime,
		Staleness:   func() (time.Duration, bool) { return 0, n.KnowsTime() && !n.trouble.Load().Stale },
		MaxLifetime: token.DefaultMaxLifetime, Policy: replica.Policy{RejectStale: true},
	})
	return n
}

// SetTrouble replaces the faults that the node simulates.
func (n *Node) SetTrouble(t Trouble) { n.trouble.Store(&t) }

// Check implements token.Checker.
func (n *Node) Check(t rescind.Token) rescind.Verdict { return n.replica.Check(&t) }

// Revoke implements token.Revoker.
func (n *Node) Revoke(_ context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	var receipt rescind.Receipt
	r, err := n.replica.Record(rev, ack, n.now())
	if err = cmp.Or(n.refusal(), err); err == nil {
		receipt, err = n.store(r, ack)
	}
	receipt.Warnings = rev.Key.Warnings()
	return receipt, err
}

// store merges r into the set and returns its receipt.
func (n *Node) store(r rescind.Record, ack rescind.Ack) (receipt rescind.Receipt, _ error) {
	defer n.replica.Watches.Flush()
	n.mu.Lock()
	defer n.mu.Unlock()
	r = n.replica.Merge(r, true)
	n.version++
	receipt.Digest, receipt.Version = r.Digest, fmt.Sprint(n.version)
	receipt.IssuedBefore, receipt.ExpiresAt = r.IssuedBefore.Time(), r.ExpiresAt.Time()
	if n.trouble.Load().Unconfirmed {
		return receipt, rescind.ErrUnconfirmed
	}
	return receipt, nil
}

// Consume implements token.Consumer. With one node both modes are the same.
func (n *Node) Consume(_ context.Context, t rescind.Token, mode rescind.Mode) error {
	_, badMode := rescind.ParseMode(mode.String())
	r, err := n.replica.UseRecord(&t, rescind.Use{At: rescind.MillisOf(n.now())})
	if err = cmp.Or(badMode, n.refusal(), err); err != nil {
		return err
	}
	defer n.replica.Watches.Flush()
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.replica.Usable(&t, r.Digest); err != nil {
		return err
	}
	n.replica.Merge(r, true)
	return nil
}

// refusal returns why the node accepts no revocation or use, or nil.
func (n *Node) refusal() error { return cmp.Or(context.Cause(n.alive), n.trouble.Load().Refusal) }

// WatchToken implements token.Watcher.
func (n *Node) WatchToken(t rescind.Token, revoked func()) (stop func()) {
	defer n.replica.Watches.Flush()
	return n.replica.WatchToken(t, revoked)
}

// WaitFor implements token.FreshChecker. It does not wait, and returns rescind.ErrBehind for a version that this
// node has not issued.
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
func (n *Node) FreshWithin(most time.Duration) bool { return n.replica.FreshWithin(most) }

// KnowsTime implements token.ClockChecker.
func (n *Node) KnowsTime() bool { return n.alive.Err() == nil && !n.trouble.Load().NotReady }

// ClocksAhead implements token.PeersChecker.
func (*Node) ClocksAhead() time.Duration { return 0 }

// FreeCapacity returns the default capacity of a real node, because this node never fills up.
func (*Node) FreeCapacity() int { return rules.DefaultMaxRevocations }

// RecentPause reports that the process was not frozen.
func (*Node) RecentPause() (began, ended time.Duration, ok bool) { return 0, 0, false }

// MaxLifetime implements token.LifetimeChecker, with the default of a real node.
func (*Node) MaxLifetime() time.Duration { return token.DefaultMaxLifetime }

// Explain implements token.Explainer.
func (n *Node) Explain(t rescind.Token) []rescind.Finding { return n.replica.Explain(t) }

// Digest implements token.Digester.
func (n *Node) Digest(k rescind.Key) rescind.Digest { return n.replica.Digest(k) }

// Alive implements token.AliveWatcher.
func (n *Node) Alive() context.Context { return n.alive }

// Close makes the node behave like a closed node. It may be called more than once, and never fails.
func (n *Node) Close() error {
	n.end(rescind.ErrClosed)
	return nil
}
