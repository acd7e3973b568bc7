//go:build unix

package main

import (
	"errors"
	"flag"
	"strings"
	"syscall"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

var longFaults = flag.Bool("faults.long", false, "run TestDatabaseFaults at full length, and also with MariaDB")

// longFreeze outlasts a replica's registration in the database.
const longFreeze = 35 * time.Second

// TestDatabaseFaults takes three replicas under load through a dump by a read-only role, a freeze and a failover.
//
// The long form also freezes a replica for long, and makes a second failover, which leaves the pooled connections
// silent. Its checks are strict, so every replica must refuse a token as soon as its logout is confirmed, however busy
// the machine is. The short form lets a replica lag.
func TestDatabaseFaults(t *testing.T) {
	t.Parallel()
	kinds := []sqltest.Kind{sqltest.Postgres}
	if *longFaults {
		kinds = append(kinds, sqltest.MariaDB)
	}
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			s := newSite(t, kind)
			if *longFaults {
				s.makeChecksStrict()
			}
			s.start()
			s.users = startUsers(t, s.addrs, *longFaults)
			defer s.users.stop()

			s.dumpAsReadOnlyRole()
			s.freeze(0, time.Second)
			s.failOver(leaveReadOnly)
			if *longFaults {
				s.freeze(1, longFreeze)
				s.failOver(leaveSilent)
			}

			s.users.stop()
			s.replaceReplicas()
		})
	}
}

// site is a deployment whose database has one address, which a failover leads to another server.
type site struct {
	*deployment
	users    *users
	database *sqltest.Database
	address  *netfault.Link // The replicas connect to this link, which leads to cable.
	cable    *netfault.Link // This link leads to the primary.
}

func newSite(t *testing.T, kind sqltest.Kind) *site {
	s := &site{deployment: newDeployment(t)}
	server := s.startServer(kind)
	database, err := server.NewDatabase()
	s.must(err)

	s.address = s.linkTo("")
	s.publish(database)
	s.url = strings.Replace(database.URL(), server.Addr, s.address.Addr(), 1)
	return s
}

func (s *site) makeChecksStrict() {
	others := s.variables
	s.variables = func(addr string) []string { return append(others(addr), "RESCIND_CHECKS_ON_STALE=strict") }
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) startServer(kind sqltest.Kind) *sqltest.Server {
	server, err := sqltest.Start(kind)
	if missing, ok := errors.AsType[*proc.Missing](err); ok {
		s.Skip("no site: ", missing)
	}
	s.must(err)
	s.Cleanup(server.Stop)
	return server
}

func (s *site) linkTo(addr string) *netfault.Link {
	link, err := netfault.NewLink(netfault.Config{To: addr})
	s.must(err)
	s.Cleanup(link.Close)
	return link
}

// publish leads new connections to a database. Open connections stay where they are.
func (s *site) publish(database *sqltest.Database) {
	s.database = database
	s.cable = s.linkTo(database.Server.Addr)
	s.address.Lead(s.cable.Addr())
}

var createBackupRole = map[sqltest.Kind]string{
	sqltest.Postgres: "CREATE ROLE backup LOGIN IN ROLE pg_read_all_data",
	sqltest.MariaDB:  "CREATE USER backup; GRANT SELECT, LOCK TABLES ON * TO backup",
}

// dumpAsReadOnlyRole dumps the database. Other replicas then start from the dump, and must know the earlier logouts.
func (s *site) dumpAsReadOnlyRole() {
	_, err := s.database.Admin(createBackupRole[s.database.Server.Kind])
	s.must(err)
	ended := s.users.awaitMore()
	dump, err := s.database.DumpAs("backup")
	s.must(err)

	restored, err := s.database.Server.NewDatabase()
	s.must(err)
	_, err = restored.Admin(dump)
	s.must(err)
	s.expectRefusedByNewReplicas(restored.URL(), ended)
}

func (s *site) freeze(replica int, length time.Duration) {
	s.must(s.replicas[replica].Pause())
	time.Sleep(length) // Requests queue up at the replica, and the others confirm logouts that it misses.
	s.must(s.replicas[replica].Continue())
	s.users.awaitMore()
}

// formerPrimary says what a failover leaves at the far end of the pooled connections.
type formerPrimary string

const (
	leaveReadOnly formerPrimary = "read-only"
	leaveSilent   formerPrimary = "silent"
)

func (s *site) failOver(former formerPrimary) {
	successor := s.startServer(s.database.Server.Kind)
	if former == leaveSilent {
		s.cable.Silence()
	}
	copied, err := s.database.SwitchOver(successor)
	s.must(err)
	s.publish(copied)

	began := time.Now()
	for _, addr := range s.addrs {
		s.users.logOut(addr, s.users.logIn(addr))
	}
	took := time.Since(began)
	s.Logf("recovery: with a %s former primary, all replicas confirm logouts after %.1f s", former, took.Seconds())
	s.users.awaitMore()
}

// replaceReplicas demands that the replicas shut down, and that the database alone holds all logouts.
func (s *site) replaceReplicas() {
	for i, replica := range s.replicas {
		s.must(replica.Signal(syscall.SIGTERM))
		select {
		case <-replica.Done():
		case <-time.After(fixtures.Patience):
			s.Fatalf("replica %d does not shut down:\n%s", i, replica.Output())
		}
	}
	ended := s.users.loggedOut()
	s.expectRefusedByNewReplicas(s.url, ended)
	s.Logf("%d confirmed logouts in effect", len(ended))
}

// expectRefusedByNewReplicas starts replicas that know only what a database holds. They do not gossip, because the
// database may name replicas that are running.
func (s *site) expectRefusedByNewReplicas(url string, ended []tokens) {
	d := newDeployment(s.T)
	d.url = url
	d.variables = func(addr string) []string {
		return []string{asReplica + "=1", "LISTEN_ADDR=" + addr, "RESCIND_GOSSIP_OFF=true"}
	}
	d.start()
	for i, held := range ended {
		d.expect(401, i%len(d.addrs), d.protected, held, "")
	}
	for _, replica := range d.replicas {
		replica.Kill()
	}
}
