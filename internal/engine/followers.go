package engine

import (
	"context"
	"fmt"
	"hash/fnv"
	"log/slog"
	"net"
	"slices"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/gossip"
	"rescind/internal/proof"
	"rescind/internal/recordfmt"
	"rescind/internal/replica"
)

// Followers has the fields of [rescind/cluster.Followers], which documents them.
type Followers struct {
	Listen string
	stream.Limits
}

// FollowAddr returns the address that followers connect to, or "" if Config.Followers is nil.
func (n *Node) FollowAddr() string { return n.feed.addr() }

// Feed implements [rescind/cluster.Node.Feed].
func (n *Node) Feed() (feed *follow.Feed, tokens []string) { return n.feed.feed, n.feed.readerTokens }

// followerFeed streams this node's records to its followers.
//
// The feed never reports to followers that they are more up to date than they are: the loop appends records first, and
// only then publishes the stream positions and the staleness bound that include them. Until listen is called, the feed
// is off and its methods do nothing. After listen has returned, all methods are safe for concurrent use.
type followerFeed struct {
	cfg    Config
	origin uint64
	state  *nodeState
	mode   mode

	set       *filter.Set
	restarted bool // The data directory has been used before.
	awaited   bool // awaitFollowers has run. Only the loop uses this field.

	streamID     func() uint64 // streamID identifies the shared log. It is nil if the node has a disk.
	feed         *follow.Feed
	server       *stream.Server
	readerTokens []string
}

// listen turns the feed on and starts accepting followers.
func (f *followerFeed) listen(set *filter.Set, store storage, requests followerRequests, log *slog.Logger) error {
	limits, err := f.cfg.Followers.Resolved()
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", f.cfg.Followers.Listen)
	if err != nil {
		return fmt.Errorf("listen for followers: %w", err)
	}
	f.set, f.restarted = set, store.Identity().Previous.Epoch != 0
	if f.state.traits.sharedStorage {
		f.streamID = store.StreamID
	}
	f.feed = follow.NewFeed(follow.FeedConfig{
		Name: f.cfg.Name, Tell: f.heartbeat, Set: set, LegacyKey: set.LegacyKey, Snapshots: limits.Snapshots,
	})
	if f.state.database != nil {
		f.state.database.ProveTo(proof.Of(f.feed))
	}
	keys := stream.DeriveKeys(f.cfg.Key, f.cfg.Cluster)
	f.readerTokens = keys.ReaderTokens()
	f.server, err = stream.Serve(l, stream.ServerConfig{
		Feed: f.feed, Keys: keys, Members: requests, Steady: steady, Wall: f.state.nowMillis, Limits: limits, Logger: log,
	})
	if err != nil {
		return fmt.Errorf("accept followers: %w", err)
	}
	return nil
}

func (f *followerFeed) enabled() bool { return f.feed != nil }

func (f *followerFeed) close() error {
	if !f.enabled() {
		return nil
	}
	if err := f.server.Close(); err != nil {
		return fmt.Errorf("redirect followers: %w", err)
	}
	return nil
}

func (f *followerFeed) addr() string {
	if !f.enabled() {
		return ""
	}
	return f.server.Addr().String()
}

func (f *followerFeed) stats() *FollowStats {
	if !f.enabled() {
		return nil
	}
	stats := f.server.Stats()
	return &stats
}

// outdatedReaders describes the followers and feed readers that are too old to enforce suspensions.
func (f *followerFeed) outdatedReaders() []string {
	if !f.enabled() {
		return nil
	}
	return f.feed.Outdated(time.Now())
}

// append sends records to the followers. The records must already be in the set. Callers also pass records that the set
// held before, because being in the set does not prove that a record has been sent to the followers.
func (f *followerFeed) append(records ...rescind.Record) {
	if f.enabled() {
		f.feed.Append(records...)
	}
}

// describe reports the cluster's identity and limits to the followers. Only the loop calls it.
func (f *followerFeed) describe(v *view) {
	if f.enabled() && v.synced {
		f.awaitFollowers()
		f.feed.Describe(f.describeCluster(v))
	}
}

// publish reports the feed's position in each member's stream to the followers. The parameters held and gapless are the
// results of the core's methods Held and Gapless. Only the loop calls it.
func (f *followerFeed) publish(held []gossip.StreamProgress, gapless bool, v *view) {
	if f.enabled() && v.synced {
		// Records from JetStream arrive in no particular order, so followers cannot resume from a position.
		isOrdered := !f.state.traits.sharedStorage || f.state.database != nil
		f.feed.Publish(held, gapless && isOrdered)
	}
}

// describeCluster returns the cluster's identity and limits, which followers adopt.
func (f *followerFeed) describeCluster(v *view) follow.Cluster {
	c := follow.Cluster{
		ID: v.clusterID, Named: f.mode.boundKind() == BoundMajority, Traits: []uint64{f.origin}, Reachable: 1,
		MaxLifetime:    f.cfg.MaxLifetime,
		MaxRevocations: uint64(f.state.currentPolicy().MaxRevocations), // #nosec G115 -- positive
	}
	if v.clusterID != "" {
		c.Traits = append(c.Traits, hashOf(v.clusterID))
	}
	if f.streamID != nil {
		c.Traits = append(c.Traits, f.streamID())
	}
	for _, m := range v.members {
		if stateOf(m) == MemberAlive {
			c.Reachable++
		}
	}
	return c
}

// hashOf returns the 64-bit FNV-1a hash of s.
func hashOf(s string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(s))
	return h.Sum64()
}

// heartbeat returns this node's staleness bound, expiry time and member list for the next heartbeat to its followers.
func (f *followerFeed) heartbeat() (report follow.Told) {
	bound, known := f.state.staleness()
	report.Known, report.Bound = known && f.state.answersChecks(), bound
	if at, trusted := f.state.expiryTime(); trusted {
		report.Lapsing = at
	}
	report.Members, report.Kind = f.mode.memberList()
	report.Counters = f.keepsCounters(f.set)
	return report
}

// followerRequests handles the revocations and the uses of one-time tokens that followers forward to this node.
//
// A follower builds the record itself, so followerRequests checks that the record's times are within the limits that
// Revoke and Consume would apply. It is safe for concurrent use.
type followerRequests struct {
	state       *nodeState
	set         *filter.Set
	replica     *replica.Replica
	writer      *writer
	suspensions *suspender
	oneTime     *oneTimeTokens
	counters    *counters
}

func (n *Node) followerRequests() followerRequests {
	return followerRequests{
		state: n.state, set: n.set, replica: n.replica, writer: n.writer,
		suspensions: n.suspensions, oneTime: n.oneTime, counters: n.counters,
	}
}

// followersIssuer is a placeholder issuer name for the per-issuer quota. All revocations from followers count towards
// its quota, because a record does not reveal its real issuer.
const followersIssuer = "followers"

// Write stores a follower's record, and waits for the acknowledgements that the follower has asked for.
func (f followerRequests) Write(ctx context.Context, w *follow.Write) *follow.Receipt {
	receipt, err := f.validateAndSubmit(ctx, w)
	f.counters.countRevokeError(err)
	return follow.ReceiptOf(receipt, err)
}

func (f followerRequests) validateAndSubmit(ctx context.Context, w *follow.Write) (rescind.Receipt, error) {
	start := time.Now()
	if err := f.state.checkAccepting(); err != nil {
		return rescind.Receipt{}, err
	}
	if err := w.Ack.Validate(); err != nil {
		return rescind.Receipt{}, err
	}
	if w.Administrator {
		ctx = rescind.AsAdministrator(ctx)
	}
	if isValidDecision(w.Record) {
		return f.suspensions.decide(ctx, followersIssuer, recordfmt.DecisionOf(w.Record), w.Ack)
	}
	if err := f.checkRecord(w.Record, f.state.now()); err != nil {
		return rescind.Receipt{}, err
	}
	return f.writer.submit(ctx, start, followersIssuer, w.Record, w.Ack)
}

// isValidDecision reports whether r is a suspension or a reinstatement that uses no digest in the first release's
// format.
func isValidDecision(r rescind.Record) bool {
	return recordfmt.IsDecision(r) && !recordfmt.IsLegacy(r) && !recordfmt.IsLegacy(recordfmt.DecisionOf(r).Revocation())
}

// checkRecord refuses a record that this node does not support, that has expired, that would outlive every token, or
// that would cover tokens issued in the future.
func (f followerRequests) checkRecord(r rescind.Record, now time.Time) error {
	retention := f.replica.Retention(rescind.MillisOf(now.Add(-2 * rescind.MaxClockSkew))) // The follower may lag.
	// recordfmt.RoundExpiry can extend a lifetime by this much.
	rounded := retention * 721 / 720
	latest := rescind.MillisOf(now.Add(rounded + 2*rescind.MaxLeeway + rescind.MaxClockSkew))
	switch {
	case !r.Digest.Scope().Valid():
		return &rescind.InvalidError{Field: "scope", Problem: "is unknown to this member; upgrade it"}
	case recordfmt.IsLegacy(r): // Some nodes cannot read the first release's format and would be locked out.
		return &rescind.InvalidError{Field: "digest",
			Problem: "has issuer bits that are reserved for the first release"}
	case r.ExpiresAt > latest:
		return &rescind.InvalidError{Field: "expires_at", Problem: fmt.Sprintf(
			"lies more than the members' maximum token lifetime of %v ahead; set the same one on members and followers",
			retention,
		)}
	case r.Lapsed(rescind.MillisOf(now)):
		return &rescind.InvalidError{
			Field:   "expires_at",
			Problem: "is in the past; an expired token needs no revocation",
		}
	}
	scope := r.Digest.Scope()
	ever := r.IssuedBefore == rescind.Ever && scope != rescind.ScopeSub // Every scope but sub may be revoked for ever.
	_, used := r.Use()
	_, counts := r.Counter()
	narrowed := r.IssuedBefore == rescind.Narrowed && scope == rescind.ScopeJTI
	if !used && !counts && !ever && !narrowed && r.IssuedBefore > rescind.MillisOf(now.Add(2*rescind.MaxClockSkew)) {
		return &rescind.InvalidError{
			Field:   "issued_before",
			Problem: "is in the future, which would also revoke the tokens of later logins",
		}
	}
	return nil
}

// Use consumes a one-time token for a follower, as Node.Consume does for a local caller.
func (f followerRequests) Use(ctx context.Context, u *follow.Use) *follow.Receipt {
	record, err := f.validateAndConsume(ctx, u)
	receipt := follow.Outcome(f.oneTime.countResult(err))
	receipt.Record = record // The follower can then refuse the token at once, without waiting for the feed.
	return receipt
}

func (f followerRequests) validateAndConsume(ctx context.Context, u *follow.Use) (rescind.Record, error) {
	p := pendingUse{start: time.Now(), mode: u.Mode, session: u.Session}
	if !u.Mode.Valid() || len(u.Digests) == 0 || u.Digests[0].Scope() != rescind.ScopeJTI {
		return rescind.Record{}, &rescind.InvalidError{
			Field:   "mode",
			Problem: "or the token's identifier is unknown to this member; upgrade it",
		}
	}
	if err := f.oneTime.checkAccepting(u.Mode); err != nil {
		return rescind.Record{}, err
	}
	p.use, p.legacyDigest = f.oneTime.useAt(f.state.now()), legacyJTI(u.Digests)
	p.record = rescind.Record{Digest: u.Digests[0], IssuedBefore: p.use.IssuedBefore(), ExpiresAt: u.ExpiresAt}
	if err := f.checkRecord(p.record, f.state.now()); err != nil {
		return rescind.Record{}, err
	}
	if err := f.checkUsable(u); err != nil {
		return rescind.Record{}, err
	}
	if counter, ok := claimedCounter(u.Mode, u.Session.Digest, u.IssuedAt, u.ExpiresAt); ok {
		return rescind.Record{}, f.oneTime.strict.claimCounter(ctx, counter)
	}
	if err := f.oneTime.commit(ctx, p); err != nil {
		return rescind.Record{}, err
	}
	return p.record, nil
}

// checkUsable returns an error if the one-time token is consumed or revoked, or if this node is unready or too stale to
// tell. It does the same as Replica.Usable, but works from the token's digests.
func (f followerRequests) checkUsable(u *follow.Use) error {
	// Read the node's readiness and staleness first, and look up the token in the set afterwards. In the opposite order,
	// the node could catch up between the two steps. The result of an outdated lookup would then be treated as current.
	nodeErr := f.replica.Usable(&rescind.Token{}, u.Digests[0])
	for i, d := range u.Digests {
		if i > 0 && d.Scope() == rescind.ScopeJTI {
			d = recordfmt.ToLegacy(d)
		}
		held, found := f.set.InEffect(d)
		if !found || !held.Covers(u.IssuedAt) {
			continue
		}
		if isUse(held) {
			return rescind.ErrConsumed
		}
		return rescind.ErrRevoked
	}
	return nodeErr
}

// legacyJTI returns the token's legacy jti digest, which is the digest as Rescind's first release computed it. A
// follower sends the legacy digest as the second digest with scope jti. legacyJTI returns zero if the list digests
// contains no legacy digest.
func legacyJTI(digests []rescind.Digest) rescind.Digest {
	i := slices.IndexFunc(digests[1:], func(d rescind.Digest) bool { return d.Scope() == rescind.ScopeJTI })
	if i < 0 {
		return rescind.Digest{}
	}
	return digests[1+i]
}
