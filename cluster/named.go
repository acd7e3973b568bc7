package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/storage/diskstore"
)

// named reports whether the members are named.
func (n *Node) named() bool { return len(n.cfg.Members) > 0 }

// checkMembers returns what is wrong with Members and what does not go with them.
func (c Config) checkMembers() error {
	if len(c.Members) == 0 {
		if c.Bootstrap && c.SharedLog != nil {
			return errors.New(
				"cluster: Config.Bootstrap cannot be combined with SharedLog, where the stream shows whether the cluster is " +
					"new; remove Bootstrap",
			)
		}
		return nil
	}
	if err := gossip.CheckMembers(sorted(c.Members)); err != nil {
		return fmt.Errorf("cluster: Config.Members: %w", err)
	}
	switch {
	case !slices.Contains(c.Members, c.Name):
		return fmt.Errorf("cluster: Config.Members does not name %s, this node: add it, or set cluster.follow to run a "+
			"follower", c.Name)
	case c.SharedLog != nil:
		return errors.New("cluster: Config.Members cannot be combined with SharedLog, where JetStream provides the " +
			"quorum; remove one of them")
	case c.RefuseIsolated:
		return errors.New("cluster: Config.RefuseIsolated cannot be combined with Members, which never forgets an " +
			"unreachable member; remove RefuseIsolated")
	case len(c.Members) > 1 && c.alone():
		return fmt.Errorf("cluster: Config.Members names %d nodes and there is neither Gossip nor NATS to reach them",
			len(c.Members))
	}
	return nil
}

func sorted(names []string) []string {
	names = slices.Clone(names)
	slices.Sort(names)
	return names
}

// membership is what the core starts from where members are named: the setting and
// what the folder keeps.
func (n *Node) membership(watermarks []diskstore.Watermark) (*gossip.Membership, error) {
	d, ok := n.store.(disk)
	if !n.named() || !ok {
		return nil, nil
	}
	m := &gossip.Membership{Names: n.cfg.Members, Bootstrap: n.cfg.Bootstrap}
	rand.Read(m.Fresh[:]) // never fails
	stored, err := d.Roll()
	if err != nil {
		return nil, err
	}
	if stored == nil {
		m.Holds = len(watermarks) > 0 || n.set.Len() > 0 || n.store.Identity().Previous.Seq > 0
		return m, nil
	}
	if m.State, err = gossip.DecodeRollState(stored); err != nil {
		return nil, err
	}
	return m, nil
}

// stored is up to which number of this node's stream a majority of the named members
// and all of them have stored its records. The loop writes it.
type stored struct{ majority, everywhere atomic.Uint64 }

// concern makes w wait for members by name.
func (s *stored) concern(w *ackWaiter, ack rescind.Ack) {
	w.Named = true
	switch ack {
	case rescind.AckMajority:
		w.Need = func(w *ackWaiter) bool { return s.majority.Load() >= w.Seq }
	case rescind.AckAll:
		w.Need = func(w *ackWaiter) bool { return s.everywhere.Load() >= w.Seq }
	}
}

// confirm tells calls that wait for a majority or for all what the core concludes.
func (l *loop) confirm() {
	if !l.node.named() {
		return
	}
	majority, everywhere := l.core.Majority()
	moved := l.node.stored.majority.Swap(majority) != majority
	if l.node.stored.everywhere.Swap(everywhere) != everywhere || moved {
		l.node.acks.Again()
	}
}

// quorumEvery is how often the state of the named members is looked at, for people.
const quorumEvery = 100 * time.Millisecond

func (l *loop) lookAtQuorum(now time.Duration) *gossip.Quorum {
	if !l.node.named() || l.quorum != nil && now-l.quorumAt < quorumEvery && l.node.ready.Load() {
		return l.quorum
	}
	q, _ := l.core.Quorum(now)
	l.quorum, l.quorumAt = &q, now
	return l.quorum
}

// namedReady decides by the majority alone: no time-out makes a named member ready.
func (l *loop) namedReady(v *view) (reasons []Reason, ready bool) {
	if v.quorum.Blocked != "" {
		reasons = append(reasons, Reason{ReasonNoMajority, v.quorum.Blocked})
	} else if !v.synced {
		reasons = append(reasons, Reason{ReasonSynchronising, "synchronising with a majority of the members"})
	} else if q := v.quorum; q.Reached < q.Need {
		reasons = append(reasons,
			because(ReasonNoMajority, "no majority: of %d members, this node reaches %d and needs %d; missing: %s",
				q.Size, q.Reached, q.Need, strings.Join(q.Missing, ", ")))
	}
	return reasons, v.synced
}

// Quorum is what a node knows of the majorities of the named members.
type Quorum struct {
	List    uint64   // the number of the list, from 1
	Names   []string // the list
	Before  []string // the list that it replaces, while that one still counts
	Size    int      // of the list
	Need    int      // of it make a majority
	Reached int      // count and have answered this node lately, itself included
	Missing []string // the others
	Whole   bool     // this node's folder counts
}

func quorumOf(q *gossip.Quorum) *Quorum {
	if q == nil {
		return nil
	}
	return &Quorum{
		List: q.List, Names: q.Names, Before: q.Before, Size: q.Size, Need: q.Need,
		Reached: q.Reached, Missing: q.Missing, Whole: q.Whole,
	}
}

// BoundKind says what a staleness bound is about.
type BoundKind string

const (
	BoundMajority BoundKind = "majority" // all that a majority of the named members acknowledged
	BoundListed   BoundKind = "listed"   // all that any of the members acknowledged that the node lists
)

// order is something that the loop is to do with its core.
type order struct {
	do   func(*gossip.Core) error
	done chan error
}

// order has the loop do something, and returns what that returns.
func (n *Node) order(ctx context.Context, do func(*gossip.Core) error) error {
	o := order{do: do, done: make(chan error, 1)}
	select {
	case n.orders <- o:
		return <-o.done
	case <-n.stopped:
		return rescind.ErrClosed
	case <-n.failed:
		return n.failure
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// AcceptLoss gives up what only lost folders held: this node, whose folder does not
// count, counts as soon as it holds what the members hold that are heard, or founds
// the cluster with a majority if all their folders are new. It is for the day on
// which a majority of the disks is lost. It fails on a node that counts already, where
// no members are named, and while another process with this name and a whole folder is heard.
// Hearing one later takes it back.
func (n *Node) AcceptLoss(ctx context.Context) error {
	var refused error
	err := n.order(ctx, func(c *gossip.Core) error {
		refused = c.AcceptLoss()
		return nil
	})
	switch {
	case err != nil:
		return fmt.Errorf("accept the loss: %w", err)
	case refused != nil:
		return &rescind.InvalidError{Field: "accept-loss", Problem: refused.Error()}
	}
	n.log.Warn("an administrator accepted the loss of the revocations that only the lost data directories held")
	return nil
}

// SetMembers changes Config.Members while the node runs. Call it on all members that stay, with the same names. They
// then move the list towards names, one name at a time, and Status().Quorum shows the progress. Each step needs a
// majority of the list before it and of the list after it, so the members that stay must be a majority of the old list.
//
// names must include this node. A node that started without Config.Members needs a restart to get them.
func (n *Node) SetMembers(ctx context.Context, names []string) error {
	changed := n.cfg
	changed.Members = sorted(names)
	if err := changed.checkMembers(); err != nil {
		return err
	}
	if err := n.order(ctx, func(c *gossip.Core) error { return c.SetMembers(steady(), changed.Members) }); err != nil {
		return fmt.Errorf("cluster: change the members: %w", err)
	}
	return nil
}

// Forget removes an unreachable member of an open cluster from this node's staleness bound and
// from "all" and "majority", without waiting for Config.ForgetAfter. name is its name or its origin.
// Call it on every node: none takes another's word for it. The removal is stored with the next
// commit, and ends when the member is heard again. What only that member holds is missing here
// until then, and the bound does not show it.
//
// The error is a *rescind.InvalidError if the member is unknown or reachable, and with Config.Members.
func (n *Node) Forget(ctx context.Context, name string) error {
	err := n.order(ctx, func(c *gossip.Core) error {
		if err := c.Remove(steady(), name); err != nil {
			return &rescind.InvalidError{Field: "member", Problem: err.Error()}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("remove a member: %w", err)
	}
	return nil
}

func (n *Node) boundKind() BoundKind {
	if n.named() {
		return BoundMajority
	}
	return BoundListed
}
