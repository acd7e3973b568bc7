package compare

// This file starts the server and the guards of lab sessions, and fills their tables.

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/guard/auto"
	"rescind/guard/sessions"
	"rescind/internal/testing/sqltest"
)

const (
	// sessionsPerUser is how many sessions a user has on average, before the rounds.
	sessionsPerUser = 4

	// idAlphabet has the characters of a session's ID, in their order.
	idAlphabet = "234567ABCDEFGHIJKLMNOPQRSTUVWXYZ"

	// A table is filled in chunks, each of which has IDs with the same first two characters. The primary key then grows
	// at one place, which is many times faster than at random ones.
	maxChunks    = len(idAlphabet) * len(idAlphabet)
	minChunkRows = 100

	// endedSessions is how many sessions have been logged out, so that the list is not empty.
	endedSessions = 20
)

// clientCount is how many sessions of each table have tokens: one for each refresh of the warm-up and the rounds.
func (b *sessionsBench) clientCount() int { return (1 + b.rounds) * b.calls }

// leastRows is the size of the smallest table in which the other sessions still cover every user.
func (b *sessionsBench) leastRows() int { return max(2*b.clientCount(), minChunkRows) }

// randomUser returns one of the users of a table with this many rows.
func randomUser(rows int) string {
	return fmt.Sprint("user-", rand.IntN(rows/sessionsPerUser)) // #nosec G404 -- it only spreads the load
}

// setUp starts the server, and fills both tables. Everything closes with f.
func (b *sessionsBench) setUp(ctx context.Context, f *fixture.Fixture) (err error) {
	if b.signer, err = fixture.NewSigner("HS256"); err != nil {
		return err
	}
	if b.server, err = sqltest.Start(sqltest.Postgres); err != nil {
		return err
	}
	f.Defer(b.server.Stop)

	var steps report.Steps
	steps.Add("fill Rescind's table", func() (err error) {
		b.managed, err = b.newManaged(ctx, f, b.rows)
		return err
	})
	steps.Add("fill the hand-written table", func() (err error) {
		b.table, err = b.newPlain(ctx, f, b.rows)
		return err
	})
	return steps.Run(ctx)
}

// sessionsDatabase is an empty database for one table of sessions.
type sessionsDatabase struct {
	*sqltest.Database
	environ []string // These are the variables of a replica.
	pool    *sql.DB
}

func (b *sessionsBench) newDatabase(f *fixture.Fixture) (*sessionsDatabase, error) {
	empty, err := b.server.NewDatabase()
	if err != nil {
		return nil, err
	}
	db := &sessionsDatabase{Database: empty}
	if db.environ, err = replicaVariables(sharedVariables(empty.DSN()), true); err != nil {
		return nil, err
	}
	db.pool, err = openPool(f, db.environ)
	return db, err
}

// newManaged returns package sessions with a table of this many rows.
func (b *sessionsBench) newManaged(ctx context.Context, f *fixture.Fixture, rows int) (*managedSessions, error) {
	db, err := b.newDatabase(f)
	if err != nil {
		return nil, err
	}
	m := new(managedSessions)
	if m.guard, err = openGuard(ctx, f, auto.Open, b.signer, db.environ); err != nil {
		return nil, err
	}
	if m.manager, err = sessions.New(ctx, m.guard, sessions.Config{AccessLifetime: accessLifetime}); err != nil {
		return nil, err
	}
	if err := m.fillList(ctx); err != nil {
		return nil, err
	}
	m.clients, err = b.fill(ctx, db, "rescind_sessions", m, rows)
	return m, err
}

// fillList gives the list each kind of record that a check of a session's token looks for. An empty list would spare
// the check those look-ups. fillList leaves no row in the table.
func (m *managedSessions) fillList(ctx context.Context) error {
	const user = "former user"
	for range endedSessions {
		if _, err := m.login(ctx, user); err != nil {
			return err
		}
	}
	if err := m.manager.ForceRefresh(ctx, user); err != nil {
		return err
	}
	if err := m.manager.EndOthers(ctx, user, ""); err != nil {
		return err
	}
	return m.manager.Forget(ctx, user)
}

// newPlain returns the hand-written table with this many rows.
func (b *sessionsBench) newPlain(ctx context.Context, f *fixture.Fixture, rows int) (*plainSessions, error) {
	db, err := b.newDatabase(f)
	if err != nil {
		return nil, err
	}
	postgres := dialects[sqltest.Postgres]
	version, err := db.Admin(postgres.version)
	if err != nil {
		return nil, err
	}
	b.r.Uses(postgres.name, version)

	p, err := newPlainSessions(ctx, db.pool, b.signer)
	if err != nil {
		return nil, err
	}
	p.clients, err = b.fill(ctx, db, "app_sessions", p, rows)
	return p, err
}

// fill gives an empty table this many sessions, and returns those that have tokens, in random order. They come from
// logins between the chunks, and so are spread over the table. The other rows are copies, which SQL makes.
func (b *sessionsBench) fill(
	ctx context.Context, db *sessionsDatabase, table string, keeper sessionKeeper, rows int,
) ([]userSession, error) {
	first, err := keeper.login(ctx, randomUser(rows))
	if err != nil {
		return nil, err
	}
	clients := []userSession{first}
	copier, err := newRowCopier(ctx, db, table, rows/sessionsPerUser)
	if err != nil {
		return nil, err
	}

	copies := rows - b.clientCount()
	chunks := min(rows/minChunkRows, maxChunks)
	for chunk := range chunks {
		prefix := idPrefix(chunk * maxChunks / chunks)
		if err := copier.insert(ctx, prefix, chunk*copies/chunks, (chunk+1)*copies/chunks); err != nil {
			return nil, err
		}
		for len(clients) < (chunk+1)*b.clientCount()/chunks {
			client, err := keeper.login(ctx, randomUser(rows))
			if err != nil {
				return nil, err
			}
			clients = append(clients, client)
		}
	}

	rand.Shuffle(len(clients), func(i, j int) { clients[i], clients[j] = clients[j], clients[i] })
	// The server would otherwise do this work during the measurement.
	_, err = db.Admin("VACUUM ANALYZE " + table + "; CHECKPOINT")
	return clients, err
}

// idPrefix returns the first two characters of the IDs of a chunk below maxChunks.
func idPrefix(chunk int) string {
	return string([]byte{idAlphabet[chunk/len(idAlphabet)], idAlphabet[chunk%len(idAlphabet)]})
}

// rowCopier inserts copies of a real row, each with an ID and a user of its own.
type rowCopier struct {
	db      *sessionsDatabase
	table   string
	users   int
	columns string // A copy takes these columns from the table "model".
}

// newRowCopier takes the only row of table as its model.
func newRowCopier(ctx context.Context, db *sessionsDatabase, table string, users int) (*rowCopier, error) {
	// #nosec G202 -- the benchmark names its own tables
	if _, err := db.pool.ExecContext(ctx, "CREATE TABLE model AS SELECT * FROM "+table); err != nil {
		return nil, err
	}
	model, err := db.pool.QueryContext(ctx, "SELECT * FROM model")
	if err != nil {
		return nil, err
	}
	defer model.Close()

	columns, err := model.Columns()
	columns = slices.DeleteFunc(columns, func(name string) bool { return name == "id" || name == "user_id" })
	return &rowCopier{db: db, table: table, users: users, columns: strings.Join(columns, ", ")}, err
}

// insert adds the copies with the numbers from first up to, but not including, end.
func (c *rowCopier) insert(ctx context.Context, idPrefix string, first, end int) error {
	id := fmt.Sprintf("concat('%s', upper(left(md5(n::text), 24)))", idPrefix)
	user := fmt.Sprintf("concat('user-', n %% %d)", c.users)
	numbers := fmt.Sprintf("generate_series(%d, %d) AS numbers (n)", first, end-1)

	// #nosec G201 -- no part comes from outside
	statement := fmt.Sprintf("INSERT INTO %s (id, user_id, %s) SELECT %s, %s, %[2]s FROM model, %[5]s",
		c.table, c.columns, id, user, numbers)
	_, err := c.db.pool.ExecContext(ctx, statement)
	return err
}
