package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// galera is a cluster of two nodes behind HAProxy. Only the first node has a quorum by itself.
type galera struct {
	first, second *sqltest.Server
	balancer      *sqltest.Proxy
}

func TestGalera(t *testing.T) {
	t.Parallel()
	g := galera{first: ownServer(t, sqltest.MariaDB), second: ownServer(t, sqltest.MariaDB)}
	skipIfMissing(t, sqltest.JoinGalera(g.first, g.second))
	var err error
	g.balancer, err = sqltest.StartHAProxy(g.first, g.second)
	skipIfMissing(t, err)
	t.Cleanup(g.balancer.Stop)

	t.Run("connections to both nodes", g.testBalanced)
	t.Run("a node lags", g.testLag)
	t.Run("commits conflict", g.testConflicts)
	t.Run("the first append", func(t *testing.T) { testFirstAppend(t, must(g.first.NewDatabase())(t)) })
	t.Run("an append between locks", func(t *testing.T) { testAppendBetweenLocks(t, must(g.first.NewDatabase())(t)) })
	t.Run("a node loses its quorum", g.testQuorum)
}

// newDatabase returns an empty database at each node.
func (g galera) newDatabase(t *testing.T) (first, second *sqltest.Database) {
	first = must(g.first.NewDatabase())(t)
	return first, copyAt(t, g.second, first)
}

func (g galera) testBalanced(t *testing.T) {
	d, _ := g.newDatabase(t)
	url := through(g.balancer.Addr, d, d.URL())
	var replicas [6]app
	var errs [6]error
	atOnce(len(replicas), func(i int) { replicas[i], errs[i] = strict.tryStart(t, poolOf(t, url)) })
	must(g, errors.Join(errs[:]...))(t)
	wantOneList(t, replicas[0], replicas[1], url)
}

// holdBack keeps a node from applying the commits of the others, as a large UPDATE does.
func holdBack(t *testing.T, d *sqltest.Database) (release func()) {
	admin(t, d, "GRANT RELOAD ON *.* TO "+sqltest.User)
	conn := must(poolOf(t, d.URL()).Conn(t.Context()))(t)
	t.Cleanup(func() { conn.Close() })
	must(conn.ExecContext(t.Context(), "FLUSH TABLES WITH READ LOCK"))(t)
	return func() { must(conn.ExecContext(t.Context(), "UNLOCK TABLES"))(t) }
}

func (g galera) testLag(t *testing.T) {
	first, second := g.newDatabase(t)
	a := strict.start(t, first)
	// Dirty reads would turn Galera's wait off.
	b := must(strict.tryStart(t, openByName("mysql")(t, second.DSN()+"?wsrep_dirty_reads=1", 8)))(t)
	here, there := a.sessions(t), b.sessions(t)
	tokens := here.login(t, "ada", sessions.Options{})
	tokens = must(there.tryRefresh(t, tokens))(t)

	release := holdBack(t, second)
	ended := mint(t, "ended")
	a.logOut(t, ended)
	b.wantNoPass(t, ended)
	tokens = there.wantNotEnded(t, must(here.tryRefresh(t, tokens))(t))
	if b.hasLease() {
		t.Error("the replica at the lagging node has a lease")
	}

	release()
	b.eventuallyRefuses(t, ended)
	must(there.tryRefresh(t, tokens))(t)
	fixtures.Eventually(t, "a lease", b.hasLease)
}

func (g galera) testConflicts(t *testing.T) {
	first, second := g.newDatabase(t)
	var replicas [2]app
	pools := []*sql.DB{sized(t, poolOf(t, first.URL()), 1), sized(t, poolOf(t, second.URL()), 1)}
	for i, db := range pools {
		replicas[i] = must(strict.tryStart(t, db))(t)
	}
	const countConflicts = `SELECT SUM(variable_value) FROM information_schema.global_status
		WHERE variable_name IN ('wsrep_local_cert_failures', 'wsrep_local_bf_aborts')`
	conflicts := func() string { return admin(t, first, countConflicts) + " " + admin(t, second, countConflicts) }
	untilConflict := func(race func(id string)) {
		before := conflicts()
		round := 0
		fixtures.Eventually(t, "a conflict", func() bool {
			for range 5 {
				round++
				race(fmt.Sprint("round ", round))
			}
			return conflicts() != before
		})
	}

	untilConflict(func(id string) { wantUsedOnce(t, id, replicas[:]...) })
	untilConflict(func(id string) {
		tokens := []string{mint(t, id+" a"), mint(t, id+" b")}
		atOnce(2, func(i int) { replicas[i].logOut(t, tokens[i]) })
		replicas[0].eventuallyRefuses(t, tokens[1])
		replicas[1].eventuallyRefuses(t, tokens[0])
	})
	wantNoGap(t, first)

	for _, db := range pools {
		var wait int
		must(db, db.QueryRow("SELECT @@wsrep_sync_wait").Scan(&wait))(t)
		if wait != 0 {
			t.Errorf("the application's connection is left with wsrep_sync_wait = %d", wait)
		}
	}
}

func (g galera) testQuorum(t *testing.T) {
	d, second := g.newDatabase(t)
	must(g, g.balancer.SendTo(g.second, g.first))(t)
	db := sized(t, poolOf(t, through(g.balancer.Addr, d, d.URL())), 6)
	running := must(strict.tryStart(t, db))(t)
	fillPool(t, db, 5, "SELECT 1") // The replica keeps the sixth.

	must(g, g.second.Isolate())(t)
	must(g, g.balancer.SendTo(g.first, g.second))(t)
	ended := mint(t, "ended")
	running.logOut(t, ended)

	log := new(logbook)
	starting := strict
	starting.open = func(ctx context.Context, cfg guard.Config) (*guard.Guard, error) {
		cfg.Logger = log.logger()
		return strict.open(ctx, cfg)
	}
	isolated := poolOf(t, second.URL())
	var late app
	var err error
	var start sync.WaitGroup
	start.Go(func() { late, err = starting.tryStart(t, isolated) })
	defer start.Wait()
	fixtures.Eventually(t, "the start says why it waits", func() bool { return strings.Contains(log.String(), "quorum") })

	must(g, g.second.Rejoin())(t)
	start.Wait()
	must(late, err)(t).eventuallyRefuses(t, ended)
}

func TestGroupWithSeveralPrimaries(t *testing.T) {
	t.Parallel()
	if !sqltest.UsesMySQL() {
		t.Skip("only MySQL has Group Replication, and SQLTEST_MYSQL is not set")
	}
	member := ownServer(t, sqltest.MariaDB)
	must(member, member.FoundGroup())(t)
	d := must(member.NewDatabase())(t)

	eventual := light.start(t, d)
	eventual.wantLogged(t, "no lease.*group_replication_consistency", true)

	db := poolOf(t, d.URL()+"?group_replication_consistency=%27BEFORE%27")
	waiting := must(strict.tryStart(t, db))(t)
	fixtures.Eventually(t, "a lease", waiting.hasLease)
	ended := mint(t, "ended")
	eventual.logOut(t, ended)
	waiting.eventuallyRefuses(t, ended)
	if eventual.hasLease() {
		t.Error("a replica has a lease although its reads may miss a commit")
	}
}
