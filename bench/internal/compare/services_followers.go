package compare

// This file has the trial of lab services that measures what followers cost the network and the database. All nodes
// run in the benchmark's process.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/testing/netfault"
)

// missedLogouts is how many logouts a follower misses before it reconnects.
const missedLogouts = 100

// followerTrial is one parent with one follower, whose bytes a link counts.
type followerTrial struct {
	*servicesBench
	db       *database
	key      string
	parent   *cluster.Node
	link     *netfault.Link
	follower *follower.Node
	revoked  int // The list has this many records.
	record   func(label, figure string, value float64)
}

func (b *servicesBench) measureFollowers(ctx context.Context, f *fixture.Fixture) (err error) {
	t := &followerTrial{servicesBench: b}
	if t.db, err = newDatabase(ctx, f, b.r); err != nil {
		return err
	}
	if t.key, err = followerKey(t.db); err != nil {
		return err
	}
	if t.link, err = netfault.NewLink(netfault.Config{}); err != nil {
		return err
	}
	f.Defer(t.link.Close)
	if err := t.startParent(ctx, f); err != nil {
		return err
	}
	if t.follower, err = t.startFollower(ctx, f, t.link.Addr()); err != nil {
		return err
	}

	t.record = b.r.List("What followers cost; bytes include TLS, but not the headers of TCP and IP", "services.")
	if err := fixture.With("", func(f *fixture.Fixture) error { return t.measureIdle(ctx, f) }); err != nil {
		return err
	}
	if err := t.measureReconnect(ctx, f, "small", b.records/10); err != nil {
		return err
	}
	return t.measureReconnect(ctx, f, "large", b.records)
}

func (t *followerTrial) startParent(ctx context.Context, f *fixture.Fixture) (err error) {
	variables := slices.Concat(t.db.environ, []string{"RESCIND_GOSSIP_OFF=true", "RESCIND_FOLLOW_LISTEN=127.0.0.1:0"})
	if t.parent, err = startNode(ctx, f, variables); err != nil {
		return err
	}
	t.link.Lead(t.parent.FollowAddr())
	return nil
}

func (t *followerTrial) startFollower(ctx context.Context, f *fixture.Fixture, addr string) (*follower.Node, error) {
	node, err := follower.Start(follower.Config{Parents: []string{addr}, Key: t.key, Leases: true, Logger: fixture.Quiet})
	if err != nil {
		return nil, err
	}
	f.DeferErr(node.Close)
	return node, awaitLease(ctx, node)
}

// awaitLease waits until the follower has a fresh lease.
func awaitLease(ctx context.Context, node *follower.Node) error {
	return measure.WaitUntil(ctx, func() bool {
		return node.Promise() == nil && node.Check(rescind.Token{}) == rescind.Valid && node.Promise() == nil
	})
}

func (t *followerTrial) bytes() int64 { return t.link.There.Bytes() + t.link.Back.Bytes() }

func (t *followerTrial) measureIdle(ctx context.Context, f *fixture.Fixture) error {
	measure.Sleep(ctx, 2*time.Second) // The parent finishes the maintenance of its start.
	bytes, queries := t.watch(ctx)
	t.record("an idle follower, bytes a second", "idle.bytes_per_second", bytes)
	t.record("the parent's statements a second, with 1 follower", "one.statements_per_second", queries)

	for range t.followers - 1 {
		if _, err := t.startFollower(ctx, f, t.link.Addr()); err != nil {
			return err
		}
	}
	_, queries = t.watch(ctx)
	t.record(fmt.Sprintf("with %d followers", t.followers), "many.statements_per_second", queries)
	return t.measureOutage(ctx)
}

// measureOutage counts the connections with which the followers look for a better parent while the database is down.
func (t *followerTrial) measureOutage(ctx context.Context) error {
	before := t.link.Connections()
	t.db.server.Crash()
	outage := 3 * t.idle
	measure.Sleep(ctx, outage)
	rate := float64(t.link.Connections()-before) / outage.Seconds()
	t.record("their connections a second, while the database is down", "outage.connections_per_second", rate)

	if err := t.db.server.Start(ctx); err != nil {
		return err
	}
	return awaitLease(ctx, t.follower)
}

// watch returns the link's bytes and the parent's statements, each for a second.
func (t *followerTrial) watch(ctx context.Context) (bytes, queries float64) {
	bytesBefore := t.bytes()
	queriesBefore := statements.Load()
	measure.Sleep(ctx, t.idle)
	seconds := t.idle.Seconds()
	return float64(t.bytes()-bytesBefore) / seconds, float64(statements.Load()-queriesBefore) / seconds
}

// measureReconnect grows the list, and then replaces the parent by one that has just started.
func (t *followerTrial) measureReconnect(ctx context.Context, f *fixture.Fixture, key string, records int) error {
	if err := t.revoke(ctx, nodeapi.ForImport, max(records-t.revoked, 0)); err != nil {
		return err
	}
	measure.Sleep(ctx, time.Second) // The follower gets a lease that names the import's last row.
	if err := awaitLease(ctx, t.follower); err != nil {
		return err
	}

	t.link.Break()
	if err := t.revoke(ctx, nodeapi.ForLogout, missedLogouts); err != nil {
		return err
	}
	if err := t.parent.Close(); err != nil {
		return err
	}
	if err := t.startParent(ctx, f); err != nil {
		return err
	}

	before := t.bytes()
	t.link.Restore()
	if err := awaitLease(ctx, t.follower); err != nil {
		return err
	}
	label := fmt.Sprintf("bytes of a reconnect that has missed %d of %d records", missedLogouts, records)
	t.record(label, "reconnect."+key+".bytes", float64(t.bytes()-before))

	held := t.follower.Status().Revocations[rescind.ScopeJTI]
	if all := t.parent.Status().Revocations[rescind.ScopeJTI]; held < max(all, t.revoked) {
		return fmt.Errorf("after its reconnect, the follower has %d of %d records", held, all)
	}
	return nil
}

func (t *followerTrial) revoke(ctx context.Context, purpose nodeapi.Purpose, count int) error {
	first := t.revoked
	t.revoked += count
	return measure.Parallel(ctx, 1024, count, func(i int) error {
		key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: fixture.Issuer, ID: fixture.TokenID(uint64(first + i))}
		_, err := t.parent.Revoke(ctx, rescind.Revocation{Key: key, Purpose: purpose}, rescind.AckDefault)
		return err
	})
}
