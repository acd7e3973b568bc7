package compare

// This file has the trial of lab replicas that measures the database's tables after many refreshes.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/cluster"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/tokens/rotation"
)

const (
	refreshSessions = 10_000

	// restTimeout covers two compactions, each of which deletes rows a minute after its copy.
	restTimeout = 3 * time.Minute

	sizeOfRows = `SELECT (SELECT sum(pg_column_size(t)) FROM rescind_log t) +
		(SELECT sum(pg_column_size(t)) FROM rescind_clusters t) + (SELECT sum(pg_column_size(t)) FROM rescind_peers t)`
	sizeOfFiles = `SELECT sum(pg_total_relation_size(oid)) FROM pg_class WHERE relkind = 'r' AND relname LIKE 'rescind%'`
)

// measureRefreshes refreshes the sessions at one replica, and waits until the log is too small to be compacted again.
func (b *replicasBench) measureRefreshes(ctx context.Context, f *fixture.Fixture) error {
	const prefix = databasePrefix + "refresh."
	db, err := newDatabase(ctx, f, b.r)
	if err != nil {
		return err
	}
	environ, _ := replicaVariables(db.environ, false) // Only gossip needs an address.
	node, err := startNode(ctx, f, environ)
	if err != nil {
		return err
	}
	began, free, passes := time.Now(), node.FreeCapacity(), b.refreshes/refreshSessions
	for pass := range passes {
		at := began.Add(time.Duration(pass-passes) * 2 * time.Minute)
		err := measure.Parallel(ctx, 1024, refreshSessions, func(i int) error { return refresh(ctx, node, i, at) })
		if err != nil {
			return err
		}
	}
	b.r.Set(prefix+"per_second", float64(b.refreshes)/time.Since(began).Seconds())
	list := recordfmt.Size * b.r.Set(prefix+"records", float64(free-node.FreeCapacity()))
	set := func(key string, bytes float64) {
		b.r.Set(prefix+key+".mb", bytes/1e6)
		b.r.Set(prefix+key+".ratio.list", bytes/list)
	}
	set("list", list)
	for began = time.Now(); ; measure.Sleep(ctx, 2*time.Second) {
		rows, err := db.number(ctx, sizeOfRows)
		if err != nil {
			return err
		}
		if rows <= 2*list || time.Since(began) > restTimeout {
			set("rows", rows)
			b.r.Set(prefix+"rest_s", time.Since(began).Seconds())
			break
		}
	}
	for _, step := range [][2]string{{"files", "VACUUM"}, {"rewritten", "VACUUM FULL"}} {
		_, err1 := db.admin.Exec(ctx, step[1])
		bytes, err2 := db.number(ctx, sizeOfFiles)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		set(step[0], bytes)
	}
	if err := (postgresTable{db.admin}).fill(ctx, b.refreshes); err != nil {
		return err
	}
	bytes, err := db.number(ctx, "SELECT pg_total_relation_size('revoked_tokens')")
	if err == nil {
		set("blacklist", bytes)
	}
	return err
}

// refresh stores what Guard.Rotate stores if a session uses its token at the given time. Rotate reads the machine's
// clock, and would need a minute between two refreshes of a session.
func refresh(ctx context.Context, node *cluster.Node, session int, at time.Time) error {
	issued := rescind.MillisOf(at.Add(-2 * time.Minute))
	token := rotation.Token{
		Issuers: []string{fixture.Issuer}, Sessions: []string{fmt.Sprint(rescind.DerivedIDPrefix, session)},
		ID: fmt.Sprint(session, "-", issued), Stated: issued, Minted: issued, Dated: issued,
	}
	plan := token.Plan(node, rotation.Options{
		Now: rescind.MillisOf(at), ExpiresAt: time.Now().Add(fixture.TokenLifetime), StartsCounters: true,
	})
	if plan.Retire == nil {
		return errors.New("a new refresh token counts as used")
	}
	rotator := nodeapi.WithPurpose(node, nodeapi.ForRotation)
	if err := nodeapi.StoreBefore(ctx, rotator, plan.Before); err != nil {
		return err
	}
	_, err := rotator.Revoke(ctx, *plan.Retire, rescind.AckDefault)
	return err
}
