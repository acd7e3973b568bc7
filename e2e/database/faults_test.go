package database

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

var (
	faultsSeed = flag.Uint64("faults.seed", 1, "the seed of TestDatabaseFaults")
	faultsFor  = flag.Duration("faults.for", 10*time.Minute, "how long -faults long goes on")
)

// TestDatabaseFaults injects each fault once with PostgreSQL. The long run adds MariaDB, and repeats the faults.
func TestDatabaseFaults(t *testing.T) {
	t.Parallel()
	kinds := []sqltest.Kind{sqltest.Postgres}
	if site.IsLong() {
		kinds = append(kinds, sqltest.MariaDB)
	}
	for i, kind := range kinds {
		scenario(t, string(kind), kind, func(r *run) {
			r.random = rand.New(rand.NewPCG(*faultsSeed, uint64(i)))
			r.all()
		})
	}
}

// TestDatabaseFaultsCatchAutoIncrement lets a sequence number the log's rows, as an auto-increment column does. A delay
// before each commit makes rows overtake each other often, so that a few users stand in for a busy application.
func TestDatabaseFaultsCatchAutoIncrement(t *testing.T) {
	t.Parallel()
	f := newFleet(t, sqltest.Postgres)
	f.startAll(false)
	f.admit(f.replicas[:]...)
	_, err := f.db.Exec(`
		CREATE SEQUENCE numbers;
		SELECT setval('numbers', (SELECT MAX(seq) FROM rescind_log));
		CREATE FUNCTION auto_increment() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			NEW.seq := nextval('numbers');
			PERFORM pg_sleep(random() * 0.3);
			RETURN NEW;
		END $$;
		CREATE TRIGGER auto_increment BEFORE INSERT ON rescind_log FOR EACH ROW EXECUTE FUNCTION auto_increment()`)
	f.Must(err)

	u := newUsers(f)
	defer func() {
		for _, v := range f.Judge.Take() {
			if v.Kind != judge.Passes {
				t.Error(v)
			}
		}
	}()
	defer u.browse()()
	fixtures.Eventually(t, "the judge finds a missed row", func() bool {
		// The store repairs a gap within seconds, so only the latest logouts show one.
		for _, token := range u.latest(2 * browsers) {
			for _, n := range f.replicas {
				u.check(n, token)
			}
		}
		return f.Judge.Tally().Violations[judge.Passes] > 0
	})
	t.Logf("a token has passed after %d logouts", len(f.Ended()))
}

// run injects one fault after another into a fleet, while users browse.
type run struct {
	*fleet
	users  *users
	random *rand.Rand
	dumps  []dump
}

// scenario runs play as a parallel subtest on a site of its own, which has no replica yet. Users browse at the replicas
// that play admits, and a wrong answer fails the test.
func scenario(t *testing.T, name string, kind sqltest.Kind, play func(*run)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		f := newFleet(t, kind)
		r := &run{fleet: f, users: newUsers(f), random: rand.New(rand.NewPCG(*faultsSeed, 0))}
		stopBrowsing := r.users.browse()
		defer func() {
			for _, n := range f.Running() {
				n.Thaw() // After a failure, a browser may be waiting for a frozen replica.
			}
			stopBrowsing()
			f.ReportViolations()
		}()
		play(r)
	})
}

type dump struct {
	text  string
	began time.Time // The dump holds every logout that was confirmed by this time.
}

type fault struct {
	name   string
	inject func(*run) // The function returns when the site has recovered.
}

var faults = []fault{
	{"kill all replicas", (*run).killAll},
	{"freeze a replica", (*run).freeze},
	{"cut gossip", (*run).withoutGossip},
	{"crash the database", (*run).crashDatabase},
	{"lock the log", (*run).lock},
	{"exhaust a pool", (*run).exhaustPool},
	{"restore a dump", (*run).restore},
	{"restore a dump, and kill all replicas", (*run).restoreAndKillAll},
}

// leaveCompactionFor is how long the long run leaves the compaction to the replicas after each pass through the faults
// with compactOften. They need up to 95 s to delete the rows that a copy replaces.
const leaveCompactionFor = 2 * time.Minute

func (r *run) all() {
	r.Note("-faults.seed %d", *faultsSeed)
	r.startAll(true)
	r.admit(r.replicas[:]...)
	r.eventually("gossip connects the replicas", func() bool { return r.status(r.replicas[0]).Members >= fleetSize-1 })
	r.logOutSome()
	r.takeDump()
	end := time.Now().Add(*faultsFor)
	goesOn := func() bool { return site.IsLong() && time.Now().Before(end) }
	for {
		r.eachFaultWhileCompacting()
		until := time.Now().Add(leaveCompactionFor)
		for goesOn() && time.Now().Before(until) {
			r.inject(faults[r.random.IntN(len(faults))])
		}
		if !goesOn() {
			break
		}
	}
	r.inject(faults[0]) // Only the database can give the logouts to the last replicas.
}

func (r *run) eachFaultWhileCompacting() {
	r.duringCompaction(func() {
		for _, i := range r.random.Perm(len(faults)) {
			r.inject(faults[i])
		}
	})
}

// duringCompaction calls do while the log is compacted often, and demands that a compaction succeeds.
func (r *run) duringCompaction(do func()) {
	defer r.compactOften()()
	first := r.firstRow()
	do()
	r.eventually("a compaction", func() bool { return r.firstRow() != first })
}

func (r *run) inject(f fault) {
	r.Note("the log begins at row %d; %s", r.firstRow(), f.name)
	f.inject(r)
	r.StopAtViolation()
	if r.random.IntN(3) == 0 {
		r.takeDump()
	}
}

func (r *run) eventually(what string, holds func() bool) {
	r.T.Helper()
	fixtures.Eventually(r.T, what, func() bool {
		r.StopAtViolation()
		return holds()
	})
}

func (r *run) status(of *site.Node) (s api.Status) {
	r.Must(json.Unmarshal([]byte(of.Send("POST /status", "").Body), &s))
	return s
}

// logOutSome returns when a few more logouts are confirmed. It does not rely on the browsers, which may all be waiting
// for a frozen replica.
func (r *run) logOutSome() []*judge.Token {
	r.T.Helper()
	ctx, cancel := context.WithTimeout(r.T.Context(), fixtures.Patience)
	defer cancel()
	logouts := make([]*judge.Token, 6)
	var visits sync.WaitGroup
	for i := range logouts {
		visits.Go(func() { logouts[i] = r.users.visit(ctx) })
	}
	if visits.Wait(); slices.Contains(logouts, nil) {
		r.T.Fatal("the replicas do not confirm logouts")
	}
	return logouts
}

// prolong calls do once. In the long run, it sometimes repeats do beyond the 30 s that a registration or a statement
// lasts.
func (r *run) prolong(do func()) {
	until := time.Now()
	if site.IsLong() && r.random.IntN(6) == 0 {
		until = until.Add(35 * time.Second)
	}
	for do(); time.Now().Before(until); do() {
		r.StopAtViolation()
	}
}

// admitChecked demands the right answers from replicas as soon as they are ready. The first replica is asked about all
// logouts, and the others about the latest 50.
func (r *run) admitChecked(replicas ...*site.Node) {
	for i, started := range replicas {
		r.admit(started)
		r.users.check(started, r.users.oldLogin)
		count := 50
		if i == 0 {
			count = math.MaxInt
		}
		for _, token := range slices.Backward(r.users.latest(count)) {
			r.users.check(started, token)
		}
	}
}

func (r *run) killAll() {
	r.logOutSome()
	r.kill(r.replicas[:]...)
	r.startAll(true)
	r.admitChecked(r.replicas[:]...)
}

// freeze stops a replica that gossip does not reach either, so that only a read can tell it of the logouts. The
// replica is new, because the judge is strictest with one that has never stopped waiting for the database.
func (r *run) freeze() {
	host := r.random.IntN(fleetSize)
	r.drain(r.replicas[host])
	r.replicas[host].Stop()
	frozen := r.start(host, true)
	r.admit(frozen)
	defer r.cutGossip(host)()
	r.pause(frozen)
	var missed []*judge.Token
	r.prolong(func() { missed = r.logOutSome() })
	var requests sync.WaitGroup
	for _, token := range missed { // As on Cloud Run, the requests arrive before the process runs again.
		requests.Go(func() { r.users.check(frozen, token) })
	}
	frozen.Thaw()
	requests.Wait()
	r.admitChecked(frozen)
}

func (r *run) pause(frozen *site.Node) {
	r.drain(frozen)
	frozen.Freeze()
}

func (r *run) withoutGossip() {
	defer r.cutGossip(r.random.Perm(fleetSize)[:1+r.random.IntN(fleetSize)]...)()
	r.prolong(func() { r.logOutSome() })
	r.logOutSome()
}

func (r *run) crashDatabase() {
	r.Database.Crash()
	r.outageOfAll(r.Database.Restart)
}

func (r *run) lock() { r.outageOfAll(r.lockLog()) }

// exhaustPool leaves a replica only the connection that it keeps.
func (r *run) exhaustPool() {
	busy := r.replicas[r.random.IntN(fleetSize)]
	r.holdConnections([]*site.Node{busy}, 0)
	r.eventually("a replica with a full pool confirms a logout", func() bool { return r.confirmsLogout(busy) })
	r.prolong(func() { r.logOutSome() })
	releaseConnections([]*site.Node{busy})
}

// outageOfAll replaces a replica while no replica can use the database, and then calls end. In half of the cases, all
// replicas die just before that.
func (r *run) outageOfAll(end func()) {
	end = sync.OnceFunc(end)
	defer end()
	hosts := r.random.Perm(fleetSize)
	r.kill(r.replicas[hosts[0]])
	starting := r.start(hosts[0], true)
	unstored := r.duringOutage(r.replicas[hosts[1]])
	if starting.IsServing() {
		r.Judge.Violate("%v is ready without the database", starting)
	}
	if r.random.IntN(2) == 0 {
		r.kill(r.replicas[:]...)
		r.startAll(true)
		end()
		r.admitChecked(r.replicas[:]...)
		return
	}
	end()
	r.admitChecked(starting)
	r.awaitStored(unstored)
}

// duringOutage checks a replica that cannot use the database, and returns a logout that it has yet to store.
func (r *run) duringOutage(at *site.Node) (unstored *judge.Token) {
	r.prolong(func() {
		unstored = r.NewToken()
		if got := r.users.logOut(at, unstored); got.Status != http.StatusServiceUnavailable {
			r.Judge.Violate("without the database, %v answers a logout with %d %s", at, got.Status, got.Body)
		}
		if got := r.users.check(at, unstored); got.Status != http.StatusUnauthorized {
			r.Judge.Violate("%v does not enforce a logout that it could not store: %d %s", at, got.Status, got.Body)
		}
		r.eventually("the replica stops waiting", func() bool {
			got := r.users.check(at, r.users.oldLogin)
			return got.HasStoppedWaiting && (!got.Staleness.Known || got.Staleness.Bound > time.Second)
		})
		// The replica's own counter shows whether checks still wait. Each browser may have one that began earlier.
		before := r.status(at).CheckWaits
		for range 4 * browsers {
			r.users.check(at, r.users.oldLogin)
		}
		if waits := r.status(at).CheckWaits - before; waits > browsers {
			r.Judge.Violate("%d more checks at %v waited for a database that had failed", waits, at)
		}
	})
	return unstored
}

// awaitStored waits until the database holds a logout, although nobody has repeated it.
func (r *run) awaitStored(token *judge.Token) {
	witness := r.startWitness()
	r.awaitRefusal(token, witness)
	witness.Stop()
}

// startWitness starts a replica without gossip, which knows only what the database holds.
func (r *run) startWitness() *site.Node {
	witness := r.start(spareHost, false)
	awaitReady(witness)
	return witness
}

func (r *run) takeDump() {
	d := dump{began: time.Now()}
	r.retry("take a dump", func() (err error) {
		d.text, err = r.Database.Dump()
		return err
	})
	r.dumps = append(r.dumps[max(0, len(r.dumps)-3):], d)
}

// restoreDump restores one of the latest dumps. MariaDB's dump creates each table before it locks the table. In half of
// the first attempts, the replicas get time to append rows in between.
func (r *run) restoreDump() (d dump, repaired func()) {
	d = r.dumps[r.random.IntN(len(r.dumps))]
	const lock = "LOCK TABLES `rescind_log` WRITE;"
	text := strings.Replace(d.text, lock, "DO SLEEP(1); "+lock, r.random.IntN(2))
	repaired = r.Judge.Restoring()
	r.retry("restore a dump", func() error {
		_, err := r.Database.Admin(text)
		text = d.text
		return err
	})
	return d, repaired
}

// restore expects the running replicas to write back all that the dump lacks. One of them may sleep through the
// restore, and gossip may be cut.
func (r *run) restore() {
	r.logOutSome()
	if r.random.IntN(2) == 0 {
		defer r.cutGossip(r.random.Perm(fleetSize)...)()
	}
	sleeper := r.replicas[r.random.IntN(fleetSize)]
	if r.random.IntN(2) == 0 {
		r.pause(sleeper)
	}
	_, repaired := r.restoreDump()
	sleeper.Thaw()
	r.admit(sleeper)

	// A replica that has not noticed the restore yet may be missing from the restored rescind_peers.
	logouts := r.users.awaitLogouts()
	since := time.Now()
	for _, running := range r.replicas {
		r.eventually(fmt.Sprint(running, " reads the restored log"), func() bool {
			return r.hasReadSince(running, since)
		})
	}
	witness := r.startWitness()
	for _, token := range logouts {
		r.awaitRefusal(token, append(r.servingNow(), witness)...)
	}
	witness.Stop()
	repaired()
}

// hasReadSince reports whether the staleness that a replica states is less than the time since a moment.
func (r *run) hasReadSince(at *site.Node, since time.Time) bool {
	elapsed := time.Since(since)
	staleness := r.users.check(at, r.users.oldLogin).Staleness
	return staleness.Known && staleness.Bound < elapsed
}

// awaitRefusal waits until the replicas refuse a token. The judge hears each answer until then.
func (r *run) awaitRefusal(token *judge.Token, replicas ...*site.Node) {
	for _, at := range replicas {
		r.eventually(fmt.Sprint(at, " gets the logout of ", token), func() bool { return r.users.isRefused(at, token) })
	}
}

// restoreAndKillAll leaves the replicas no time to write back. The store then promises only what the dump holds.
func (r *run) restoreAndKillAll() {
	r.logOutSome()
	d, repaired := r.restoreDump()
	r.kill(r.replicas[:]...)
	r.users.giveUpSince(d.began)
	repaired()
	r.startAll(true)
	r.admitChecked(r.replicas[:]...)
}
