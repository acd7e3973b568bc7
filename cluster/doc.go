// Package cluster runs one member of a Rescind cluster. A member keeps the revocations in memory, stores them
// durably, and replicates them to the other members.
//
// [Open] returns a node that has loaded its storage and synchronised with a peer. [Node.Check] then answers from
// local memory, without I/O or allocation. It waits only with Config.SQL, for one overdue read. [Node.Revoke] returns
// once the revocation is in this node's storage and on as many other nodes as the caller asked for. [Node.Consume]
// accepts a one-time token once.
//
// Most programs do not import this package, because [rescind/guard/auto] opens a member for them.
//
// # A first program
//
// This node runs alone, and keeps its list in a directory.
//
//	node, err := cluster.Open(ctx, cluster.Config{DataDir: "data"})
//	if err != nil {
//		return err
//	}
//	defer node.Close()
//
//	session := rescind.Key{Scope: rescind.ScopeSID, Issuer: "shop", ID: "4711"}
//	if _, err := node.Revoke(ctx, rescind.Revocation{Key: session}, rescind.AckDefault); err != nil {
//		return err
//	}
//	verdict := node.Check(rescind.Token{Issuer: "shop", Session: "4711", IssuedAt: iat}) // rescind.Revoked
//
// A node reads no JWT. [rescind/token] verifies one, and then asks the node about its claims.
//
// # A second node
//
// Nodes share a key of 32 bytes, and reach each other by [Gossip] or [NATS]. Each has its own name and directory. The
// first node of a new cluster looks for a peer for Config.JoinTimeout, which is ten seconds by default.
//
//	a, err := cluster.Open(ctx, cluster.Config{
//		Name: "a", DataDir: "a", Key: key,
//		Gossip: &cluster.Gossip{Bind: "127.0.0.1:7001"},
//	})
//	b, err := cluster.Open(ctx, cluster.Config{
//		Name: "b", DataDir: "b", Key: key,
//		Gossip: &cluster.Gossip{Bind: "127.0.0.1:7002", Join: []string{a.GossipAddr()}},
//	})
package cluster
