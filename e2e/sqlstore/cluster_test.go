package sqlstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/network/embedded"
	"rescind/internal/server/diagnosis"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// openTogether starts n replicas at the same time.
func openTogether(t *testing.T, d *sqltest.Database, n int, changes ...func(*cluster.Config)) []replica {
	t.Helper()
	replicas, errs := make([]replica, n), make([]error, n)
	var starting sync.WaitGroup
	for i := range n {
		db := poolOf(t, d.URL())
		name := func(c *cluster.Config) { c.Name = fmt.Sprint("r", i) }
		starting.Go(func() { replicas[i], errs[i] = tryOpen(t, db, append([]func(*cluster.Config){name}, changes...)...) })
	}
	starting.Wait()
	return must(replicas, errors.Join(errs...))(t)
}

func TestReplicasFindEachOtherAndOutliveARestart(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		replicas := openTogether(t, d, 4, withGossip())
		var ids []string
		fixtures.Eventually(t, "a logout that all peers acknowledge", func() bool {
			ids = append(ids, fmt.Sprint("t", len(ids)))
			return len(replicas[0].revoke(t, ids[len(ids)-1]).Acknowledged) == 3
		})
		for _, r := range replicas {
			r.wantRevoked(t, ids[len(ids)-1])
			fixtures.Eventually(t, "no finding", func() bool {
				return len(diagnosis.Problems(diagnosis.View{Status: r.Status(), Before: r.Status().Counters})) == 0
			})
		}
		must(replicas[1].Suspend(t.Context(), rescind.Suspension{Issuer: "app", Subject: "ann"}, rescind.AckDefault))(t)
		var backup bytes.Buffer
		must(replicas[1].Backup(t.Context(), &backup))(t)
		for _, r := range replicas {
			r.Close()
		}
		if rows := admin(t, d, "SELECT count(*) FROM rescind_peers"); rows != "0" {
			t.Errorf("%s replicas are registered after all have closed", rows)
		}

		later := open(t, d, withGossip())
		later.wantRevoked(t, ids...)
		if _, ok := later.SuspendedUntil("app", "ann"); !ok {
			t.Error("the suspension is gone")
		}
		if v := later.Check(rescind.Token{Issuer: "app", ID: "other", IssuedAt: 1}); v != rescind.Valid {
			t.Errorf("a token from before the restart is %v", v)
		}
		admin(t, d, "DROP TABLE rescind_claims") // Whoever misses a table creates it again.
		must(tryOpen(t, poolOf(t, d.URL())))(t)
		must(later.Restore(t.Context(), &backup))(t)
	})
}

// Without gossip, only the log carries logouts. Writers that compete must not make a reader miss a row.
func TestLogoutsWithoutGossip(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		replicas := openTogether(t, d, 4)
		var clients sync.WaitGroup
		for c := range 40 {
			clients.Go(func() {
				for i := range 4 {
					id := fmt.Sprint(c, "-", i)
					receipt := replicas[c%4].revoke(t, id)
					other := replicas[(c+1+i%3)%4]
					other.wantEnforced(t, id)
					if !fixtures.Poll(func() bool { return other.WaitFor(t.Context(), receipt.Version) == nil }) {
						t.Errorf("the version of %s never arrives", id)
					}
				}
			})
		}
		clients.Wait()
		for _, r := range replicas {
			fixtures.Eventually(t, "all logouts", func() bool { return r.Status().Total == 160 })
			if s := r.Status(); !s.Staleness.Known || s.Staleness.Bound == 0 || s.Store.Losses != 0 {
				t.Errorf("staleness %+v, store %+v", s.Staleness, s.Store)
			}
		}
	})
}

func TestOneReplicaWinsEachClaim(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		replicas, expires := openTogether(t, d, 3), rescind.MillisOf(time.Now().Add(time.Hour))
		winners := func(token rescind.Token) int64 {
			var won, undecided atomic.Int64
			var uses sync.WaitGroup
			for i := range 6 {
				uses.Go(func() {
					switch err := replicas[i%3].Consume(t.Context(), token, rescind.Strict); {
					case err == nil:
						won.Add(1)
					case errors.Is(err, rescind.ErrUndecided), errors.Is(err, rescind.ErrUnavailable):
						undecided.Store(1) // The machine is too busy, and this use may have taken the token.
					case !errors.Is(err, rescind.ErrConsumed):
						t.Error(err)
					}
				})
			}
			uses.Wait()
			return max(won.Load(), undecided.Load())
		}
		counter := func(c rescind.Counter) rescind.Token {
			return rescind.Token{
				Issuer: "app", ID: "refresh", Session: rescind.DerivedIDPrefix + "s", IssuedAt: c.IssuedBefore(),
				ExpiresAt: expires,
			}
		}
		for i := range rescind.Counter(10) {
			if n := winners(rescind.Token{Issuer: "app", ID: fmt.Sprint(i), ExpiresAt: expires}); n != 1 {
				t.Errorf("token %d was used %d times", i, n)
			}
			if n := winners(counter(i + 1)); n != 1 {
				t.Errorf("the counter's value %d was claimed %d times", i+1, n)
			}
		}
		if err := replicas[0].Consume(t.Context(), counter(3), rescind.Strict); err == nil {
			t.Error("an earlier value of the counter was claimed again")
		}
		if rows := admin(t, d, "SELECT count(*) FROM rescind_claims"); rows != "11" {
			t.Errorf("%s claims are stored, want 10 tokens and one counter", rows)
		}
		admin(t, d, "UPDATE rescind_claims SET expires = 1; INSERT INTO rescind_peers VALUES ('rescind', 5, '', 1)")
		open(t, d)
		fixtures.Eventually(t, "expired rows are deleted", func() bool {
			return admin(t, d, "SELECT (SELECT count(*) FROM rescind_claims) + (SELECT count(*) FROM rescind_peers)") == "4"
		})
	})
}

func TestApplicationHoldsTheOnlyConnection(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		db := poolOf(t, d.URL())
		db.SetMaxOpenConns(1)
		r := must(tryOpen(t, db, withGossip()))(t)
		peer := open(t, d, withGossip())
		fixtures.Eventually(t, "the replicas meet", r.knowsAPeer)

		held := must(db.Conn(t.Context()))(t)
		if _, err := r.tryRevoke(context.Background(), "late"); !errors.Is(err, rescind.ErrUnavailable) {
			t.Errorf("a logout without a connection: %v", err)
		}
		r.wantRevoked(t, "late")
		fixtures.Eventually(t, "gossip", func() bool { return peer.Check(tokenOf("late")) == rescind.Revoked })
		fixtures.Eventually(t, "a reason", r.has(cluster.ReasonStoreAway))
		once := rescind.Token{Issuer: "app", ID: "once", ExpiresAt: rescind.MillisOf(time.Now().Add(time.Hour))}
		if err := r.Consume(t.Context(), once, rescind.Strict); !errors.Is(err, rescind.ErrNotConsumed) {
			t.Errorf("a strict use without a connection: %v", err)
		}
		fixtures.Eventually(t, "a check that does not wait", func() bool {
			waits := r.Status().Store.CheckWaits
			return r.Check(tokenOf("other")) == rescind.Valid && r.Status().Store.CheckWaits == waits
		})

		held.Close()
		fixtures.Eventually(t, "the outage ends", func() bool { return len(r.Status().Reasons) == 0 })
		r.revoke(t, "last") // Commits are in order.
		r.Close()
		peer.Close()
		open(t, d).wantRevoked(t, "late")
	})
}

// The peer has refused the token, so it must stay refused although its logout got 503 and its author has stopped.
func TestPeerStoresWhatAStoppedReplicaGossiped(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	db := poolOf(t, d.URL())
	db.SetMaxOpenConns(1)
	r := must(tryOpen(t, db, withGossip()))(t)
	peer := open(t, d, withGossip())
	fixtures.Eventually(t, "the replicas meet", func() bool { return r.knowsAPeer() && peer.knowsAPeer() })
	defer must(db.Conn(t.Context()))(t).Close()
	if _, err := r.tryRevoke(t.Context(), "orphan"); !errors.Is(err, rescind.ErrUnavailable) {
		t.Fatalf("a logout without a connection: %v", err)
	}
	fixtures.Eventually(t, "gossip", func() bool { return peer.Check(tokenOf("orphan")) == rescind.Revoked })
	r.Close()
	reader := open(t, d)
	admin(t, d, "UPDATE rescind_peers SET expires = expires + 3600") // Only gossip shows that the author has stopped.
	fixtures.Eventually(t, "the log has it", func() bool { return reader.Check(tokenOf("orphan")) == rescind.Revoked })
}

// The test runs itself again in a network namespace, where no other process has port 7946.
func TestDefaultGossipAddress(t *testing.T) {
	t.Parallel()
	if os.Getenv("IN_NAMESPACE") == "" {
		if out, err := exec.Command("unshare", "-n", "ip", "link", "add", "type", "veth").CombinedOutput(); err != nil {
			t.Skipf("network namespaces are unavailable: %v: %s", err, out)
		}
		cmd := exec.Command("unshare", "-n", os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "IN_NAMESPACE=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	advertisedAfter := func(commands string) string {
		must(exec.Command("sh", "-ec", commands).Output())(t)
		n := must(cluster.Start(cluster.Config{
			Drivers: drivers.All,
			SQL:     poolOf(t, "postgres://127.0.0.1:1/absent"), Key: clusterKey, Gossip: &cluster.Gossip{},
			Logger: new(logbook).logger(),
		}))(t)
		t.Cleanup(func() { n.Close() })
		return n.Status().Transports[0].Advertised
	}
	if got := advertisedAfter("ip link set lo up"); !strings.HasPrefix(got, "127.0.0.1:") {
		t.Errorf("without a network, the replica advertises %s", got)
	}
	first := advertisedAfter("ip link add type veth; ip addr add 10.9.0.1/24 dev veth0; ip link set veth0 up; " +
		"ip link set veth1 up; until ip link show veth0 | grep -q 'state UP'; do :; done")
	if second := advertisedAfter("true"); first != "10.9.0.1:7946" || second == first || second[:9] != first[:9] {
		t.Errorf("two replicas on one host advertise %s and %s", first, second)
	}
}

func TestRunningReplicasRepairTheLog(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		replicas := openTogether(t, d, 2)
		ids := []string{"before"}
		replicas[0].revoke(t, "before")
		countRows := func() int { return must(strconv.Atoi(admin(t, d, "SELECT COUNT(*) FROM rescind_log")))(t) }
		dumpedRows := countRows()
		dump := must(d.Dump())(t)
		for i, damage := range []string{
			dump,
			"DROP TABLE rescind_clusters, rescind_log, rescind_peers, rescind_claims",
			"TRUNCATE rescind_log",
			"UPDATE rescind_log SET data = 'damaged'",
		} {
			ids = append(ids, fmt.Sprint("after", i))
			replicas[i%2].revoke(t, ids[i+1])
			replicas[1-i%2].wantEnforced(t, ids[i+1])
			written := func() uint64 { return replicas[0].Status().Store.Rewritten + replicas[1].Status().Store.Rewritten }
			before := written()
			fixtures.Eventually(t, "the damage is done", func() bool { // A replica's row can collide with a dump's row.
				_, err := d.Admin(damage)
				return err == nil
			})
			if i < 3 {
				fixtures.Eventually(t, "a write-back", func() bool { return written() > before })
			}
			if damage == dump { // If the restore was retried, it may have erased the write-back counted above.
				fixtures.Eventually(t, "more rows than the dump has", func() bool { return countRows() > dumpedRows })
			}
			var starter replica
			fixtures.Eventually(t, "a start", func() bool { // On a busy machine, the copy can take more than 3 s.
				var err error
				starter, err = tryOpen(t, poolOf(t, d.URL()))
				return err == nil
			})
			starter.wantRevoked(t, ids...)
			starter.Close()
		}
	})
}

// A rollout keeps the key and the seeds. It goes from each store to the database, and back.
func TestRolloutsBetweenStores(t *testing.T) {
	t.Parallel()
	for name, other := range map[string]func(*testing.T) func(*cluster.Config){
		"memory": func(*testing.T) func(*cluster.Config) {
			return func(c *cluster.Config) { c.Memory = &cluster.Memory{} }
		},
		"disk": func(t *testing.T) func(*cluster.Config) {
			return func(c *cluster.Config) {
				c.DataDir, c.JoinTimeout = t.TempDir(), time.Second
				c.ServeStale = true // Only an open cluster can share its list with another store.
			}
		},
		"jetstream": jetStream,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, withOther := sqltest.New(t, sqltest.Postgres), other(t)
			running := must(tryOpen(t, nil, withGossip(), withOther))(t)
			start, ids := running.ListStart(), []string{"first"}
			running.revoke(t, "first")
			for step := range 4 {
				db, changes := poolOf(t, d.URL()), []func(*cluster.Config){withGossip(running.GossipAddr())}
				if step%2 == 1 {
					db, changes = nil, append(changes, withOther)
				}
				next := must(tryOpen(t, db, changes...))(t)
				next.wantRevoked(t, ids...)
				ids = append(ids, fmt.Sprint("during", step), fmt.Sprint("after", step))
				running.revoke(t, ids[len(ids)-2])
				fixtures.Eventually(t, "gossip", func() bool { return next.Check(tokenOf(ids[len(ids)-2])) == rescind.Revoked })
				running.Close()
				running = next
				running.revoke(t, ids[len(ids)-1])
				if step%2 == 0 { // The database alone must have everything now, and a restart forgets who wrote it.
					running.Close()
					running = open(t, d, withGossip(next.GossipAddr()), impatient) // Only seeds admit another store.
					running.wantRevoked(t, ids...)
				}
				if got := running.ListStart(); !got.Equal(start) {
					t.Errorf("step %d: the list starts at %v, want %v", step, got, start)
				}
			}
		})
	}
}

// jetStream starts a NATS server, and returns the settings of a member that stores its records there.
func jetStream(t *testing.T) func(*cluster.Config) {
	server := must(embedded.Start(embedded.Config{
		Listen: "127.0.0.1:0", StoreDir: t.TempDir(), Logger: new(logbook).logger(),
	}))(t)
	t.Cleanup(server.Shutdown)
	return func(c *cluster.Config) {
		c.NATS, c.SharedLog = &cluster.NATS{URL: server.ClientURL()}, &cluster.SharedLog{MaxBytes: 8 << 20}
		c.JoinTimeout = 3 * time.Second
	}
}
