package sessions_test

// This file simulates several replicas with one database, for the property test.

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/sessionstore"
	"rescind/rescindtest"
)

// world is what the replicas share.
type world struct {
	t        *testing.T
	config   sessions.Config
	lifetime time.Duration
	secret   []byte
	table    sessionstore.Store

	isDown       atomic.Bool // The database refuses every statement.
	losesAnswer  atomic.Bool // The next rotation is stored, but fails.
	repeatsWrite atomic.Bool // Inserts and rotations run twice, as after a broken connection.

	mu        sync.Mutex // mu guards the fields below.
	replicas  []app
	records   []rescind.Revocation // The database holds these. A replica that starts loads those that have not expired.
	suspended map[string]bool
	inserted  []string // These sessions have got a row, in this order.

	// intruder runs once, in the middle of a call: before a statement, or before a record reaches the other replicas.
	// It first lets skips such moments pass.
	intruder func()
	skips    int
}

// restart replaces a replica.
func (w *world) restart(i int) {
	if old := w.replicas[i].guard; old != nil {
		old.Close()
	}
	node := &worldNode{Node: rescindtest.NewNode(time.Now), world: w}

	w.mu.Lock()
	for _, record := range w.records {
		if time.Since(record.ExpiresAt) < rescind.MaxLeeway {
			must(node.Node.Revoke(w.t.Context(), record, rescind.AckDefault))
		}
	}
	for user := range w.suspended {
		must(node.Node.Suspend(w.t.Context(), rescind.Suspension{Issuer: guard.DefaultIssuer, Subject: user}, 0))
	}
	w.mu.Unlock()

	replica := appOn(w.t, node, w.config, func(c *guard.Config) {
		c.Secret = w.secret
		c.Lifetime = w.lifetime
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.replicas[i] = replica
}

// intrudeOn runs call, and runs intruder at the chosen moment of it, or else afterwards.
func (w *world) intrudeOn(call func(), skips int, intruder func()) {
	w.mu.Lock()
	w.intruder = intruder
	w.skips = skips
	w.mu.Unlock()

	call()
	for range skips + 1 {
		w.letIntrude()
	}
}

func (w *world) letIntrude() {
	w.mu.Lock()
	var intruder func()
	if w.skips--; w.skips < 0 {
		intruder = w.intruder
		w.intruder = nil
	}
	w.mu.Unlock()

	if intruder != nil {
		intruder()
	}
}

// beginStatement returns an error during an outage.
func (w *world) beginStatement() error {
	if w.isDown.Load() {
		return fmt.Errorf("%w: the database is down", rescind.ErrUnavailable)
	}
	w.letIntrude()
	return nil
}

// store keeps a record in the database, and delivers it to all replicas.
func (w *world) store(record rescind.Revocation, deliver func(*rescindtest.Node)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.records = append(w.records, record)
	for _, replica := range w.replicas {
		if replica.node != nil {
			deliver(replica.node.(*worldNode).Node)
		}
	}
}

// worldNode applies a record itself, and then passes it on. Its records last no longer than they must.
type worldNode struct {
	*rescindtest.Node
	world *world
}

func (n *worldNode) Revoke(ctx context.Context, r rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	if r.ExpiresAt.IsZero() {
		r.ExpiresAt = time.Now().Add(n.world.lifetime)
	}
	receipt, err := n.Node.Revoke(ctx, r, ack)
	if err != nil || r.Scope == rescind.ScopeJTI { // The verifier stores its own records under that scope.
		return receipt, err
	}
	if err := n.world.beginStatement(); err != nil {
		return rescind.Receipt{}, err
	}
	r.IssuedBefore = receipt.IssuedBefore
	n.world.store(r, func(other *rescindtest.Node) { must(other.Revoke(ctx, r, ack)) })
	return receipt, nil
}

func (n *worldNode) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	if s.Issuer == recordfmt.RetiredKeyIssuer { // The verifier stores such a record in the background, for no user.
		return n.Node.Suspend(ctx, s, ack)
	}
	return n.decide(s.Key(), true, func(node *rescindtest.Node) (rescind.Receipt, error) {
		return node.Suspend(ctx, s, ack)
	})
}

func (n *worldNode) Reinstate(ctx context.Context, r rescind.Reinstatement, ack rescind.Ack) (rescind.Receipt, error) {
	return n.decide(r.Key(), false, func(node *rescindtest.Node) (rescind.Receipt, error) {
		return node.Reinstate(ctx, r, ack)
	})
}

func (n *worldNode) decide(
	user rescind.Key, suspends bool, apply func(*rescindtest.Node) (rescind.Receipt, error),
) (rescind.Receipt, error) {
	receipt := must(apply(n.Node))
	if err := n.world.beginStatement(); err != nil {
		return rescind.Receipt{}, err
	}

	logout := rescind.Revocation{Key: user, IssuedBefore: time.Now(), ExpiresAt: time.Now().Add(n.world.lifetime)}
	n.world.store(logout, func(other *rescindtest.Node) {
		if other != n.Node {
			must(apply(other))
		}
	})
	if suspends {
		n.world.suspended[user.ID] = true
	} else {
		delete(n.world.suspended, user.ID)
	}
	return receipt, nil
}

// worldStore adds the world's faults to the statements that requests cause. The sweep is left alone.
type worldStore struct {
	sessionstore.Store
	world *world
}

func (s worldStore) Insert(ctx context.Context, row sessionstore.Row) error {
	if err := s.world.beginStatement(); err != nil {
		return err
	}
	s.world.inserted = append(s.world.inserted, row.ID)
	if s.world.repeatsWrite.Load() {
		wantNil(s.world.t, s.Store.Insert(ctx, row))
	}
	return s.Store.Insert(ctx, row)
}

func (s worldStore) Get(ctx context.Context, id string) (sessionstore.Row, bool, error) {
	if err := s.world.beginStatement(); err != nil {
		return sessionstore.Row{}, false, err
	}
	return s.Store.Get(ctx, id)
}

func (s worldStore) GetAll(ctx context.Context, ids []string) ([]sessionstore.Row, error) {
	if isOfRequest := ctx.Done() == nil; isOfRequest { // The search for failed logins has a context that can end.
		if err := s.world.beginStatement(); err != nil {
			return nil, err
		}
	}
	return s.Store.GetAll(ctx, ids)
}

func (s worldStore) TallyOf(ctx context.Context, user string) (sessionstore.Tally, error) {
	if err := s.world.beginStatement(); err != nil {
		return sessionstore.Tally{}, err
	}
	return s.Store.TallyOf(ctx, user)
}

func (s worldStore) OfUser(ctx context.Context, user string) ([]sessionstore.Row, error) {
	if err := s.world.beginStatement(); err != nil {
		return nil, err
	}
	return s.Store.OfUser(ctx, user)
}

func (s worldStore) Rotate(ctx context.Context, from []byte, next sessionstore.Row) (bool, error) {
	if err := s.world.beginStatement(); err != nil {
		return false, err
	}
	if s.world.repeatsWrite.Load() {
		must(s.Store.Rotate(ctx, from, next))
	}
	changed, err := s.Store.Rotate(ctx, from, next)
	if s.world.losesAnswer.Swap(false) {
		return false, fmt.Errorf("%w: the answer is lost", rescind.ErrUnavailable)
	}
	return changed, err
}

func (s worldStore) Close(ctx context.Context, ids []string) error {
	if err := s.world.beginStatement(); err != nil {
		return err
	}
	return s.Store.Close(ctx, ids)
}

func (s worldStore) CloseUnused(ctx context.Context, ids []string, until rescind.Millis) (bool, error) {
	return s.write(func() (bool, error) { return s.Store.CloseUnused(ctx, ids, until) })
}

func (s worldStore) DeleteUnused(ctx context.Context, ids []string, until rescind.Millis) (bool, error) {
	return s.write(func() (bool, error) { return s.Store.DeleteUnused(ctx, ids, until) })
}

// write runs a conditional write, which the world may fail or repeat.
func (s worldStore) write(statement func() (bool, error)) (bool, error) {
	if err := s.world.beginStatement(); err != nil {
		return false, err
	}
	if s.world.repeatsWrite.Load() {
		must(statement())
	}
	return statement()
}

func (n *worldNode) SessionStore() sessionstore.Store {
	return worldStore{Store: n.world.table, world: n.world}
}
