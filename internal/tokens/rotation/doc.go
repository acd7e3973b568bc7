// Package rotation decides whether a refresh token that an application has minted is new, repeated or replayed, and
// which records retire it. It does no I/O: [Token.Plan] reads a node's list, and guard.Guard.Rotate stores the result.
//
// # Cost
//
// A session takes at most three counters and nine other records, at any pace. counters.go has the layout, and
// firstuse.go chooses among these ways to store a use:
//
//   - A token that is at least 41 seconds old becomes the session's newest. The counter "newest" holds its iat and a
//     fingerprint, and so retires that token and all clearly older ones. The counter "uses" holds the time of its use.
//   - The use of a younger token is quick. It cannot advance "newest", because a parallel tab may still repeat the
//     token's predecessor. The first eight quick uses, and sometimes the ninth, each get a record of their own. The
//     counter "quick" counts them.
//   - Of the further quick uses, one in each grace period becomes the sample in "quick", and the others store nothing.
//     Storing a sample copies the previous sample's iat into "newest", which retires the tokens that are clearly older.
//     These tokens are thus retired about a minute after their use, if the session goes on. Until then, a replay of
//     them passes.
//
// Replicas that have not learned of each other's quick uses each count for themselves, so each may add as many records.
// A token that looks older than it is can cause a further one now and then. That takes an issuer that backdates iat
// without declaring it, or clocks that are more than ten seconds apart.
//
// The counters need an order among a session's tokens, and only iat gives one. A token that has no iat, or a copied
// one, gets a record of its own until that token expires. Whenever Plan is in doubt, it lets a token pass, because a
// wrong order would take an honest client for a thief.
//
// # Difference from package issuer
//
// Rescind's own issuer writes a generation into each token, and answers a repeat with the same successor. Here the
// application mints the successors, so each repeat starts another chain of tokens. A session normally continues only
// one of those chains. If it continues two, the slower chain may end the session.
package rotation
