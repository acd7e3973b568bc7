package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/cluster/internal/store"
	"rescind/filter"
	"rescind/internal/base/retry"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/durable"
)

// OneTime configures strict one-time tokens, which the whole cluster accepts at most once. The NATS servers of
// Config.NATS decide which use of a token is the first, and must have JetStream enabled. The node enables JetStream on
// its embedded server (NATS.Embed). Every node must use the same servers and the same number of buckets.
type OneTime struct {
	// Buckets is the number of key-value buckets that the tokens are spread over. 0 means 4; the maximum is 64.
	Buckets int
	// Replicas is the number of servers that store each bucket: 1, 3 or 5. 0 means 1.
	Replicas int

	// DangerouslyAssumeSync allows NATS servers that are not embedded in a node. Each server must be configured
	// with sync_interval: always, which the node cannot verify. Without that setting, a token can be used a second
	// time after a power failure.
	DangerouslyAssumeSync bool

	// Domain is the JetStream domain of the buckets. Empty means SharedLog.Domain or, if that is not set either, the
	// domain of the servers that the node connects to. If the buckets already exist in those servers' domain, the node
	// keeps using them.
	Domain string
}

// strictClaims enforces one-time tokens in strict mode. Before a node accepts such a token, it claims the token (marks
// it as used) in JetStream buckets that all nodes share. strictClaims guarantees that at most one claim of a token
// succeeds. All methods are safe for concurrent use.
//
// The guarantee holds only if all nodes use the same buckets. If nats.url names two servers that are not clustered,
// each server would allow one use. Every node therefore announces the ID of its buckets in an ordinary replicated
// record, under a key that matches no token. A node that finds a different ID in that record refuses all one-time
// tokens in strict mode until the record expires.
//
// If the buckets do not work, the node reports a warning but stays ready, because revocation checks do not need the
// buckets. All nodes share the buckets, so if nodes became unready instead, one NATS fault would stop every check in
// the cluster.
type strictClaims struct {
	buckets      durable.Buckets
	set          *filter.Set
	records      *recordSet
	writer       *writer
	now          func() time.Time
	log          *slog.Logger
	hasFollowers bool

	announcedAt atomic.Int64 // Monotonic time at which this node last announced its buckets to its peers, or 0.
	// keyIndex selects the record key under which this node announces which JetStream buckets it uses. The index grows
	// when a key becomes unusable; see announcementDigest.
	keyIndex atomic.Uint64

	problem  atomic.Pointer[Reason] // Why the JetStream health probes fail; nil unless they are failing.
	probeNow chan struct{}          // A signal on probeNow cuts the pause between two probes short.
}

func (d Drivers) openStrictClaims(
	cfg Config, natsURL string, set *filter.Set, records *recordSet, w *writer, log *slog.Logger,
) (*strictClaims, error) {
	knows := func(digest rescind.Digest) bool {
		_, found := set.Lookup(digest)
		return found
	}
	options := durable.BucketOptions{NATSURL: natsURL, KeyCheck: cfg.keyCheck(), Knows: knows, Logger: log}
	buckets, err := d.OpenBuckets(cfg, options)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return &strictClaims{
		buckets: buckets, set: set, records: records, writer: w, now: cfg.Now, log: log,
		hasFollowers: cfg.Followers != nil, probeNow: make(chan struct{}, 1),
	}, nil
}

// claim marks a one-time token as used, and returns nil if p is the token's first use in the cluster. If another use
// came first, claim returns rescind.ErrConsumed. It also stores that first use on this node, because the node that
// accepted the first use may have crashed before replicating it.
func (s *strictClaims) claim(ctx context.Context, p pendingUse) error {
	if err := s.confirmSameBuckets(ctx); err != nil {
		return err
	}
	hasWon, firstUse, err := s.claimDigests(ctx, p)
	if err != nil || hasWon {
		return err
	}
	if firstUse != (rescind.Use{}) {
		winner := p.record
		winner.IssuedBefore = firstUse.IssuedBefore()
		s.writer.keepFirstUse(ctx, winner, s.log)
	}
	return rescind.ErrConsumed
}

// claimCounter claims the value of a counter in JetStream, and stores no record. It returns rescind.ErrConsumed if that
// value or a greater one has been claimed before.
func (s *strictClaims) claimCounter(ctx context.Context, counter rescind.Record) error {
	if err := s.confirmSameBuckets(ctx); err != nil {
		return err
	}
	won, err := s.buckets.ClaimCounter(ctx, counter)
	if err == nil && !won {
		return rescind.ErrConsumed
	}
	return err
}

// claimDigests marks a one-time token as used in the JetStream buckets, under the token's digest. Release 0.1
// computed digests differently. While the buckets may hold entries from that release, claimDigests also marks
// the token under the old digest.
func (s *strictClaims) claimDigests(ctx context.Context, p pendingUse) (hasWon bool, winner rescind.Use, err error) {
	bounded, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	both, err := s.hasLegacyClaims(bounded)
	if err != nil {
		return false, rescind.Use{}, notConsumed(err)
	}
	if both && p.legacyDigest == (rescind.Digest{}) {
		return false, rescind.Use{}, fmt.Errorf("%w: the buckets hold tokens that release 0.1 consumed, and the "+
			"follower has not sent the digest of that release; try again, and upgrade the follower if this goes on",
			rescind.ErrNotConsumed)
	}
	hasWon, winner, err = s.buckets.ClaimUse(ctx, p.record.Digest, p.use, p.record.ExpiresAt)
	if err != nil || !hasWon || !both {
		return hasWon, winner, err
	}
	// Also claim the token under the digest that release 0.1 used. It would be unsafe merely to look that
	// digest up, because a lagging JetStream replica may answer the lookup and miss an earlier use.
	hasWon, winner, err = s.buckets.ClaimUse(ctx, p.legacyDigest, p.use, p.record.ExpiresAt)
	if errors.Is(err, rescind.ErrNotConsumed) {
		// The first claim has already consumed the token under its current digest, so the error must not be
		// ErrNotConsumed.
		cause := strings.TrimPrefix(err.Error(), rescind.ErrNotConsumed.Error()+": ")
		err = fmt.Errorf("%w: %s", rescind.ErrUndecided, cause)
	}
	return hasWon, winner, err
}

// notConsumed wraps an error that occurred before the token was claimed.
func notConsumed(err error) error { return fmt.Errorf("%w: %w", rescind.ErrNotConsumed, err) }

// legacyClaimsKey identifies a placeholder record that revokes no token. The record is in the legacy format, which is
// the format of release 0.1.
//
// The placeholder makes a member send the legacy hash key to its followers, because a member sends that key only while
// it holds a legacy record. Followers need the key while the JetStream buckets list one-time tokens that release 0.1
// consumed. A follower must then send each token's legacy digest too, because the member cannot derive it from
// the current digest.
var legacyClaimsKey = rescind.Key{Scope: rescind.ScopeJTI, Issuer: recordfmt.OneTimeStoreIssuer, ID: "legacy claims"}

// hasLegacyClaims reports whether the JetStream buckets may list tokens that release 0.1 consumed. It asks
// the buckets and not the local set, because the buckets can outlive the data directories. If the result is true and
// the node has followers, hasLegacyClaims also stores a placeholder record; see legacyClaimsKey.
func (s *strictClaims) hasLegacyClaims(ctx context.Context) (bool, error) {
	until, err := s.buckets.LegacyUntil(ctx)
	if err != nil || until == 0 || recordfmt.LegacyOver(until, rescind.MillisOf(s.now())) {
		return false, err
	}
	if !s.hasFollowers || s.set.LegacyUntil() >= until {
		return true, nil
	}
	record := rescind.Record{Digest: recordfmt.ToLegacy(s.set.Digest(legacyClaimsKey)), ExpiresAt: until}
	record, _ = s.records.merge(record)
	return true, s.writer.persist(ctx, time.Now(), record, localWrite)
}

const (
	announcementLifetime = 10 * time.Minute // The lifetime of the record that says which JetStream buckets a node uses.
	announceEvery        = time.Minute      // A node renews the record that names its JetStream buckets this often.
)

// announcementKey returns one of the record keys under which nodes announce which JetStream buckets they use. The key
// cannot match a real token, because its issuer is in the reserved domain "invalid".
func announcementKey(index uint64) rescind.Key {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: recordfmt.OneTimeStoreIssuer, ID: "store"}
	if index > 0 {
		key.ID += fmt.Sprint(" ", index)
	}
	return key
}

// announcementDigest returns the digest of the record in which nodes announce which JetStream buckets they use.
//
// Anyone with the cluster key could forge that record with false buckets and a distant expiry. Records cannot be
// undone, so the forgery would block strict mode until it expires. If the record expires later than a real announcement
// could, the node therefore moves on to the next announcementKey.
func (s *strictClaims) announcementDigest() rescind.Digest {
	for {
		index := s.keyIndex.Load()
		d := s.set.Digest(announcementKey(index))
		held, found := s.set.Lookup(d)
		if !found || held.ExpiresAt <= rescind.MillisOf(s.now().Add(announcementLifetime+rescind.MaxClockSkew)) {
			return d
		}
		if s.keyIndex.CompareAndSwap(index, index+1) {
			s.announcedAt.Store(0) // Announce again under the new key.
		}
	}
}

// confirmSameBuckets checks that all nodes use the same JetStream buckets. Each node announces its buckets in a
// replicated record, and this call renews that announcement when it is due. The call fails if another node has recently
// announced different buckets, or if no majority acknowledges this node's announcement.
func (s *strictClaims) confirmSameBuckets(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	id, err := s.buckets.Identity(ctx)
	if err != nil {
		return notConsumed(err)
	}
	if err := s.checkAnnounced(id); err != nil {
		return notConsumed(err)
	}
	now := steady()
	if last := time.Duration(s.announcedAt.Load()); last != 0 && now-last < announceEvery {
		return nil
	}
	// The announcement bypasses the set's size limit, because it is only one record.
	until := rescind.MillisOf(s.now().Add(announcementLifetime))
	record, _ := s.set.Merge(rescind.Record{Digest: s.announcementDigest(), IssuedBefore: id, ExpiresAt: until})
	w := s.writer.newWaiter(time.Now(), s.writer.requirementsOf(announcementWrite, rescind.AckDefault))
	if err := s.writer.propose(ctx, record, w); err != nil {
		return err
	}
	if err := s.writer.await(ctx, w); err != nil {
		return fmt.Errorf("%w: too few nodes have confirmed which JetStream store decides on one-time tokens: "+
			"%w", rescind.ErrNotConsumed, err)
	}
	s.announcedAt.Store(int64(now))
	if err := s.checkAnnounced(id); err != nil {
		return notConsumed(err)
	}
	return nil
}

// checkAnnounced returns an error if an unexpired announcement shows that a node uses different JetStream buckets.
// id identifies the buckets that this node uses.
func (s *strictClaims) checkAnnounced(id rescind.Millis) error {
	held, found := s.set.Lookup(s.announcementDigest())
	if !found || held.IssuedBefore == id || held.ExpiresAt < rescind.MillisOf(s.now()) {
		return nil
	}
	return fmt.Errorf("another node uses a different JetStream store (%x; this node uses %x): nats.url "+
		"(in Go: cluster.Config.NATS.URL) must name the same server or NATS cluster on all nodes; if the buckets were "+
		"recreated, wait for %v",
		held.IssuedBefore, id, announcementLifetime)
}

const (
	probeEvery = 30 * time.Second // The pause between two health probes of JetStream while they succeed.
	probeRetry = time.Second      // The shortest pause between two health probes.

	// probePatience is how long probes may fail for a temporary reason, such as a JetStream leader election, before
	// the node reports the problem.
	probePatience = 4 * time.Second
)

// warnings returns a Reason for Status while the health probes of the JetStream buckets fail.
func (o *oneTimeTokens) warnings() []Reason {
	if o.buckets == nil {
		return nil
	}
	if problem := o.buckets.problem.Load(); problem != nil {
		return []Reason{*problem}
	}
	return nil
}

// probeContinuously checks that the JetStream buckets work, from when ready is closed until ctx ends. The probes start
// before any one-time token is presented, for two reasons. First, the initial read of existing buckets can take longer
// than a request may wait. Second, if the buckets hold tokens from release 0.1, followers need that
// release's hash key in advance, and a probe causes the key to be sent.
func (s *strictClaims) probeContinuously(ctx context.Context, ready <-chan struct{}) {
	select {
	case <-ready:
	case <-ctx.Done():
		return
	}
	for lastWorked := steady(); ; {
		err := s.probe(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			if s.problem.Swap(nil) != nil {
				s.log.Info("strict one-time tokens work again")
			}
		case s.buckets.NeedsOperator(err) || steady()-lastWorked >= probePatience:
			reason := store.Because(ReasonStrictUnusable, "strict one-time tokens cannot be used: %v", err)
			if s.problem.Swap(&reason) == nil {
				s.log.Warn("strict one-time tokens cannot be used; the node keeps trying", "error", err)
			}
		}
		retry.Pause(ctx, probeRetry)
		if err == nil {
			retry.PauseUnless(ctx, retry.Jitter(probeEvery), s.probeNow)
			lastWorked = steady()
		}
	}
}

func (s *strictClaims) probe(ctx context.Context) error {
	if err := s.buckets.Probe(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	if _, err := s.hasLegacyClaims(ctx); err != nil {
		return err
	}
	id, err := s.buckets.Identity(ctx)
	if err != nil {
		return err
	}
	return s.checkAnnounced(id)
}

// storesUses is false, because a bucket's entry does not reach the other nodes' lists.
func (*strictClaims) storesUses() bool { return false }
