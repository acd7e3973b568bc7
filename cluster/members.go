package cluster

import (
	"context"
	"fmt"

	"rescind"
	"rescind/gossip"
)

// Quorum is a node's view of the members that Config.Members lists.
type Quorum struct {
	List    uint64   // The version number of the member list, starting at 1.
	Names   []string // The names in the list.
	Before  []string // The previous member list. It is set only while the members are being changed.
	Size    int      // The number of members in the list.
	Need    int      // The number of members that make a majority.
	Reached int      // The number of voting members that have answered this node recently, including this node.
	Missing []string // The members that have not answered recently or cannot vote.
	Whole   bool     // This node's data directory has lost no data, so the node counts towards majorities.
}

func quorumOf(q *gossip.Quorum) *Quorum {
	return &Quorum{
		List: q.List, Names: q.Names, Before: q.Before, Size: q.Size, Need: q.Need,
		Reached: q.Reached, Missing: q.Missing, Whole: q.IsVoter,
	}
}

// AcceptLoss recovers a cluster that uses Config.Members and has lost a majority of its disks. The cluster gives up the
// revocations that only the lost data directories held, and so refuses every token that was issued before the call.
//
// Call AcceptLoss on a node that cannot vote because its data directory is new or incomplete. The node becomes a voter
// once it has caught up with the reachable members. If all the reachable members have new data directories, the node
// bootstraps the cluster together with a majority of them.
//
// AcceptLoss fails if the node is already a voter, or if Config.Members is empty. It also fails if another reachable
// process has this node's name and an intact data directory. If such a process appears later, this node does not become
// a voter, but the older tokens stay refused.
func (n *Node) AcceptLoss(ctx context.Context) error {
	var refused error
	err := n.endOlderTokens(ctx, func(c *gossip.Core) error {
		refused = c.Named().AcceptLoss()
		return refused
	})
	switch {
	case refused != nil:
		return &rescind.InvalidError{Field: "accept-loss", Problem: refused.Error()}
	case err != nil:
		return fmt.Errorf("accept the loss: %w", err)
	}
	n.log.Warn("an administrator accepted the loss of the revocations that only the lost data directories held, so all " +
		"older tokens are refused; repeat recent suspensions")
	return nil
}

// SetMembers changes Config.Members while the node runs. Call it with the same list on every member that stays in the
// cluster. The members then add or remove one name at a time until they reach the new list; Status().Quorum shows the
// progress. Each step needs a majority of the list before the step and a majority of the list after it. The members
// that stay must therefore be a majority of the old list.
//
// The new list must include this node. If the node started without Config.Members, only a restart can set a member
// list.
func (n *Node) SetMembers(ctx context.Context, names []string) error {
	if err := gossip.CheckMembers(sorted(names)); err != nil {
		return fmt.Errorf("cluster: change the members: %w", err)
	}
	changed := n.cfg
	changed.Members = sorted(names)
	if err := changed.checkConflicts(); err != nil {
		return err
	}
	set := func(c *gossip.Core) error { return c.Named().SetMembers(steady(), changed.Members) }
	if err := n.loop.do(ctx, set); err != nil {
		return fmt.Errorf("cluster: change the members: %w", err)
	}
	return nil
}

// Forget removes an unreachable member without waiting for Config.ForgetAfter. It applies only to a cluster without
// Config.Members. The member then stops counting in this node's staleness bound and in the ack levels "all" and
// "majority". The parameter name is the member's name or its ID (Member.Origin). Call Forget on every node, because the
// removal is not replicated.
//
// The removal becomes durable with the node's next write to its storage. The member is added again if it becomes
// reachable. While the member is removed, this node lacks any revocations that only that member holds, and this node's
// staleness bound does not reveal that they are missing.
//
// The error is a *rescind.InvalidError if the member is unknown or reachable, or if Config.Members is set.
func (n *Node) Forget(ctx context.Context, name string) error {
	err := n.loop.do(ctx, func(c *gossip.Core) error {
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
