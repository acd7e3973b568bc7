package cluster

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"log/slog"
	"strings"
	"sync"
	"time"

	"rescind"
	"rescind/cluster/internal/store"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/gossip"
)

// Followers configures the feed for followers. A follower keeps a copy of the revocations and checks tokens, but is
// not a member of the cluster. Zero values select the defaults.
type Followers struct {
	Listen string // The host:port on which the feed listens, over TCP. Port 0 picks a free port.
	stream.Limits
}

// FollowAddr returns the address that followers connect to, or "" if Config.Followers is nil.
func (n *Node) FollowAddr() string {
	if n.followers == nil {
		return ""
	}
	return n.followers.server.Addr().String()
}

// Feed returns the feed that this node's followers read, and the tokens that allow programs to read it over HTTP
// ([rescind/internal/server/feed]). The feed is nil if Config.Followers is nil.
func (n *Node) Feed() (feed *follow.Feed, tokens []string) {
	if n.followers == nil {
		return nil, nil
	}
	return n.followers.feed, n.followers.readerTokens
}

// followerFeed streams this node's records to its followers.
//
// The feed never reports to followers that they are more up to date than they are: the loop appends records first, and
// only then publishes the stream positions and the staleness bound that include them. After listen has returned,
// all methods are safe for concurrent use.
//
// Without Config.Followers, the node has a nil pointer. The methods with which the core feeds it then do nothing.
type followerFeed struct {
	cfg    Config
	state  *nodeState
	store  *store.Store
	set    *filter.Set
	limits stream.Limits

	feed         *follow.Feed
	server       *stream.Server
	readerTokens []string
	held         *heldAcks // This is nil unless the node passes leases on to its followers.

	findReachable sync.Once // The first call of reachableSince sets reachableAt.
	reachableAt   time.Duration
}

// newFollowerFeed returns nil unless the node has Config.Followers.
func newFollowerFeed(n *Node) *followerFeed {
	if n.cfg.Followers == nil {
		return nil
	}
	f := &followerFeed{cfg: n.cfg, state: n.state, store: n.store, set: n.set}
	f.limits, _ = f.cfg.Followers.Resolved() // Config.checkFollowers has already rejected invalid limits.
	f.feed = follow.NewFeed(follow.FeedConfig{
		Name: f.cfg.Name, State: f.heartbeat, Set: f.set, LegacyKey: f.set.LegacyKey, Snapshots: f.limits.Snapshots,
		IsForReaders: f.set.IsForReaders,
	})
	if leases := f.store.Leases; leases != nil {
		f.held = offerLeases(f.feed.Log, n.counters, n.log)
		leases.ReportTo(f.feed.Log)
	}
	return f
}

// listen starts accepting followers.
func (f *followerFeed) listen(d Drivers, requests followerRequests, log *slog.Logger) error {
	l, err := d.listen(f.cfg.Followers.Listen)
	if err != nil {
		return fmt.Errorf("listen for followers: %w", err)
	}
	keys := stream.DeriveKeys(f.cfg.Key, f.cfg.Cluster)
	f.readerTokens = keys.ReaderTokens()
	f.server, err = stream.Serve(l, stream.ServerConfig{
		Feed: f.feed, Keys: keys, Members: requests, Steady: steady, Wall: f.state.nowMillis,
		Limits: f.limits, Logger: log,
	})
	if err != nil {
		return fmt.Errorf("accept followers: %w", err)
	}
	return nil
}

// close sends the followers to other parents, and returns when all leases have been given back or have expired. The
// node must end its registration only afterwards, because no logout waits for an unregistered node.
func (f *followerFeed) close() error {
	if f == nil {
		return nil
	}
	err := f.server.Close()
	ended := make(chan struct{})
	f.feed.Log.AfterLeases(func() { close(ended) })
	<-ended
	if err != nil {
		return fmt.Errorf("redirect followers: %w", err)
	}
	return nil
}

func (f *followerFeed) stats() *FollowStats {
	if f == nil {
		return nil
	}
	stats := f.server.Stats()
	return &stats
}

// outdatedReaders describes this node's feed readers that are too old to enforce suspensions.
func (f *followerFeed) outdatedReaders() []string {
	if f == nil {
		return nil
	}
	return f.feed.Outdated(time.Now())
}

// append sends records to the followers. The records must already be in the set. Callers also pass records that the set
// held before, because being in the set does not prove that a record has been sent to the followers.
func (f *followerFeed) append(records ...rescind.Record) {
	if f != nil {
		f.feed.Append(records...)
	}
}

// setSettings sends the recorded settings of each issuer to the followers that ask for leases.
func (f *followerFeed) setSettings(claims map[string]string) {
	if f != nil {
		text, _ := json.Marshal(claims) // A map of strings always has a JSON form.
		f.feed.Log.SetSettings(string(text))
	}
}

// publish reports the feed's position in each member's stream to the followers. The parameters held and gapless are the
// results of store.Agreement.Positions. Only the loop calls it.
func (f *followerFeed) publish(held []gossip.StreamProgress, gapless bool, v *view) {
	if f != nil && v.Synced {
		f.feed.Publish(held, gapless)
	}
}

// describe reports the cluster's identity and limits, which followers adopt. Only the loop calls it.
func (f *followerFeed) describe(v *view) {
	if f == nil || !v.Synced {
		return
	}

	c := follow.Cluster{
		ID: v.clusterID, Traits: []uint64{f.store.Identity.Origin}, Reachable: 1, Named: f.state.isNamed,
		MaxLifetime:    f.cfg.MaxLifetime,
		MaxRevocations: uint64(f.state.currentPolicy().MaxRevocations), // #nosec G115 -- positive
	}
	if v.clusterID != "" {
		c.Traits = append(c.Traits, hashOf(v.clusterID))
	}
	if shared := f.store.Shared; shared != nil {
		c.Traits = append(c.Traits, shared.StreamID())
	}
	for _, m := range v.Members {
		if stateOf(m) == MemberAlive {
			c.Reachable++
		}
	}
	f.feed.Describe(c)
}

// hashOf returns the 64-bit FNV-1a hash of s.
func hashOf(s string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(s))
	return h.Sum64()
}

// heartbeat returns this node's staleness bound, expiry time and member list for the next heartbeat to its followers.
func (f *followerFeed) heartbeat() (report follow.ParentState) {
	lag := f.state.lagAt(steady())
	report.Known, report.Bound = lag.IsKnown && f.state.answersChecks(), lag.Bound
	outOfTouch := max(lag.OutOfTouch-f.store.FollowersGrace, 0)
	report.Excused = max(lag.Bound-outOfTouch, 0)
	if at, trusted := f.state.expiryTime(); trusted {
		report.ExpiryTime = at
	}
	report.Members, report.Kind = f.memberList()
	report.LogoutsOnly = f.limits.LogoutsOnly
	return report
}

// memberList returns the names of the members, including this node. If Config.Members is set, listID is a hash of the
// names. Otherwise listID is 0.
func (f *followerFeed) memberList() (names []string, listID uint64) {
	if f.state.isNamed {
		names = f.cfg.Members
		if v := f.state.latest(); v != nil {
			names = v.Named.Names
		}
		return names, max(1, hashOf(strings.Join(names, "\x00")))
	}

	names = []string{f.cfg.Name}
	for _, member := range f.state.members() {
		if f.state.counts(member) {
			names = append(names, member.Name)
		}
	}
	return names, 0
}
