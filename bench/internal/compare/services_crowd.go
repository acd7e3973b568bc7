package compare

// This file has the trials of lab services that strain the login service: a loop of bans, and many followers.

import (
	"context"
	"fmt"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/follow/follower"
)

// compareBans bans users one after the other, at a further login replica and in a Redis that syncs each write.
func (b *servicesBench) compareBans(ctx context.Context, f *fixture.Fixture) error {
	environ, err := replicaVariables(b.login.db.environ, true)
	if err != nil {
		return err
	}
	g, err := openGuard(ctx, f, b.signer, environ)
	if err != nil {
		return err
	}
	measure.Sleep(ctx, settleFor)

	record := b.r.List(fmt.Sprintf("A loop of %d bans, s", b.bans), "services.")
	b.system(rescindKey).ban = g.Suspend
	for _, s := range []*serviceSystem{b.system(rescindKey), b.system(syncedRedisKey)} {
		began := time.Now()
		for i := range b.bans {
			if err := s.ban(ctx, fmt.Sprint("banned-", i)); err != nil {
				return err
			}
		}
		record(s.name, s.key+".bans_s", time.Since(began).Seconds())
	}
	return nil
}

// measureCrowd adds followers in this process until the login service has b.followers, and repeats the logouts.
func (b *servicesBench) measureCrowd(ctx context.Context, f *fixture.Fixture) error {
	s := serviceSystem{key: rescindKey, logins: b.system(rescindKey).logins}
	for i := range b.followers - serviceReplicas - 1 {
		parent := b.login.parents[i%loginReplicas]
		cfg := follower.Config{Parents: []string{parent}, Key: b.login.key, Leases: true, Logger: fixture.Quiet}
		node, err := follower.Start(cfg)
		if err != nil {
			return err
		}
		f.DeferErr(node.Close)
		if err := awaitLease(ctx, node); err != nil {
			return err
		}
		s.crowd = append(s.crowd, node)
	}

	grid := report.Grid{
		Title:   fmt.Sprintf("The same with %d followers", b.followers),
		Prefix:  "services.rescind.*.",
		Columns: nextColumns[:4],
		Caption: "The further followers share the benchmark's process. Their checks of the token after each logout take " +
			"the place of the requests over HTTP.",
	}
	for _, load := range b.crowdLoads() {
		grid.Row(load.name, load.key)
		if err := b.measureNext(ctx, &s, load); err != nil {
			return err
		}
	}
	b.r.Grid(grid)
	return nil
}

func (b *servicesBench) crowdLoads() []serviceLoad {
	calm := max(b.rate/5, 1)
	return []serviceLoad{
		{key: "crowd", name: fmt.Sprintf("%d a second", calm), rate: calm},
		{key: "crowd_peak", name: fmt.Sprintf("%d a second", b.rate), rate: b.rate},
	}
}
