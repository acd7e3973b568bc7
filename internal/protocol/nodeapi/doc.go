// Package nodeapi is how Rescind's own code sees a node. The verifier, the issuer, the replica and the code that logs
// out all use it, so it imports none of them.
//
// Applications pass a node as a small interface, such as token.Checker or guard.Node. A constructor calls [Adapt] once,
// and keeps the [Adapter], which has every method of a node:
//
//	node := nodeapi.Adapt(config.Checker)
//	free := node.FreeCapacity() // This is the default capacity if the Checker is an application's own.
//
// An application may implement each of the interfaces that the compatibility promise covers, so Adapt tests for those
// one by one. All other methods are in [Own], which a node has entirely or not at all. [StandIn] answers for a node
// that lacks them. Call [Adapter.Has] only where no answer can stand in for a missing method.
//
// [Store] stores the records of one logout in their order, and [InOrder] those of a suspension.
package nodeapi
