package compare

// This file has the trials of lab replicas in which replicas use a database.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

const (
	databaseKey         = "database" // This value of --systems selects the trials.
	usualDatabaseTrials = "next,idle,start"
	allDatabaseTrials   = usualDatabaseTrials + "," + largeTrial
	databasePrefix      = "replicas.database."

	maxIdleReplicas = 50
	smallLog        = 1000 // records
)

// statementsRun reads a counter of PostgreSQL. Each statement of a replica is a transaction.
const statementsRun = "SELECT sum(xact_commit + xact_rollback) FROM pg_stat_database"

// clientsWithoutGossip is how many users log out at once where each logout waits for the other replicas' next read of
// the database. One user at a time would take minutes.
const clientsWithoutGossip = 20

// onPostgres returns the start of replicas that have the given kind of list, and share a new database.
func (b *replicasBench) onPostgres(list string, gossip bool) startSystem {
	return func(ctx context.Context, f *fixture.Fixture, _ int) (*deployment, error) {
		db, err := newDatabase(ctx, f, b.r)
		return &deployment{f: f, database: db, nextArgs: func() ([]string, error) {
			return databaseArgs(f, list, db.environ, db.server.Addr, gossip)
		}}, err
	}
}

// databaseArgs returns the arguments of one more replica, in which the server's distant address replaces its own.
func databaseArgs(f *fixture.Fixture, list string, shared []string, server string, gossip bool) ([]string, error) {
	environ, err1 := replicaVariables(shared, gossip)
	distant, err2 := f.Distant(server)
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	for i, variable := range environ {
		if strings.HasPrefix(variable, databaseVariable+"=") {
			environ[i] = strings.Replace(variable, server, distant, 1)
		}
	}
	return advertised(f, append([]string{list}, environ...))
}

// addDatabaseTrials adds the trials of --database to steps. Each trial ends with a step that adds its table, so that
// an interrupted run keeps what it has measured.
func (b *replicasBench) addDatabaseTrials(ctx context.Context, steps *report.Steps) {
	for _, name := range b.databaseTrials {
		prefix := databasePrefix + name + ".*."
		switch name {
		case "next":
			b.addTrial(steps, name, b.nextGrid(prefix), b.nextRows(ctx))
		case "idle":
			b.addTrial(steps, name, idleGrid(prefix, b.idleReplicas()), b.storedRows(ctx, b.measureIdle))
		case "start":
			b.addTrial(steps, name, startGrid(prefix), b.storedRows(ctx, b.measureStart))
		case largeTrial: // Its processes have steps of their own.
		}
	}
}

// trialRow is one row of a trial's table.
type trialRow struct {
	name, key string

	// measure records the row's figures, whose names begin with prefix.
	measure func(f *fixture.Fixture, prefix string) error
}

// addTrial adds a step that measures each row, and then one that shows the rows in grid.
func (b *replicasBench) addTrial(steps *report.Steps, trial string, grid report.Grid, rows []trialRow) {
	for _, row := range rows {
		grid.Row(row.name, row.key)
		prefix := databasePrefix + trial + "." + row.key + "."
		steps.Add(trial+": "+row.name, func() error {
			return b.network.With(func(f *fixture.Fixture) error { return row.measure(f, prefix) })
		})
	}
	steps.Add(trial+": the table", func() error { b.showGrid(grid); return nil })
}

// rescindOnPostgres returns the system that every trial measures.
func (b *replicasBench) rescindOnPostgres() replicaSystem {
	return replicaSystem{key: "sql", name: "Rescind, PostgreSQL", start: b.onPostgres(rescindList, true), meetsLate: true}
}

// nextRows returns a row for each system.
func (b *replicasBench) nextRows(ctx context.Context) (rows []trialRow) {
	light := replicaSystem{
		key: "sqlguard", name: "the same with sqlguard",
		start: b.onPostgres(sqlguardList, false), clients: clientsWithoutGossip,
	}
	table := replicaSystem{key: "blacklist", name: "blacklist table", start: b.onPostgres(tableList, false)}

	for _, s := range []replicaSystem{b.rescindOnPostgres(), light, table} {
		run := func(f *fixture.Fixture, prefix string) error { return b.measureNext(ctx, f, prefix, s) }
		rows = append(rows, trialRow{name: s.name, key: s.key, measure: run})
	}
	return rows
}

func idleGrid(prefix string, replicas int) report.Grid {
	return report.Grid{
		Title:  fmt.Sprintf("%d idle replicas with PostgreSQL", replicas),
		Prefix: prefix,
		Columns: []report.Label{
			{"statements a second, each", "statements_per_second"}, {"database, % of a core", "database_percent_cpu"},
			{"a replica, % of a core", "replica_percent_cpu"}, {"rows of the log", "rows"},
		},
	}
}

// storedRows returns a row for each number of stored records. The trial gets a database that holds those records.
func (b *replicasBench) storedRows(
	ctx context.Context, trial func(ctx context.Context, prefix string, d *deployment, records int) error,
) (rows []trialRow) {
	for _, records := range b.stored {
		run := func(f *fixture.Fixture, prefix string) error {
			d, err := startFilled(ctx, f, b.rescindOnPostgres(), records)
			if err != nil {
				return err
			}
			return trial(ctx, prefix, d, records)
		}
		rows = append(rows, trialRow{name: fmt.Sprint(records, " records"), key: fmt.Sprint(records), measure: run})
	}
	return rows
}

// idleReplicas returns how many replicas measureIdle starts.
func (b *replicasBench) idleReplicas() int { return min(maxIdleReplicas, slices.Max(b.sizes)) }

func startGrid(prefix string) report.Grid {
	return report.Grid{
		Title:   "From the start of a process until it is ready, with PostgreSQL",
		Prefix:  prefix,
		Columns: []report.Label{{"s", "s"}},
	}
}

// measureIdle records what idle replicas cost. The database counts their statements, as each is a transaction.
func (b *replicasBench) measureIdle(ctx context.Context, prefix string, d *deployment, _ int) error {
	replicas := b.idleReplicas()
	if _, err := d.add(ctx, replicas); err != nil {
		return err
	}
	type reading struct {
		at                 time.Time
		statements         float64
		database, replicas time.Duration
	}
	var readings [2]reading
	for i := range readings {
		// PostgreSQL reports the transactions of a connection that has gone quiet up to ten seconds late.
		measure.Sleep(ctx, 3*b.idle)
		r := &readings[i]
		r.at = time.Now()
		r.database, _ = proc.CPU(d.database.server.ID()) // The result is 0 if the system does not report it.
		r.replicas = d.cpu()                             // The database is not among d.servers.
		var err error
		r.statements, err = d.database.number(ctx, statementsRun)
		if err != nil {
			return err
		}
	}
	first, last := readings[0], readings[1]
	seconds := last.at.Sub(first.at).Seconds()
	b.r.Set(prefix+"statements_per_second", (last.statements-first.statements)/seconds/float64(replicas))
	b.r.Set(prefix+"database_percent_cpu", 100*(last.database-first.database).Seconds()/seconds)
	b.r.Set(prefix+"replica_percent_cpu", 100*(last.replicas-first.replicas).Seconds()/seconds/float64(replicas))
	rows, err := d.database.number(ctx, "SELECT count(*) FROM rescind_log")
	b.r.Set(prefix+"rows", rows)
	return err
}

// measureStart records how long a replica takes to start when no other runs.
func (b *replicasBench) measureStart(ctx context.Context, prefix string, d *deployment, records int) error {
	for range b.rounds {
		added, err := d.add(ctx, 1)
		if err != nil {
			return err
		}
		replica := added[0]
		b.r.Sample(prefix+"s", replica.startup.Seconds())

		var held int
		if err := replica.call("Held", struct{}{}, &held); err != nil {
			return err
		}
		if held < records {
			b.violate("a new replica was ready with %d of %d revocations", held, records)
		}
		replica.client.Close() // The replica stops cleanly, because the next one would wait for a killed one.
		<-replica.Done()
	}
	return nil
}

// startFilled starts the database of s, and stores revocations in it through a replica that then stops.
func startFilled(ctx context.Context, f *fixture.Fixture, s replicaSystem, records int) (*deployment, error) {
	d, err := s.start(ctx, f, 0)
	if err != nil {
		return nil, err
	}
	db := d.database
	db.environ = append(db.environ, fmt.Sprint("RESCIND_REVOCATIONS_MAX=", 2*max(records, smallLog)))
	err = fixture.With("", func(f *fixture.Fixture) error {
		environ, _ := replicaVariables(db.environ, false) // Only gossip needs an address.
		node, err := startNode(ctx, f, environ)
		if err != nil {
			return err
		}
		return fixture.RevokeMany(ctx, node, records)
	})
	if err != nil {
		return nil, err
	}
	// The server would otherwise do this work during the measurement.
	if _, err = db.admin.Exec(ctx, "VACUUM ANALYZE"); err == nil {
		_, err = db.admin.Exec(ctx, "CHECKPOINT")
	}
	return d, err
}
