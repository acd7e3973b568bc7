package sqlstore

import (
	"crypto/rand"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"rescind/cmd/node/internal/client"
	"rescind/guard/sessions"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/storage/sqldb"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// subscribed is an application's database with a logical replica of all its tables.
type subscribed struct{ publisher, subscriber *sqltest.Database }

func subscribe(t *testing.T) subscribed {
	s := subscribed{
		publisher:  must(ownServer(t, sqltest.Postgres, "-c", "wal_level=logical").NewDatabase())(t),
		subscriber: must(ownServer(t, sqltest.Postgres, "-c", "wal_retrieve_retry_interval=100ms").NewDatabase())(t),
	}
	const orders = "CREATE TABLE orders (id text PRIMARY KEY);"
	admin(t, s.publisher, orders+"CREATE PUBLICATION everything FOR ALL TABLES; CREATE ROLE copier SUPERUSER LOGIN "+
		"PASSWORD 'copier'")
	_, port, _ := net.SplitHostPort(s.publisher.Server.Addr)
	admin(t, s.subscriber, orders+fmt.Sprintf("CREATE SUBSCRIPTION move CONNECTION "+
		"'host=127.0.0.1 port=%s dbname=%s user=copier password=copier' PUBLICATION everything", port, s.publisher.Name))
	s.wantReplicating(t)
	return s
}

// wantReplicating waits until a new row of the application has arrived.
func (s subscribed) wantReplicating(t *testing.T) {
	t.Helper()
	id := rand.Text()
	admin(t, s.publisher, "INSERT INTO orders VALUES ('"+id+"')")
	fixtures.Eventually(t, "the application's row arrives", func() bool {
		return admin(t, s.subscriber, "SELECT id FROM orders WHERE id = '"+id+"'") == id
	})
}

// addTables is the step of the manual.
func (s subscribed) addTables(t *testing.T) {
	for _, tables := range []sqldb.Tables{sqllog.LogTables, sqllog.KeyTable, sqllog.SettingsTable, sessionstore.Table} {
		must(s.subscriber.RunAs(sqltest.User, tables.DDL().Postgres))(t)
	}
	admin(t, s.subscriber, "ALTER SUBSCRIPTION move REFRESH PUBLICATION")
	fixtures.Eventually(t, "the tables are copied", func() bool {
		return admin(t, s.subscriber, "SELECT bool_and(srsubstate IN ('s', 'r')) FROM pg_subscription_rel") == "t"
	})
}

func TestLogicalReplication(t *testing.T) {
	t.Parallel()
	s := subscribe(t)
	running := light.start(t, s.publisher)
	running.wantLogged(t, `WARN.*REFRESH PUBLICATION.*publication=everything`, true)
	tokens := running.sessions(t).login(t, "ada", sessions.Options{})
	s.addTables(t)
	s.wantReplicating(t)

	// A trial at the subscriber writes nothing, unless it has a list of its own.
	light.fails(t, s.subscriber, "replicas are running", "the subscription is move")
	operatorOf(s.subscriber.URL()).fails(t, "suspend ann", client.ExitUnreachable, "would stop that replication")
	light.with("RESCIND_CLUSTER_NAME=trial").start(t, s.subscriber).logOut(t, mint(t, "trial"))
	ended := mint(t, "ended")
	running.logOut(t, ended)
	s.wantReplicating(t)

	// The subscription stays enabled during the cutover. The second replica finds the first one registered.
	running.Close()
	first := light.start(t, s.subscriber)
	second := light.start(t, s.subscriber)
	second.wantRefused(t, ended)
	must(second.sessions(t).tryRefresh(t, tokens))(t)
	wantOneList(t, first, second, s.subscriber.URL())
	s.wantReplicating(t)
}

// This is an upgrade of PostgreSQL without downtime. No replica stops, and the subscription stays enabled.
func TestPoolerMovesReplicasToASubscriber(t *testing.T) {
	t.Parallel()
	s := subscribe(t)
	pooler, err := sqltest.StartPgBouncer(s.publisher.Server)
	skipIfMissing(t, err)
	t.Cleanup(pooler.Stop)
	pooled := &sqltest.Database{Server: pooler, Name: s.publisher.Name}

	moved := light.start(t, pooled)
	moved.sessions(t)
	light.with("RESCIND_CLUSTER_NAME=stays").start(t, s.publisher)
	s.addTables(t)
	ended := mint(t, "ended")
	moved.logOut(t, ended)

	must(pooler, pooler.Pause())(t)
	s.wantReplicating(t)
	must(pooler, pooler.ResumeAt(s.subscriber.Server))(t)

	// Both starts wait for a renewal. The other list has not moved, so its rows must keep arriving.
	var further app
	var start sync.WaitGroup
	db := poolOf(t, pooled.URL())
	start.Go(func() { further, err = light.tryStart(t, db) })
	defer start.Wait()
	light.with("RESCIND_CLUSTER_NAME=stays").fails(t, s.subscriber, "replicas are running")
	start.Wait()

	must(further, err)(t).wantRefused(t, ended)
	wantOneList(t, moved, further, pooled.URL())
	s.wantReplicating(t)
}

// A disabled subscription may be the prepared way back. Once it is enabled, a start here must be refused.
func TestDisabledSubscriptionIsNoCutover(t *testing.T) {
	t.Parallel()
	s := subscribe(t)
	stopped := light.start(t, s.publisher)
	stopped.Close()
	s.addTables(t)
	admin(t, s.subscriber, "ALTER SUBSCRIPTION move DISABLE")

	light.start(t, s.subscriber)
	if names := admin(t, s.subscriber, "SELECT DISTINCT cluster FROM rescind_peers"); names != "rescind" {
		t.Errorf("rescind_peers has rows of %q", names)
	}
}

func TestHiddenSubscriptionsDoNotFillTheServersLog(t *testing.T) {
	t.Parallel()
	d := ownDatabase(t, sqltest.Postgres)
	admin(t, d, "REVOKE SELECT ON pg_subscription_rel FROM PUBLIC")
	light.start(t, d)

	admin(t, d, "DELETE FROM rescind_peers")
	fixtures.Eventually(t, "the replica registers again", func() bool {
		return admin(t, d, "SELECT COUNT(*) FROM rescind_peers") == "1"
	})
	if refusals := strings.Count(d.Server.Process().Output(), "at a subscriber"); refusals != 1 {
		t.Errorf("the server has logged %d inserts of the cutover row", refusals)
	}
}

// pg_restore adds the primary key last. Until then, the server refuses the insert of the cutover row.
func TestRefusedCutoverRowStopsNoRenewal(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	light.start(t, d)
	admin(t, d, "ALTER TABLE rescind_peers DROP CONSTRAINT rescind_peers_pkey")

	const askForExpiry = "SELECT expires FROM rescind_peers"
	before := admin(t, d, askForExpiry)
	fixtures.Eventually(t, "a renewal", func() bool { return admin(t, d, askForExpiry) > before })
}

// A replica that is killed leaves its registration.
func TestCutoverWaitsForARegistrationToExpire(t *testing.T) {
	t.Parallel()
	s := subscribe(t)
	stopped := light.start(t, s.publisher)
	stopped.sessions(t)
	stopped.Close()
	s.addTables(t)
	admin(t, s.publisher, "INSERT INTO rescind_peers VALUES ('rescind', 1, '', "+sqldb.PostgresNow+" + 3)")
	s.wantReplicating(t)

	light.start(t, s.subscriber)
	if isLive := admin(t, s.subscriber, "SELECT 1 FROM rescind_peers WHERE node = 1 AND expires > "+
		sqldb.PostgresNow); isLive != "" {
		t.Error("the start has not waited")
	}
}

func TestOnlyImplicitPublicationsAreNamed(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	light.start(t, d).wantLogged(t, "publication", false)
	admin(t, d, "CREATE TABLE orders (id text); CREATE PUBLICATION chosen FOR TABLE orders, rescind_log")
	light.start(t, d).wantLogged(t, "publication", false)
	admin(t, d, "CREATE PUBLICATION of_schema FOR TABLES IN SCHEMA public")
	light.start(t, d).wantLogged(t, "publication=of_schema", true)

	admin(t, d, "REVOKE SELECT ON pg_publication, pg_subscription_rel FROM PUBLIC")
	light.start(t, d).wantLogged(t, "publication|subscription|denied", false)
}
