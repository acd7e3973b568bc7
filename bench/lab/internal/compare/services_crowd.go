package compare

// This file has the trial of lab services with many followers.

import (
	"context"
	"fmt"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/follow/follower"
)

// measureCrowd adds followers in this process until the login service has b.followers, and repeats the logouts.
func (b *servicesBench) measureCrowd(ctx context.Context, f *fixture.Fixture) error {
	s := serviceSystem{logins: b.system.logins}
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

// awaitLease waits until the follower has a fresh lease.
func awaitLease(ctx context.Context, node *follower.Node) error {
	return measure.WaitUntil(ctx, func() bool {
		return node.Promise() == nil && node.Check(rescind.Token{}) == rescind.Valid && node.Promise() == nil
	})
}
