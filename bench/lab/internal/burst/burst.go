// Package burst lets many clients of package guard/sessions refresh together, while other users log out.
//
// The replicas are processes of bench/internal/sessionapp, and the clients use HTTP.
package burst

import (
	"context"
	"errors"
	"flag"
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

// benchmark is one run of lab burst.
type benchmark struct {
	r *report.Result

	server          string
	usesAuto        bool
	rounds, clients int
	within          time.Duration

	contenders []*contender
}

// Run is lab burst. It fails if a replica accepts a logged-out token.
func Run(ctx context.Context, args []string, r *report.Result) error {
	b := &benchmark{r: r}
	if err := b.parse(args); err != nil {
		return err
	}
	r.Title = "A burst of refreshes"

	return fixture.With("", func(f *fixture.Fixture) error {
		if err := b.setUp(ctx, f); err != nil {
			return err
		}
		var steps report.Steps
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
	fs.StringVar(&b.server, "server", string(sqltest.Postgres), "the database server: postgres or mariadb")
	fs.BoolVar(&b.usesAuto, "auto", false, "use package auto with gossip, and not sqlguard")
	fs.IntVar(&b.rounds, "rounds", 5, "rounds; the tables show the median of each time")
	fs.IntVar(&b.clients, "clients", 2000, "clients that refresh in a burst")
	fs.DurationVar(&b.within, "within", 2*time.Second, "the time over which a burst is spread")
	if err := b.r.Parse(fs, args); err != nil {
		return err
	}

	switch kind := sqltest.Kind(b.server); {
	case kind != sqltest.Postgres && kind != sqltest.MariaDB:
		return errors.New("use --server with postgres or mariadb")
	case min(b.rounds, b.clients) < 1 || b.within <= 0:
		return errors.New("use positive values for --rounds, --clients and --within")
	}
	return nil
}

// setUp builds the program, and starts the server and the contenders. Everything closes with f.
func (b *benchmark) setUp(ctx context.Context, f *fixture.Fixture) error {
	current := filepath.Join(f.Dir, "current")
	if err := proc.Build(ctx, "rescind/"+appDir, current); err != nil {
		return err
	}

	for _, p := range pools {
		b.contenders = append(b.contenders, &contender{key: p.key + ".current", name: p.name, program: current, pool: p})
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
