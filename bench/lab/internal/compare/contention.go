package compare

// This file has lab contention, in which replicas compete for the end of the log in one database.

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/sqltest"
)

// logoutStore is one way to store logouts in the database.
type logoutStore struct {
	key, name string // These name the store in figures and in tables.
	list      string
	hasGossip bool
}

var logoutStores = []logoutStore{
	{key: "sql", name: "Rescind", list: rescindList, hasGossip: true},
	{key: "sql_off", name: "Rescind, gossip.off", list: rescindList},
	{key: "blacklist", name: "blacklist table", list: insertList},
}

// meetingTime is how long replicas get to find each other by gossip before their warm-up.
const meetingTime = 2500 * time.Millisecond

// contention is one run of lab contention. It takes the rate, the rounds and the duration from replicasBench, which
// also schedules the logouts.
type contention struct {
	replicasBench
	servers  []sqltest.Kind
	replicas int
}

// Contention measures replicas that log out at a high rate into one database, beside plain inserts into a blacklist
// table. It fails if the server counts a deadlock among the replicas of Rescind, or if one of their logouts fails.
func Contention(ctx context.Context, args []string, r *report.Result) error {
	c := new(contention)
	c.r = r
	c.random = rand.New(rand.NewPCG(1, 2)) // #nosec G404 -- it only spreads the load
	if err := c.parse(args); err != nil {
		return err
	}
	r.Title = "Replicas that log out into one database"

	var broken error
	for _, kind := range c.servers {
		if err := c.measureServer(ctx, kind); err != nil {
			return err
		}
		c.show(kind)
		broken = errors.Join(broken, c.judge(kind))
	}
	return broken
}

func (c *contention) parse(args []string) error {
	fs := flag.NewFlagSet("contention", flag.ContinueOnError)
	servers := fs.String("servers", serverKey(sqltest.MariaDB)+",postgres", "the database servers, separated by commas")
	fs.IntVar(&c.replicas, "replicas", 6, "number of replicas")
	fs.IntVar(&c.rate, "rate", 2000, "logouts a second, over all replicas")
	fs.IntVar(&c.rounds, "rounds", 3, "rounds; the tables show the median of rates and times, and the sum of counts")
	fs.DurationVar(&c.duration, "duration", 5*time.Second, "how long logouts are measured in a round, after a warm-up")
	c.r.Quick(fs, "MariaDB only, and 1 short round", func() {
		*servers = serverKey(sqltest.MariaDB)
		c.rounds = 1
		c.duration = 2 * time.Second
	})
	if err := c.r.Parse(fs, args); err != nil {
		return err
	}

	for name := range strings.SplitSeq(*servers, ",") {
		kind, isKnown := kindWithKey(name)
		if !isKnown || slices.Contains(c.servers, kind) {
			return errors.New("use --servers with mariadb, postgres or both; " +
				"mysql replaces mariadb if SQLTEST_MYSQL names the directory of MySQL's programs")
		}
		c.servers = append(c.servers, kind)
	}
	switch {
	case c.replicas < 1 || c.replicas > maxContendingReplicas:
		return fmt.Errorf("use --replicas from 1 to %d", maxContendingReplicas)
	case c.rate < 1 || c.rate > maxFleetRate:
		return fmt.Errorf("use a --rate from 1 to %d", maxFleetRate)
	case c.rounds < 1 || c.duration <= 0:
		return errors.New("use positive values for --rounds and --duration")
	}
	return nil
}

func contentionPrefix(kind sqltest.Kind, key string) string {
	return fmt.Sprintf("contention.%s.%s.", serverKey(kind), key)
}

// measureServer starts a server, and lets the stores take turns on it in each round.
func (c *contention) measureServer(ctx context.Context, kind sqltest.Kind) error {
	server, err := sqltest.Start(kind)
	if err != nil {
		return err
	}
	defer server.Stop()
	if err := c.noteServer(server); err != nil {
		return err
	}

	var steps report.Steps
	for round := range c.rounds {
		for turn := range logoutStores {
			who := logoutStores[(round+turn)%len(logoutStores)]
			title := fmt.Sprintf("%s, %s: round %d", dialects[kind].name, who.name, round+1)
			steps.Add(title, func() error { return c.measureTurn(ctx, server, who) })
		}
	}
	return steps.Run(ctx)
}

// measureTurn records one round of one store, in a new database. The deadlocks include those of the replicas' start
// and of the warm-up.
func (c *contention) measureTurn(ctx context.Context, server *sqltest.Server, who logoutStore) error {
	db, err := newContestedDatabase(server)
	if err != nil {
		return err
	}
	before, err := db.deadlocks(ctx)
	if err != nil {
		return err
	}

	prefix := contentionPrefix(server.Kind, who.key)
	err = fixture.With("", func(f *fixture.Fixture) error {
		d := &deployment{f: f, nextArgs: func() ([]string, error) { return db.replicaArgs(who) }}
		if _, err := d.add(ctx, c.replicas); err != nil {
			return err
		}
		if who.hasGossip {
			measure.Sleep(ctx, min(c.duration, meetingTime))
		}
		if _, err := c.logOut(ctx, d.replicas, c.duration/3); err != nil {
			return err
		}
		calls, err := c.logOut(ctx, d.replicas, c.duration)
		if err == nil {
			c.recordCalls(prefix, calls)
		}
		return err
	})
	if err != nil {
		return err
	}

	after, err := db.deadlocks(ctx)
	c.r.Figures[prefix+"deadlocks"] += after - before
	return err
}

// recordCalls adds one round to the figures below prefix. The rate counts the successful logouts, from the time when
// the first was due until the last has returned.
func (c *contention) recordCalls(prefix string, calls []logoutCall) {
	first := slices.MinFunc(calls, func(a, b logoutCall) int { return a.due.Compare(b.due) })
	last := slices.MaxFunc(calls, func(a, b logoutCall) int { return a.returned.Compare(b.returned) })
	times := delaysOf(calls, nil, delayTimeout)
	succeeded := len(calls) - times.lateOrFailed

	c.r.Sample(prefix+"per_second", float64(succeeded)/last.returned.Sub(first.due).Seconds())
	c.r.Sample(prefix+"p50_ms", report.Median(times.acknowledged))
	c.r.Sample(prefix+"p99_ms", report.Quantile(times.acknowledged, 0.99))
	c.r.Figures[prefix+"calls"] += float64(len(calls))
	c.r.Figures[prefix+"failed"] += float64(times.lateOrFailed)
}

func (c *contention) show(kind sqltest.Kind) {
	grid := report.Grid{
		Title:  fmt.Sprintf("%s: %d logouts a second over %d replicas", dialects[kind].name, c.rate, c.replicas),
		Prefix: contentionPrefix(kind, "*"),
		Columns: []report.Label{
			{"logouts a second", "per_second"}, {"times the table", "ratio.blacklist.per_second"},
			{"p50 ms", "p50_ms"}, {"times the table", "ratio.blacklist.p50_ms"}, {"p99 ms", "p99_ms"},
			{"logouts", "calls"}, {"failed", "failed"}, {"deadlocks", "deadlocks"},
		},
		Caption: fmt.Sprintf("A logout fails if it returns an error, or has no answer %v after it was due. The server "+
			"counts the deadlocks. Each replica is a process. A replica with a blacklist table makes one INSERT for "+
			"each logout, over up to %d connections. Without gossip, a logout waits until the other replicas must "+
			"have read it, and the rate includes that wait of the last logout.", delayTimeout, insertConnections),
	}
	table := contentionPrefix(kind, "blacklist")
	for _, who := range logoutStores {
		grid.Row(who.name, who.key)
		if prefix := contentionPrefix(kind, who.key); prefix != table {
			c.r.Ratio(prefix+"ratio.blacklist.per_second", prefix+"per_second", table+"per_second")
			c.r.Ratio(prefix+"ratio.blacklist.p50_ms", prefix+"p50_ms", table+"p50_ms")
		}
	}
	c.r.Grid(grid)
}

// judge returns an error if the replicas of Rescind have had a deadlock or a failed logout.
func (c *contention) judge(kind sqltest.Kind) error {
	var deadlocks, failed int
	for _, who := range logoutStores {
		if who.list == rescindList {
			deadlocks += int(c.r.Figures[contentionPrefix(kind, who.key)+"deadlocks"])
			failed += int(c.r.Figures[contentionPrefix(kind, who.key)+"failed"])
		}
	}
	name := dialects[kind].name
	c.r.HighlightZero(deadlocks, "deadlocks in "+name)
	c.r.HighlightZero(failed, "failed logouts with "+name)
	if deadlocks > 0 || failed > 0 {
		return report.Violationf("with %s, Rescind had %d deadlocks and %d failed logouts", name, deadlocks, failed)
	}
	return nil
}
