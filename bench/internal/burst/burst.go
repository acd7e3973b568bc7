// Package burst is bench burst. It lets many clients of package guard/sessions refresh together, while other users log
// out. It also times single logins and refreshes. An earlier release takes turns with this source tree.
//
// The replicas are processes of bench/internal/sessionapp, and the clients use HTTP.
package burst

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

const appDir = "bench/internal/sessionapp"

// pool holds the settings of a replica's sql.DB.
type pool struct {
	key, name  string // These name the pool in figures and in tables.
	open, idle int
}

var pools = []pool{
	{key: "advised", name: "pool of 4", open: 4, idle: 4},
	{key: "large", name: "pool of 10, 2 idle", open: 10, idle: 2},
}

const (
	// unreservedRelease gives sessions the whole pool. Later releases reserve listConnections for the list.
	unreservedRelease = "567f58ba"
	listConnections   = 2
)

// benchmark is one run of bench burst.
type benchmark struct {
	r *report.Result

	baseline, server       string
	usesAuto               bool
	rounds, clients, calls int
	within                 time.Duration

	contenders []*contender
}

// Run is bench burst. It fails if this source tree accepts a logged-out token.
func Run(ctx context.Context, args []string, r *report.Result) error {
	b := &benchmark{r: r}
	if err := b.parse(args); err != nil {
		return err
	}
	r.Title = "A burst of refreshes, compared with an earlier release"

	return fixture.With("", func(f *fixture.Fixture) error {
		if err := b.setUp(ctx, f); err != nil {
			return err
		}
		var steps report.Steps
		steps.Add("single calls", func() error { return b.timeSingleCalls(ctx) })
		for _, c := range b.contenders {
			steps.Add(c.name, func() error { return b.timeBurst(ctx, c, "spread", b.within) })
		}
		for _, c := range b.contenders {
			steps.Add(c.name+", at once", func() error { return b.timeBurst(ctx, c, "once", 0) })
		}
		if err := r.Interleave(ctx, b.rounds, steps); err != nil {
			return err
		}

		b.showTimes()
		return b.showCounts()
	})
}

func (b *benchmark) parse(args []string) error {
	fs := flag.NewFlagSet("burst", flag.ContinueOnError)
	fs.StringVar(&b.baseline, "baseline", unreservedRelease, "the `commit` to compare with; empty for none")
	fs.StringVar(&b.server, "server", string(sqltest.Postgres), "the database server: postgres or mariadb")
	fs.BoolVar(&b.usesAuto, "auto", false, "use package auto with gossip, and not sqlguard")
	fs.IntVar(&b.rounds, "rounds", 5, "rounds; the tables show the median of each time")
	fs.IntVar(&b.clients, "clients", 2000, "clients that refresh in a burst")
	fs.DurationVar(&b.within, "within", 2*time.Second, "the time over which a burst is spread")
	fs.IntVar(&b.calls, "calls", 200, "single logins and refreshes in a round")
	if err := b.r.Parse(fs, args); err != nil {
		return err
	}

	switch kind := sqltest.Kind(b.server); {
	case kind != sqltest.Postgres && kind != sqltest.MariaDB:
		return errors.New("use --server with postgres or mariadb")
	case min(b.rounds, b.clients, b.calls) < 1 || b.within <= 0:
		return errors.New("use positive values for --rounds, --clients, --calls and --within")
	}
	return nil
}

// setUp builds the programs, and starts the server and the contenders. Everything closes with f.
func (b *benchmark) setUp(ctx context.Context, f *fixture.Fixture) error {
	current := filepath.Join(f.Dir, "current")
	baseline := filepath.Join(f.Dir, "baseline")
	if b.baseline != "" {
		if err := proc.BuildAgainst(ctx, b.baseline, appDir+"/main.go", baseline); err != nil {
			return fmt.Errorf("--baseline: %w", err)
		}
	}
	if err := proc.Build(ctx, "rescind/"+appDir, current); err != nil {
		return err
	}

	for _, p := range pools {
		b.contenders = append(b.contenders, &contender{key: p.key + ".current", name: p.name, program: current, pool: p})
		if b.baseline == "" {
			continue
		}
		if b.baseline == unreservedRelease {
			p.open -= listConnections
		}
		b.contenders = append(b.contenders, &contender{
			key:        p.key + ".baseline",
			name:       fmt.Sprintf("%s, pool of %d", b.baseline, p.open),
			program:    baseline,
			pool:       p,
			isBaseline: true,
		})
	}

	server, err := sqltest.Start(sqltest.Kind(b.server))
	if err != nil {
		return err
	}
	f.Defer(server.Stop)
	for _, c := range b.contenders {
		if err := c.start(ctx, f, server, b.usesAuto); err != nil {
			return err
		}
	}
	return nil
}
