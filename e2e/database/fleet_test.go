package database

import (
	"database/sql"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

func TestMain(m *testing.M) { launch.Main(m, 4) }

// The replicas run on the hosts 0 to fleetSize-1. The spare host is for clients of the database that do not gossip.
const (
	fleetSize = 3
	spareHost = fleetSize
)

// documentedDrivers holds every driver that docs/library/database.md names, with its server. They differ in what they
// do when a context ends during a statement, and when database/sql discards a connection after driver.ErrBadConn:
//
//	driver   a cancelled context                                       a discarded connection
//	pgx      ends the call; the socket is drained for up to 15 s more  is closed
//	pgxpool  does the same; the socket keeps its place in the pool     goes back to the pgxpool, and is used again
//	pq       only asks the server to cancel, over a new connection     is closed
//	mysql    ends the call, and closes the socket                      is closed
//
// Both pgx and pgxpool also ping a connection that was idle for a second, before they hand it out.
var documentedDrivers = map[string]sqltest.Kind{
	api.Pgx:     sqltest.Postgres,
	api.Pgxpool: sqltest.Postgres,
	api.Pq:      sqltest.Postgres,
	api.MySQL:   sqltest.MariaDB,
}

// fleet is a site with a database, a fixed set of machines, and a load balancer.
type fleet struct {
	*site.Site
	hosts    [fleetSize + 1]*site.Machine
	replicas [fleetSize]*site.Node // The index is the host.
	driver   string                // New replicas use this driver.
	login    string                // New replicas log in to the database as this role.
	db       *sql.DB               // This is the test's own pool, which connects from the spare host.

	mu      sync.Mutex   // mu guards serving.
	serving []*site.Node // These replicas get the users' requests.
}

// newFleet starts a database, and no replica.
func newFleet(t *testing.T, kind sqltest.Kind) *fleet {
	f := &fleet{driver: site.UsualDrivers[kind], login: sqltest.User}
	f.Site = site.New(t, site.Config{
		Program:    site.API,
		Namespaces: true,
		Database:   kind,
		Env: []string{
			"GOMAXPROCS=1",  // The ticks that measure a wait then stop whenever the request cannot run.
			site.ServeStale, // The judge compares the answers of stale replicas with the staleness that they state.

			"RESCIND_STORE_EMPTY_UNTIL=" + fixtures.EmptyUntilText(), // Users log in before the first replica starts.
		},
	})
	f.Steady = true // While the database is down, checks work.
	for host := range f.hosts {
		f.hosts[host] = f.AddMachine()
	}
	f.openPool()
	return f
}

func (f *fleet) openPool() {
	dial := f.hosts[spareHost].Dial
	if f.Database.Server.Kind == sqltest.Postgres {
		cfg, err := pgx.ParseConfig(f.Database.NodeDSN)
		f.Must(err)
		cfg.DialFunc = dial
		f.db = stdlib.OpenDB(*cfg)
	} else {
		cfg, err := mysql.ParseDSN(f.Database.NodeDSN)
		f.Must(err)
		cfg.DialFunc = dial
		cfg.Logger = &mysql.NopLogger{}
		connector, err := mysql.NewConnector(cfg)
		f.Must(err)
		f.db = sql.OpenDB(connector)
	}
	f.T.Cleanup(func() { f.db.Close() })
}

// add adds a replica without gossip on a host, and does not start it.
func (f *fleet) add(host int, env ...string) *site.Node {
	n := f.AddNodeOn(f.hosts[host], env...)
	n.API.Driver = f.driver
	n.API.DSN = strings.Replace(n.API.DSN, sqltest.User+":", f.login+":", 1)
	if host != spareHost {
		f.replicas[host] = n
	}
	return n
}

// start starts a replica on a host, and does not wait for it.
func (f *fleet) start(host int, gossips bool) *site.Node {
	n := f.add(host)
	n.Gossips = gossips
	n.Start()
	return n
}

func (f *fleet) startAll(gossips bool) {
	for host := range fleetSize {
		f.start(host, gossips)
	}
}

func awaitReady(n *site.Node) { n.Process().Await("the replica serves", n.IsServing) }

// admit waits until the replicas are ready, and gives them requests.
func (f *fleet) admit(replicas ...*site.Node) {
	for _, n := range replicas {
		awaitReady(n)
	}
	f.drain(replicas...)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.serving = append(f.serving, replicas...)
}

// drain gives the replicas no new requests. Those under way go on.
func (f *fleet) drain(replicas ...*site.Node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.serving = slices.DeleteFunc(f.serving, func(n *site.Node) bool { return slices.Contains(replicas, n) })
}

func (f *fleet) kill(replicas ...*site.Node) {
	f.drain(replicas...)
	f.Kill(replicas...)
}

func (f *fleet) servingNow() []*site.Node {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.serving)
}

// cutGossip drops the gossip that arrives at the hosts.
func (f *fleet) cutGossip(hosts ...int) (repair func()) {
	for _, host := range hosts {
		f.hosts[host].Filter("ip saddr != " + f.Database.IP + " drop")
	}
	return func() {
		for _, host := range hosts {
			f.hosts[host].Filter()
		}
	}
}

// lockLog keeps everybody from reading or writing rescind_log, as a migration does.
func (f *fleet) lockLog() (unlock func()) {
	lock := "BEGIN; LOCK TABLE rescind_log"
	release := "ROLLBACK"
	if f.Database.Server.Kind == sqltest.MariaDB {
		lock = "LOCK TABLES rescind_log WRITE"
		release = "UNLOCK TABLES"
	}
	var conn *sql.Conn
	f.retry("lock the log", func() (err error) {
		if conn, err = f.db.Conn(f.T.Context()); err != nil {
			return err
		}
		if _, err = conn.ExecContext(f.T.Context(), lock); err != nil {
			conn.Close()
		}
		return err
	})
	return func() {
		defer conn.Close()
		_, err := conn.ExecContext(f.T.Context(), release)
		f.Must(err)
	}
}

// firstRow returns the number of the log's first row, which only a compaction raises.
func (f *fleet) firstRow() (seq int64) {
	f.retry("find the first row", func() error { return f.db.QueryRow("SELECT MIN(seq) FROM rescind_log").Scan(&seq) })
	return seq
}

// retry repeats what an operator would repeat. A connection may have outlived its server, and a replica may create a
// table or insert a row just before a restore does.
func (f *fleet) retry(what string, do func() error) {
	f.T.Helper()
	fixtures.Eventually(f.T, what, func() bool {
		err := do()
		if err != nil {
			f.T.Logf("%s: %.400v", what, err)
		}
		return err == nil
	})
}
