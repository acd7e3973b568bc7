package cluster

import (
	"context"

	"rescind/internal/engine"
)

// Node is one member of the cluster. [Open] starts one. All its methods are safe for concurrent use.
//
//   - To check tokens: Check, CheckWithin, FreshWithin, Explain, WatchToken and WaitFor.
//   - To change the list: Revoke, Consume, Suspend and Reinstate.
//   - To observe the node: Ready, Failed, Err, Alive, Status, Staleness and Watch.
//   - To operate it: SetPolicy, SetTransportKeys, SetMembers, Forget, AcceptLoss, Backup, Restore, Shutdown and Close.
type Node engine.Node

func (n *Node) engine() *engine.Node { return (*engine.Node)(n) }

// Programs may assert that the node of a guard from package sqlguard is a *Node; see [engine.AsPublic].
func init() {
	engine.AsPublic = func(n *engine.Node) engine.GuardNode { return (*Node)(n) }
}

// Ready returns a channel that is closed when the node first becomes ready to answer checks. The channel stays closed
// if the node becomes unready again, as it does when it detects a peer that still runs release 0.1.
func (n *Node) Ready() <-chan struct{} { return n.engine().Ready() }

// Failed returns a channel that is closed when the node can no longer store revocations, for example because its
// disk has failed or another process runs from a copy of its data directory. [Node.Err] returns the cause. A failed
// node is not ready and accepts no revocations, so the process should exit.
func (n *Node) Failed() <-chan struct{} { return n.engine().Failed() }

// Err returns the error that made the node fail, or nil if the node has not failed.
func (n *Node) Err() error { return n.engine().Err() }

// Alive returns a context that ends when the node is closed or fails. From then on the node learns of no more
// revocations: Check returns rescind.Unknown unless the token is known to be revoked, and every Watch ends.
// context.Cause returns rescind.ErrClosed or the error from [Node.Err].
func (n *Node) Alive() context.Context { return n.engine().Alive() }

// Shutdown stops the node. It refuses new revocations, waits up to two seconds for the peers to acknowledge the
// revocations that it has already accepted, notifies the peers that this node is leaving, and releases all resources.
// Later calls do nothing. A node with Config.Memory also listens, for up to 1.5 seconds, for a peer that keeps the
// list, and logs a warning if there is none.
//
// The node is closed even if Shutdown returns an error. No acknowledged revocation is lost, except that a node with
// Config.Memory loses those that no other replica holds. On a closed node, Check returns rescind.Unknown unless the
// token is known to be revoked.
func (n *Node) Shutdown(ctx context.Context) error { return n.engine().Shutdown(ctx) }

// Close calls [Node.Shutdown] with a timeout that leaves three seconds for releasing the node's resources.
func (n *Node) Close() error { return n.engine().Close() }
