// Package follower holds the revocations of a cluster in memory. It is for stateless
// programs that check tokens, such as any number of short-lived pods. It links in no
// store, no memberlist and no NATS server.
//
//	revocations, err := follower.Open(ctx, follower.Config{
//		Parents: []string{"dns+rescind-members:7947"},
//		Key:     os.Getenv("RESCIND_FOLLOWER_KEY"),
//	})
//	verifier, err := token.NewVerifier(ctx, token.VerifierConfig{Checker: revocations, ...})
//
// [Node] has the methods of cluster.Node that an API server needs. Check answers from this process's memory, and
// Staleness bounds how far that copy may lag. Revoke forwards a revocation to a member, which stores it, and
// returns that member's receipt.
//
// [rescind/guard/auto] can also open a follower, from the environment, but it links a member's code as well.
//
// # What a follower gives up
//
//   - While no parent is reachable, checks continue and Staleness grows. Revoke applies the revocation locally,
//     returns rescind.ErrPending, and forwards it later.
//   - Revocations that no member has acknowledged are lost when the process ends. Close tries to hand them over
//     first, and Status.Pending counts them.
//   - The write concerns "all" and "majority" count only members, never followers.
package follower
