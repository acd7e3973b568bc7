package cluster

// This file has the methods that report on a node.

import (
	"context"
	"iter"
	"time"

	"rescind"
	"rescind/follow"
)

// Status returns this node's view of itself and its cluster.
func (n *Node) Status() Status { return n.engine().Status() }

// Staleness returns an upper bound on how far this node is behind the members in its member list.
func (n *Node) Staleness() Staleness { return n.engine().Staleness() }

// Watch returns the events that occur after the call. The sequence ends when ctx ends, when the caller breaks out
// of the loop, or when the node is closed or fails. In the last case, the final event is EventEnded. The caller
// must eventually cancel ctx to release the watch.
//
// The node never waits for a slow reader. It drops events instead, and reports their number in Event.Lost.
func (n *Node) Watch(ctx context.Context) iter.Seq[Event] { return n.engine().Watch(ctx) }

// ClocksAhead returns the largest amount by which another member's wall clock is proven to be ahead of this machine's
// wall clock. The result is capped at rescind.MaxClockSkew, and is 0 if no member is known to be ahead. A token that
// such a member has just issued can appear to come from the future by that amount; see token.PeersChecker. ClocksAhead
// never waits.
func (n *Node) ClocksAhead() time.Duration { return n.engine().ClocksAhead() }

// Digest returns the keyed digest that identifies k in receipts, events and the audit log. It is the same on every
// node of the cluster.
func (n *Node) Digest(k rescind.Key) rescind.Digest { return n.engine().Digest(k) }

// Feed returns the feed that this node's followers read, and the tokens that allow programs to read it over HTTP
// ([rescind/internal/server/feed]). The feed is nil if Config.Followers is nil.
func (n *Node) Feed() (feed *follow.Feed, tokens []string) { return n.engine().Feed() }

// FollowAddr returns the address that followers connect to, or "" if Config.Followers is nil.
func (n *Node) FollowAddr() string { return n.engine().FollowAddr() }

// FreeCapacity estimates how many more revocations the node accepts, without the reserves.
func (n *Node) FreeCapacity() int { return n.engine().FreeCapacity() }

// GossipAddr returns the address that other nodes can use to join this node, or "" if gossip is off.
func (n *Node) GossipAddr() string { return n.engine().GossipAddr() }

// HasStrictMode reports whether the node is configured for the mode rescind.Strict.
func (n *Node) HasStrictMode() bool { return n.engine().HasStrictMode() }

// Holdings summarises the records in effect by their rescind.Digest.Issuer. The result may be some seconds old, and
// must not be modified.
func (n *Node) Holdings() map[uint32]rescind.Holding { return n.engine().Holdings() }

// InMemory reports whether Config.Memory is set.
func (n *Node) InMemory() bool { return n.engine().InMemory() }

// KnowsTime reports whether this machine's wall clock can be trusted. Three things must hold: the node is ready, no
// majority of the reachable members disagrees with the clock, and the clock has not jumped since it was last compared
// with the members' clocks. Otherwise a decision that depends on the time, such as whether a token has expired, is
// unreliable; see token.ClockChecker. KnowsTime does no I/O and never waits.
func (n *Node) KnowsTime() bool { return n.engine().KnowsTime() }

// ListStart returns the start time of the revocation list; see Config.EmptyUntil. It returns the zero time if the list
// has no start time, or if this node holds no list yet.
func (n *Node) ListStart() time.Time { return n.engine().ListStart() }

// MaxLifetime returns Config.MaxLifetime. A token that lives longer could outlive its revocation, so the
// constructors in package token check their settings against this value.
func (n *Node) MaxLifetime() time.Duration { return n.engine().MaxLifetime() }

// MaxStaleness returns the Policy.MaxStaleness in effect.
func (n *Node) MaxStaleness() time.Duration { return n.engine().MaxStaleness() }

// MayHold returns a function that reports whether the node may have a record under this issuer name. That function
// neither blocks nor allocates.
func (n *Node) MayHold(issuer string) func() bool { return n.engine().MayHold(issuer) }

// NATSURL returns the URL of the embedded NATS server, or "" if there is none.
func (n *Node) NATSURL() string { return n.engine().NATSURL() }

// RecentPause reports whether this process has just woken after being frozen for more than half a second, and how long
// ago that pause began and ended. A request that the process reads now may have waited since the pause began.
func (n *Node) RecentPause() (began, ended time.Duration, ok bool) { return n.engine().RecentPause() }

// Retention returns how long a revocation without an expiry lasts. That is normally MaxLifetime. If a present or former
// peer has a longer lifetime, that lifetime applies until its tokens have expired.
func (n *Node) Retention() time.Duration { return n.engine().Retention() }

// LifetimeAt returns the list's limit for a token with this time of issue, if the list's lifetime has been raised since
// then, and otherwise rescind.MaxLifetimeLimit. A longer token could outlive its revocation. LifetimeAt does not block.
func (n *Node) LifetimeAt(issued rescind.Millis) time.Duration { return n.engine().LifetimeAt(issued) }

// Suspensions counts the subjects that are suspended now. It visits each of them, so use it for diagnosis only.
func (n *Node) Suspensions() int { return n.engine().Suspensions() }
