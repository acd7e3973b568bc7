package cluster

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"net"
	"strings"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/internal/recordfmt"
)

// Followers configures the feed, by which nodes that only check tokens hold the
// revocations without being members. Zero values mean the defaults.
type Followers struct {
	Listen string // host:port of the feed, TCP; port 0 picks one
	stream.Limits
}

func (c Config) checkFollowers() error {
	f := c.Followers
	switch {
	case f == nil:
		return nil
	case f.Listen == "":
		return errors.New("cluster: Config.Followers.Listen is empty; name the host:port that followers connect to")
	}
	if _, err := f.Resolved(); err != nil {
		return fmt.Errorf("cluster: Config.Followers: %w", err)
	}
	return nil
}

// listenToFollowers starts the feed, if there is to be one.
func (n *Node) listenToFollowers() error {
	f := n.cfg.Followers
	if f == nil {
		return nil
	}
	limits, err := f.Resolved()
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", f.Listen)
	if err != nil {
		return fmt.Errorf("listen for followers: %w", err)
	}
	n.feed = follow.NewFeed(follow.FeedConfig{
		Name: n.cfg.Name, Tell: n.tellFollowers, Set: n.set, LegacyKey: n.set.LegacyKey, Snapshots: limits.Snapshots,
	})
	keys := stream.DeriveKeys(n.cfg.Key, n.cfg.Cluster)
	n.readerTokens = keys.ReaderTokens()
	n.followers, err = stream.Serve(l, stream.ServerConfig{
		Feed: n.feed, Keys: keys, Members: forFollowers{n},
		Steady: steady, Wall: func() rescind.Millis { return rescind.MillisOf(n.cfg.Now()) },
		Limits: limits, Logger: n.log,
	})
	if err != nil {
		return fmt.Errorf("accept followers: %w", err)
	}
	return nil
}

func (n *Node) closeFollowers() error {
	if n.followers == nil {
		return nil
	}
	if err := n.followers.Close(); err != nil {
		return fmt.Errorf("redirect followers: %w", err)
	}
	return nil
}

// FollowAddr returns the address that followers connect to, or "" if none may.
func (n *Node) FollowAddr() string {
	if n.followers == nil {
		return ""
	}
	return n.followers.Addr().String()
}

// Feed returns the feed that followers of this node read, and the tokens that allow programs
// to read it over HTTP ([rescind/httpapi/feed]). The feed is nil if the node takes no
// followers.
func (n *Node) Feed() (feed *follow.Feed, tokens []string) { return n.feed, n.readerTokens }

func (n *Node) followStats() *stream.Stats {
	if n.followers == nil {
		return nil
	}
	stats := n.followers.Stats()
	return &stats
}

// passOn gives followers records that are in the set, whether that knew them or not: a
// follower may lack what this node got twice.
func (n *Node) passOn(records ...rescind.Record) {
	if n.feed != nil {
		n.feed.Append(records...)
	}
}

// feedFollowers states what followers may take for held. All of it is in the feed:
// work has put it there.
func (l *loop) feedFollowers(v *view) {
	if l.node.feed != nil && v.synced {
		l.node.feed.Describe(l.node.describe(v))
		// What the shared log brings has no order in which streams could be resumed.
		l.node.feed.Publish(l.core.Held(), l.core.Gapless() && l.node.shared == nil)
	}
}

// describe returns what followers take from this member: the cluster's identity and its limits.
func (n *Node) describe(v *view) follow.Cluster {
	c := follow.Cluster{
		ID: v.identity, Named: n.named(), Traits: []uint64{n.store.Identity().Origin}, Reachable: 1,
		MaxLifetime:    n.cfg.MaxLifetime,
		MaxRevocations: uint64(n.policy.Load().MaxRevocations), // #nosec G115 -- positive
	}
	if v.identity != "" {
		id := fnv.New64a()
		id.Write([]byte(v.identity))
		c.Traits = append(c.Traits, id.Sum64())
	}
	if n.shared != nil {
		c.Traits = append(c.Traits, n.shared.StreamID())
	}
	for _, m := range v.members {
		if m.Alive && !m.Left {
			c.Reachable++
		}
	}
	return c
}

// tellFollowers returns what this node says of itself.
func (n *Node) tellFollowers() follow.Told {
	told := follow.Told{Members: []string{n.cfg.Name}}
	s := n.Staleness() // what it speaks of is in the feed: the loop publishes it afterwards
	told.Known, told.Bound = s.Known && n.ready.Load() && !n.clockOff.Load(), s.Bound
	if at, trusted := n.lapsing(); trusted {
		told.Lapsing = at
	}
	if n.named() {
		told.Members = n.cfg.Members
		if v := n.view.Load(); v != nil && v.quorum != nil {
			told.Members = v.quorum.Names
		}
		list := fnv.New64a()
		list.Write([]byte(strings.Join(told.Members, "\x00")))
		told.Kind = max(1, list.Sum64())
		return told
	}
	if v := n.view.Load(); v != nil {
		for _, m := range v.members {
			if m.Counts && !m.Left {
				told.Members = append(told.Members, m.Name)
			}
		}
	}
	return told
}

// forFollowers makes durable what followers revoke and use up.
type forFollowers struct{ n *Node }

// Write makes a record durable. What its times may be is what Revoke allows.
func (f forFollowers) Write(ctx context.Context, w *follow.Write) *follow.Receipt {
	receipt, err := f.write(ctx, w)
	if err != nil && !errors.Is(err, rescind.ErrUnconfirmed) {
		f.n.counters.revokeRefused.count(err)
	}
	return follow.ReceiptOf(receipt, err)
}

func (f forFollowers) write(ctx context.Context, w *follow.Write) (rescind.Receipt, error) {
	start := time.Now()
	if err := f.n.accepting(); err != nil {
		return rescind.Receipt{}, err
	}
	if err := w.Ack.Validate(); err != nil {
		return rescind.Receipt{}, err
	}
	if w.Administrator {
		ctx = rescind.AsAdministrator(ctx)
	}
	if recordfmt.IsDecision(w.Record) && !recordfmt.IsLegacy(w.Record) && !recordfmt.IsLegacy(recordfmt.DecisionOf(w.Record).Revocation()) {
		return f.n.decide(ctx, fromFollowers, recordfmt.DecisionOf(w.Record), w.Ack)
	}
	if err := f.checkTimes(w.Record, f.n.cfg.Now()); err != nil {
		return rescind.Receipt{}, err
	}
	return f.n.keep(ctx, start, fromFollowers, w.Record, w.Ack)
}

// fromFollowers stands for the issuer of all that followers revoke: a record does not
// tell whose it is, so they share the place of one.
const fromFollowers = "followers"

// checkTimes refuses what would live longer than any token, or cover those of tomorrow.
func (f forFollowers) checkTimes(r rescind.Record, now time.Time) error {
	rounded := f.n.cfg.MaxLifetime * 721 / 720 // see layout.RoundExpiry
	most := rescind.MillisOf(now.Add(rounded + 2*rescind.MaxLeeway + rescind.MaxClockSkew))
	switch {
	case !r.Digest.Scope().Valid():
		return &rescind.InvalidError{Field: "scope", Problem: "is unknown to this member; upgrade it"}
	case recordfmt.IsLegacy(r): // storing a legacy record would shut out the nodes of earlier releases
		return &rescind.InvalidError{Field: "digest",
			Problem: "has issuer bits that are reserved for the first release"}
	case r.ExpiresAt > most:
		return &rescind.InvalidError{Field: "expires_at", Problem: fmt.Sprintf(
			"lies more than the members' maximum token lifetime of %v ahead; set the same one on members and followers",
			f.n.cfg.MaxLifetime,
		)}
	case r.Lapsed(rescind.MillisOf(now)):
		return &rescind.InvalidError{
			Field:   "expires_at",
			Problem: "is in the past; an expired token needs no revocation",
		}
	}
	scope := r.Digest.Scope()
	ever := r.IssuedBefore == rescind.Ever && scope != rescind.ScopeSub // as an issuer that is withdrawn
	if _, used := r.Use(); !used && !ever && r.IssuedBefore > rescind.MillisOf(now.Add(2*rescind.MaxClockSkew)) {
		return &rescind.InvalidError{
			Field:   "issued_before",
			Problem: "is in the future, which would also revoke the tokens of later logins",
		}
	}
	return nil
}

// Use uses up a one-time token, as Node.Consume does.
func (f forFollowers) Use(ctx context.Context, u *follow.Use) *follow.Receipt {
	record, err := f.use(ctx, u)
	receipt := follow.Outcome(f.n.countUse(err))
	receipt.Record = record // the follower needs it at once, to refuse the token itself
	return receipt
}

func (f forFollowers) use(ctx context.Context, u *follow.Use) (record rescind.Record, err error) {
	n, start := f.n, time.Now()
	switch {
	case !u.Mode.Valid() || len(u.Digests) == 0 || u.Digests[0].Scope() != rescind.ScopeJTI:
		return record, &rescind.InvalidError{
			Field:   "mode",
			Problem: "or the token's identifier is unknown to this member; upgrade it",
		}
	case u.Mode == rescind.Strict && n.onetime == nil:
		return record, rescind.ErrStrictOff
	}
	if err := f.n.accepting(); err != nil {
		return record, err
	}
	use := rescind.Use{At: rescind.MillisOf(n.cfg.Now()), Node: n.useNode()}
	used := rescind.Record{Digest: u.Digests[0], IssuedBefore: use.IssuedBefore(), ExpiresAt: u.ExpiresAt}
	if err := f.checkTimes(used, f.n.cfg.Now()); err != nil {
		return record, err
	}
	if err := f.usable(u); err != nil {
		return record, err
	}
	session := u.Session
	if !n.cfg.RevokeDoubleUsed {
		session = rescind.Record{}
	}
	if err := n.useUp(ctx, start, used, legacyJTI(u.Digests), use, session, u.Mode); err != nil {
		return record, err
	}
	return used, nil
}

// usable is Node.usable for a token of which only digests are known.
func (f forFollowers) usable(u *follow.Use) error {
	able := f.n.usable(rescind.Token{}, u.Digests[0]) // before the set is asked, see Check
	for i, d := range u.Digests {
		if i > 0 && d.Scope() == rescind.ScopeJTI {
			d = recordfmt.ToLegacy(d)
		}
		held, found := f.n.set.InEffect(d)
		if !found || !held.Covers(u.IssuedAt) {
			continue
		}
		if _, used := held.Use(); used {
			return rescind.ErrConsumed
		}
		return rescind.ErrRevoked
	}
	return able
}
