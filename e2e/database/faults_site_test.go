//go:build unix

package database

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

// The replicas run on the hosts 0 to fleetSize-1. The spare host is for clients of the database that do not gossip.
const spareHost, databaseHost = fleetSize, fleetSize + 1

// site is a database and its replicas, each in a network namespace.
type site struct {
	t        *testing.T
	network  *netfault.Network
	database *sqltest.Database
	dsn      string  // The other hosts reach the database by this name.
	port     uint16  // The name has this port, also after a failover.
	driver   string  // New replicas use this driver.
	login    string  // New replicas log in to the database as this role.
	db       *sql.DB // This is the test's own pool, which connects from the spare host.
	key      string
	started  int
	replicas [fleetSize]*replica // The index is the host.

	mu      sync.Mutex // mu guards serving.
	serving []*replica // These replicas get the users' requests.
}

// newSite starts a database, and no replica.
func newSite(t *testing.T, kind sqltest.Kind) *site {
	if why := netfault.Missing(); why != "" {
		t.Skip("no site: ", why)
	}
	if _, err := exec.LookPath("nft"); err != nil {
		t.Skip("no site: needs nft")
	}
	network, err := netfault.NewNetwork(databaseHost + 1)
	must(t, err)
	t.Cleanup(func() { must(t, network.Close()) })
	s := &site{t: t, network: network, driver: drivers[kind], login: sqltest.User, key: randomKey()}

	server := s.startServer(kind)
	s.database, err = server.NewDatabase()
	must(t, err)
	s.port = portOf(server.Addr)
	s.dsn = strings.Replace(s.database.DSN(), "127.0.0.1", s.network.Address(databaseHost), 1)
	s.atDatabase(func() error { return os.WriteFile("/proc/sys/net/ipv4/conf/eth0/route_localnet", []byte("1"), 0) })
	s.publish(server.Addr)
	s.openPool()
	return s
}

// startServer starts a server on the loopback interface of the database's host.
func (s *site) startServer(kind sqltest.Kind) (server *sqltest.Server) {
	var err error
	must(s.t, s.network.Inside(databaseHost, func() { server, err = sqltest.Start(kind) }))
	if missing, ok := errors.AsType[*proc.Missing](err); ok {
		s.t.Skip("no site: ", missing)
	}
	must(s.t, err)
	s.t.Cleanup(server.Stop)
	return server
}

func portOf(addr string) uint16 { return netip.MustParseAddrPort(addr).Port() }

// publish leads new connections from the other hosts to a loopback address of the database's host. Open connections
// stay where they are.
func (s *site) publish(addr string) {
	must(s.t, s.network.SetTable(databaseHost, "publish", fmt.Sprintf(
		"chain to {\ntype nat hook prerouting priority -100\ntcp dport %d dnat ip to %s\n}\n"+
			"chain from {\ntype nat hook input priority 100\ntcp dport %d snat ip to 127.0.0.1\n}",
		s.port, addr, portOf(addr))))
}

// delayDatabase makes new connections take the given time in each direction.
func (s *site) delayDatabase(delay time.Duration) {
	config := netfault.Config{
		To:    s.database.Server.Addr,
		Delay: delay,
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			return s.network.Dial(ctx, databaseHost, addr)
		},
	}
	var link *netfault.Link
	s.atDatabase(func() (err error) {
		link, err = netfault.NewLink(config)
		return err
	})
	s.t.Cleanup(link.Close)
	s.publish(link.Addr())
}

// silence drops all packets between a server and the other hosts, so that no connection is reset.
func (s *site) silence(server *sqltest.Server) {
	must(s.t, s.network.SetTable(databaseHost, "silence", fmt.Sprintf(
		"chain in {\ntype filter hook input priority 0\niif eth0 tcp dport %d drop\n}\n"+
			"chain out {\ntype filter hook output priority 0\nip daddr != 127.0.0.1 tcp sport %[1]d drop\n}",
		portOf(server.Addr))))
}

// admin runs statements as the database's administrator.
func (s *site) admin(statements string) {
	s.t.Helper()
	_, err := s.database.Admin(statements)
	must(s.t, err)
}

func (s *site) atDatabase(do func() error) {
	s.t.Helper()
	var err error
	must(s.t, s.network.Inside(databaseHost, func() { err = do() }))
	must(s.t, err)
}

func (s *site) openPool() {
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
		return s.network.Dial(ctx, spareHost, addr)
	}
	if s.database.Server.Kind == sqltest.Postgres {
		cfg, err := pgx.ParseConfig(s.dsn)
		must(s.t, err)
		cfg.DialFunc = dial
		s.db = stdlib.OpenDB(*cfg)
	} else {
		cfg, err := mysql.ParseDSN(s.dsn)
		must(s.t, err)
		cfg.DialFunc, cfg.Logger = dial, &mysql.NopLogger{}
		connector, err := mysql.NewConnector(cfg)
		must(s.t, err)
		s.db = sql.OpenDB(connector)
	}
	s.t.Cleanup(func() { s.db.Close() })
}

var faultsRelease = release{store: inDatabase, lifetime: longestLifetime}

// replicaOptions says how a replica differs from the others. The zero value is a replica without gossip.
type replicaOptions struct {
	gossips  bool
	poolSize int    // The default is defaultPoolSize.
	onStale  string // This is the setting checks.on-stale, if it is not empty.
}

// start starts a replica on a host, and does not wait for it.
func (s *site) start(host int, gossips bool) *replica {
	return s.startWith(host, replicaOptions{gossips: gossips})
}

func (s *site) startWith(host int, options replicaOptions) *replica {
	s.started++
	// With one processor, the ticks that measure a wait stop whenever the waiting request cannot run.
	env := []string{"GOMAXPROCS=1", "RESCIND_CLUSTER_KEY=" + s.key}
	if options.gossips { // A host has no default route, from which the replica could take its address.
		env = append(env, "RESCIND_GOSSIP_ADVERTISE="+s.network.Address(host)+":7946")
	} else {
		env = append(env, "RESCIND_GOSSIP_OFF=true")
	}
	if options.onStale != "" {
		env = append(env, "RESCIND_CHECKS_ON_STALE="+options.onStale)
	}

	settings := faultsRelease.settings()
	settings.Driver = s.driver
	settings.DSN = strings.Replace(s.dsn, sqltest.User+":", s.login+":", 1)
	settings.PoolSize = options.poolSize
	r := startReplica(s.t, fmt.Sprint("replica-", s.started), s.network.Command(host, testBinary(s.t)), settings, env)
	if host != spareHost {
		s.replicas[host] = r
	}
	return r
}

func (s *site) startAll(gossips bool) {
	for host := range fleetSize {
		s.start(host, gossips)
	}
}

// admit waits until the replicas are ready, and gives them requests.
func (s *site) admit(replicas ...*replica) {
	s.t.Helper()
	for _, r := range replicas {
		must(s.t, r.awaitReady())
	}
	s.withdraw(replicas...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serving = append(s.serving, replicas...)
}

// withdraw gives the replicas no new requests. Those under way go on.
func (s *site) withdraw(replicas ...*replica) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serving = slices.DeleteFunc(s.serving, func(r *replica) bool { return slices.Contains(replicas, r) })
}

func (s *site) kill(replicas ...*replica) {
	s.withdraw(replicas...)
	kill(replicas...)
}

func (s *site) servingNow() []*replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.serving)
}

// cutGossip drops the gossip that arrives at the hosts.
func (s *site) cutGossip(hosts ...int) (repair func()) {
	filter := func(rules string) {
		for _, host := range hosts {
			must(s.t, s.network.SetTable(host, "faults", "chain in {\ntype filter hook input priority 0\n"+rules+"\n}"))
		}
	}
	filter("ip saddr != " + s.network.Address(databaseHost) + " iif eth0 drop")
	return func() { filter("") }
}

// lockLog keeps everybody from reading or writing rescind_log, as a migration does.
func (s *site) lockLog() (unlock func()) {
	lock, release := "BEGIN; LOCK TABLE rescind_log", "ROLLBACK"
	if s.database.Server.Kind == sqltest.MariaDB {
		lock, release = "LOCK TABLES rescind_log WRITE", "UNLOCK TABLES"
	}
	var conn *sql.Conn
	s.retry("lock the log", func() (err error) {
		if conn, err = s.db.Conn(s.t.Context()); err == nil {
			if _, err = conn.ExecContext(s.t.Context(), lock); err != nil {
				conn.Close()
			}
		}
		return err
	})
	return func() {
		defer conn.Close()
		_, err := conn.ExecContext(s.t.Context(), release)
		must(s.t, err)
	}
}

// firstRow returns the number of the log's first row, which only a compaction raises.
func (s *site) firstRow() (seq int64) {
	s.retry("find the first row", func() error { return s.db.QueryRow("SELECT MIN(seq) FROM rescind_log").Scan(&seq) })
	return seq
}

// retry repeats what an operator would repeat. A connection may have outlived its server, and a replica may create a
// table or insert a row just before a restore does.
func (s *site) retry(what string, do func() error) {
	s.t.Helper()
	fixtures.Eventually(s.t, what, func() bool {
		err := do()
		if err != nil {
			s.t.Logf("%s: %.400v", what, err)
		}
		return err == nil
	})
}
