package cluster

// This file has the methods that an operator needs.

import (
	"context"
	"io"
)

// SetPolicy applies p to all calls that start afterwards. If it returns an error, nothing has changed.
//
// Lowering a limit below the current usage deletes nothing: the node rejects new revocations until enough existing ones
// have expired. A member that has been unreachable for longer than the new ForgetAfter is removed within milliseconds,
// so an operator can lower ForgetAfter to remove a member that will not return.
func (n *Node) SetPolicy(p Policy) error { return n.engine().SetPolicy(p) }

// SetTransportKeys replaces Config.TransportKeys while the node is running. The node encrypts with the first key
// and decrypts with any of them.
//
// To rotate keys without losing messages, complete each of three steps on every node before you start the next:
// append the new key, move it to the front, and remove the old key.
//
// If SetTransportKeys returns an error, the node still accepts all of the previous keys, and may also accept some of
// the new ones.
func (n *Node) SetTransportKeys(keys [][]byte) error { return n.engine().SetTransportKeys(keys) }

// SetMembers changes Config.Members while the node runs. Call it with the same list on every member that stays in the
// cluster. The members then add or remove one name at a time until they reach the new list; Status().Quorum shows the
// progress. Each step needs a majority of the list before the step and a majority of the list after it. The members
// that stay must therefore be a majority of the old list.
//
// The new list must include this node. If the node started without Config.Members, only a restart can set a member
// list.
func (n *Node) SetMembers(ctx context.Context, names []string) error {
	return n.engine().SetMembers(ctx, names)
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
func (n *Node) Forget(ctx context.Context, name string) error { return n.engine().Forget(ctx, name) }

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
func (n *Node) AcceptLoss(ctx context.Context) error { return n.engine().AcceptLoss(ctx) }

// Backup writes all revocations on this node to w. The backup includes every revocation that had arrived before the
// call, and may include some that arrive during it. A slow w does not block other operations.
//
// The file contains keyed hashes (digests) instead of token, session and user IDs, and is encrypted with the cluster
// key. Restore reports a truncated file as an error.
//
// The backup of a list in memory includes the list's start time, so a cluster that restores it refuses older tokens.
// Backup returns rescind.ErrNotReady while that time is not settled.
//
// Backup returns rescind.ErrClosed if the node is closed, because a closed node receives no revocations and may be out
// of date. A node whose disk has failed can still write a backup from memory.
func (n *Node) Backup(ctx context.Context, w io.Writer) (records int, err error) {
	return n.engine().Backup(ctx, w)
}

// Restore merges a backup into this node. The backup may come from a member or a follower of this cluster. Restoring is
// safe at any time, because a merge never undoes a revocation. The records replicate like new revocations, and Restore
// waits for other nodes as one Revoke does. The node keeps its own ID, because a backup holds only revocations.
//
// A new list keeps refusing the tokens from before its start time, because the backup lacks the logouts since it was
// taken. Only a backup that was taken after that start time lets those tokens pass.
//
// An error from package backup means that the file belongs to another cluster, uses a retired key, is truncated or is
// forged. Records that were read and authenticated before the error stay merged. Any other error is one that Revoke can
// return.
func (n *Node) Restore(ctx context.Context, r io.Reader) (Restored, error) {
	return n.engine().Restore(ctx, r)
}

// RestoreRetired is like Restore, but also accepts a backup that was made before a rotation of the cluster key.
// Anyone who has a retired key can forge such a file, so the caller must trust its source.
func (n *Node) RestoreRetired(ctx context.Context, r io.Reader) (Restored, error) {
	return n.engine().RestoreRetired(ctx, r)
}
