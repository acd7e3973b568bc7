// Package follow lets nodes that only check tokens hold the revocations of a
// cluster without being members of it: a child follows one parent, which is a
// member or another follower (a relay). It is sans-I/O, like package gossip: frames
// and clock readings go in, frames come out. Package follow/stream moves them.
//
// # What it guarantees
//
// Whatever connections do, and whichever parents a child has had:
//
//   - A child's [Child.Staleness] never claims less than the truth: every revocation
//     that the members' own bound speaks of, and that was acknowledged longer ago, is
//     in its set.
//   - A child that goes on at another parent lacks nothing that this one holds, and is
//     sent the whole set only where nobody can say what it lacks.
//   - A child stays with the cluster of its first parent. It refuses a parent of another
//     cluster with the same name and key ([Cluster]).
//   - Members never learn how many followers there are. A child costs its parent a
//     place in a log that all children share, and a connection.
//
// # How it works
//
// A parent keeps a [Feed]: the latest records that it came to hold, whether its set
// knew them or not, in the order in which they came. Each child has read the feed up
// to some place. Now and then the feed notes how far the parent held the members'
// streams at a place: the version vector ([Vector]). A child that knows its own
// vector goes on from the latest place at which the parent held no more.
//
// A child proves its staleness by asking. It sends a [Probe]; the parent answers with
// an [Echo] that states its own bound b, behind everything that this speaks of. Then
// the child holds all that was acknowledged longer than b before it sent the probe.
// Only durations cross the wire, so that no two clocks are compared, and each link
// adds what it takes to ask.
//
// While its parent's bound is 3 s or more, a child asks the other parents for theirs ([Survey]),
// and moves to one that is fresher.
//
// Every half minute a child compares the sums of its shards with its parent's ([Compare]), and is
// sent those again that differ twice in the same way.
//
// # The caller's part
//
// A parent merges records into its set before it gives them to [Feed.Append], and
// states with [Feed.Publish] only what it has given before. A child's caller takes
// [Child.Ready] after each Step and Tick and merges what is to be applied before it
// goes on.
package follow
