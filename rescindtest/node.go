package rescindtest

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/replica"
	"rescind/internal/storage/sessionstore"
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
	standIn // It answers for what the fake does not simulate, such as a full list or a freeze.

	sessions sessionstore.Store
	lone     *replica.Lone
	trouble  atomic.Pointer[Trouble] // never nil

	extending sync.Mutex // ExtendLifetime holds it.
}

// standIn keeps the embedded field out of the API.
type standIn = nodeapi.StandIn

// SessionStore returns the table in which package sessions keeps its rows. It is not for applications.
func (n *Node) SessionStore() sessionstore.Store { return n.sessions }

var _ interface {
	nodeapi.Own
	token.PeersChecker
	token.LifetimeChecker
	token.Revoker
	token.Consumer
	token.AliveWatcher
} = (*Node)(nil)

// NewNode returns an empty node that uses now as its clock.
func NewNode(now func() time.Time) *Node {
	n := new(Node)
	n.SetTrouble(Trouble{})
	n.sessions = sessionstore.NewMemory()
	n.lone = replica.NewLone(replica.LoneConfig{
		Now:         now,
		MaxLifetime: token.DefaultMaxLifetime,
		IsUnready:   func() bool { return n.trouble.Load().NotReady },
		IsStale:     func() bool { return n.trouble.Load().Stale },
	})
	return n
}

// SetTrouble replaces the faults that the node simulates.
func (n *Node) SetTrouble(t Trouble) { n.trouble.Store(&t) }

// Check implements token.Checker.
func (n *Node) Check(t rescind.Token) rescind.Verdict { return n.lone.Check(t) }

// Revoke implements token.Revoker.
func (n *Node) Revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	return n.write(rev.Key, func() (rescind.Receipt, error) { return n.lone.Revoke(ctx, rev, ack) })
}

// write calls store, and adds the faults of Trouble to its outcome.
func (n *Node) write(key rescind.Key, store func() (rescind.Receipt, error)) (rescind.Receipt, error) {
	if err := n.refusal(); err != nil {
		return rescind.Receipt{Warnings: key.Warnings()}, err
	}
	receipt, err := store()
	if err == nil && n.trouble.Load().Unconfirmed {
		err = rescind.ErrUnconfirmed
	}
	return receipt, err
}

// Consume implements token.Consumer. With one node both modes are the same.
func (n *Node) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	if err := n.refusal(); err != nil && mode.Valid() {
		return err
	}
	return n.lone.Consume(ctx, t, mode)
}

// refusal returns why the node accepts no revocation or use, or nil.
func (n *Node) refusal() error { return cmp.Or(context.Cause(n.Alive()), n.trouble.Load().Refusal) }

// WatchToken implements token.Watcher.
func (n *Node) WatchToken(t rescind.Token, revoked func()) (stop func()) {
	return n.lone.WatchToken(t, revoked)
}

// WaitFor implements nodeapi.Own. It does not wait, and returns rescind.ErrBehind for a version that this
// node has not issued.
func (n *Node) WaitFor(ctx context.Context, versions string) error {
	return n.lone.WaitFor(ctx, versions)
}

// FreshWithin implements nodeapi.Own.
func (n *Node) FreshWithin(most time.Duration) bool { return n.lone.FreshWithin(most) }

// KnowsTime implements nodeapi.Own.
func (n *Node) KnowsTime() bool { return n.lone.KnowsTime() }

// ClocksAhead implements token.PeersChecker.
func (*Node) ClocksAhead() time.Duration { return 0 }

// MaxLifetime implements token.LifetimeChecker. It is the default of a real node, until ExtendLifetime raises it.
func (n *Node) MaxLifetime() time.Duration { return n.lone.MaxLifetime() }

// ExtendLifetime raises MaxLifetime to lifetime, or to rescind.MaxLifetimeLimit if that is less. guard.New calls it, so
// a guard on a Node takes any Config.Lifetime.
func (n *Node) ExtendLifetime(lifetime time.Duration) {
	n.extending.Lock()
	defer n.extending.Unlock()
	n.lone.SetMaxLifetime(max(n.MaxLifetime(), min(lifetime, rescind.MaxLifetimeLimit)))
}

// Explain implements nodeapi.Explainer.
func (n *Node) Explain(t rescind.Token) []rescind.Finding { return n.lone.Explain(t) }

// Digest implements nodeapi.Digester.
func (n *Node) Digest(k rescind.Key) rescind.Digest { return n.lone.Digest(k) }

// Alive implements token.AliveWatcher.
func (n *Node) Alive() context.Context { return n.lone.Alive() }

// Close makes the node behave like a closed node. It may be called more than once, and never fails.
func (n *Node) Close() error { return n.lone.Close() }
