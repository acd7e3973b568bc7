//go:build unix

package database

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

var (
	faultsLength = flag.String("faults", "", "short: each fault once, with PostgreSQL; long: all scenarios")
	faultsSeed   = flag.Uint64("faults.seed", 1, "the seed of TestDatabaseFaults")
	faultsFor    = flag.Duration("faults.for", 10*time.Minute, "how long -faults long goes on")
)

func needFaults(t *testing.T) (isLong bool) {
	if *faultsLength == "" {
		t.Skip("set -faults to short or long")
	}
	if *faultsLength != "short" && *faultsLength != "long" {
		t.Fatalf("-faults is %q; set it to short or long", *faultsLength)
	}
	t.Parallel()
	return *faultsLength == "long"
}

// needLongFaults is for the scenarios that only -faults long runs. Their tests run one after another, and before the
// random faults, because some of them measure a recovery.
func needLongFaults(t *testing.T) {
	if *faultsLength != "long" {
		t.Skip("set -faults to long")
	}
}

func TestDatabaseFaults(t *testing.T) {
	kinds, isLong := []sqltest.Kind{sqltest.Postgres}, needFaults(t)
	if isLong {
		kinds = append(kinds, sqltest.MariaDB)
	}
	for i, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			s := newSite(t, kind)
			r := &run{site: s, oracle: newOracle(s), random: rand.New(rand.NewPCG(*faultsSeed, uint64(i))), isLong: isLong}
			r.all()
		})
	}
}

// TestDatabaseFaultsCatchAutoIncrement lets a sequence number the log's rows, as an auto-increment column does. A delay
// before each commit makes rows overtake each other often, so that a few users stand in for a busy application.
func TestDatabaseFaultsCatchAutoIncrement(t *testing.T) {
	needFaults(t)
	s := newSite(t, sqltest.Postgres)
	s.startAll(false)
	s.admit(s.replicas[:]...)
	_, err := s.db.Exec(`
		CREATE SEQUENCE numbers;
		SELECT setval('numbers', (SELECT MAX(seq) FROM rescind_log));
		CREATE FUNCTION auto_increment() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			NEW.seq := nextval('numbers');
			PERFORM pg_sleep(random() * 0.3);
			RETURN NEW;
		END $$;
		CREATE TRIGGER auto_increment BEFORE INSERT ON rescind_log FOR EACH ROW EXECUTE FUNCTION auto_increment()`)
	must(t, err)
	o := newOracle(s)
	defer o.browse()()
	fixtures.Eventually(t, "the oracle finds a missed row", func() bool {
		logouts := o.confirmed() // The store repairs a gap within seconds, so only the latest logouts show one.
		for _, l := range logouts[max(0, len(logouts)-2*browsers):] {
			for _, r := range s.replicas {
				o.checkEnded(r, l)
			}
		}
		return slices.ContainsFunc(o.found(), func(v string) bool { return strings.Contains(v, passesAfterLogout) })
	})
	t.Logf("after %d logouts: %s", len(o.confirmed()), o.found()[0])
}

// run injects one fault after another into a site, while users browse.
type run struct {
	*site
	oracle *oracle
	random *rand.Rand
	isLong bool
	dumps  []dump
}

// scenario runs play as a parallel subtest on a site of its own, which has no replica yet. Users browse at the replicas
// that play admits, and a wrong answer fails the test.
func scenario(t *testing.T, name string, kind sqltest.Kind, play func(*run)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		s := newSite(t, kind)
		r := &run{site: s, oracle: newOracle(s), random: rand.New(rand.NewPCG(*faultsSeed, 0))}
		stopBrowsing := r.oracle.browse()
		defer func() {
			stopBrowsing()
			t.Logf("%d confirmed logouts in effect, %+v", len(r.oracle.logouts), r.oracle.tally)
			r.reportViolations()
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
	r.startAll(true)
	r.admit(r.replicas[:]...)
	r.eventually("gossip connects the replicas", func() bool { return r.status(r.replicas[0]).Members >= fleetSize-1 })
	stopBrowsing := r.oracle.browse()
	defer func() {
		for _, p := range r.replicas {
			_ = p.Continue() // After a failure, a browser may be waiting for a frozen replica.
		}
		stopBrowsing()
		r.t.Logf("seed %d: %d replicas, %d confirmed logouts in effect, %+v", *faultsSeed, r.started,
			len(r.oracle.logouts), r.oracle.tally)
	}()
	r.logOutSome()
	r.takeDump()
	end := time.Now().Add(*faultsFor)
	for isDone := false; !isDone; isDone = !r.isLong || time.Now().After(end) {
		r.eachFaultWhileCompacting()
		for until := time.Now().Add(leaveCompactionFor); r.isLong && time.Now().Before(until) && time.Now().Before(end); {
			r.inject(faults[r.random.IntN(len(faults))])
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
	r.t.Logf("%s the log begins at row %d; %s", time.Now().Format("15:04:05.000"), r.firstRow(), f.name)
	f.inject(r)
	if r.stopAtViolation(); r.random.IntN(3) == 0 {
		r.takeDump()
	}
}

func (r *run) reportViolations() {
	r.t.Helper()
	if found := r.oracle.takeFound(); len(found) > 0 {
		r.t.Errorf("%d wrong answers:\n%s", len(found), strings.Join(found[:min(len(found), 10)], "\n"))
	}
}

func (r *run) stopAtViolation() {
	r.t.Helper()
	r.reportViolations()
	if r.t.Failed() {
		r.t.FailNow()
	}
}

func (r *run) eventually(what string, holds func() bool) {
	r.t.Helper()
	fixtures.Eventually(r.t, what, func() bool { r.stopAtViolation(); return holds() })
}

func (r *run) status(of *replica) (s nodeStatus) {
	must(r.t, json.Unmarshal([]byte(of.send("/status", "").Body), &s))
	return s
}

// logOutSome returns when a few more logouts are confirmed. It does not rely on the browsers, which may all be waiting
// for a frozen replica.
func (r *run) logOutSome() []*logout {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), fixtures.Patience)
	defer cancel()
	logouts := make([]*logout, 6)
	var visits sync.WaitGroup
	for i := range logouts {
		visits.Go(func() { logouts[i] = r.oracle.visit(ctx) })
	}
	if visits.Wait(); slices.Contains(logouts, nil) {
		r.t.Fatal("the replicas do not confirm logouts")
	}
	return logouts
}

// prolong calls do once. In the long run, it sometimes repeats do beyond the 30 s that a registration or a statement
// lasts.
func (r *run) prolong(do func()) {
	until := time.Now()
	if r.isLong && r.random.IntN(6) == 0 {
		until = until.Add(35 * time.Second)
	}
	for do(); time.Now().Before(until); do() {
		r.stopAtViolation()
	}
}

// admitChecked demands the right answers from replicas as soon as they are ready. The first replica is asked about all
// logouts, and the others about the latest 50.
func (r *run) admitChecked(replicas ...*replica) {
	for i, started := range replicas {
		r.admit(started)
		r.oracle.checkGood(started, r.oracle.oldLogin)
		logouts := r.oracle.confirmed()
		if i > 0 {
			logouts = logouts[max(0, len(logouts)-50):]
		}
		for _, l := range slices.Backward(logouts) {
			r.oracle.checkEnded(started, l)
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
// replica is new, because the oracle is strictest with one that has never stopped waiting for the database.
func (r *run) freeze() {
	host := r.random.IntN(fleetSize)
	r.withdraw(r.replicas[host])
	r.replicas[host].stop()
	frozen := r.start(host, true)
	r.admit(frozen)
	defer r.cutGossip(host)()
	r.pause(frozen)
	var missed []*logout
	r.prolong(func() { missed = r.logOutSome() })
	var requests sync.WaitGroup
	for _, l := range missed { // As on Cloud Run, the requests arrive before the process runs again.
		requests.Go(func() { r.oracle.checkEnded(frozen, l) })
	}
	err := frozen.Continue()
	requests.Wait()
	must(r.t, err)
	r.admitChecked(frozen)
}

func (r *run) pause(frozen *replica) {
	r.withdraw(frozen)
	must(r.t, frozen.Pause())
}

func (r *run) withoutGossip() {
	defer r.cutGossip(r.random.Perm(fleetSize)[:1+r.random.IntN(fleetSize)]...)()
	r.prolong(func() { r.logOutSome() })
	r.logOutSome()
}

func (r *run) crashDatabase() {
	r.database.Server.Crash()
	r.outageOfAll(func() { r.atDatabase(r.database.Server.Restart) })
}

func (r *run) lock() { r.outageOfAll(r.lockLog()) }

func (r *run) exhaustPool() {
	starved := r.replicas[r.random.IntN(fleetSize)]
	r.eventually("the pool is exhausted", func() bool {
		return starved.send("/exhaust-pool", "").Status == http.StatusOK
	})
	unstored := r.duringOutage(starved)
	r.logOutSome()
	starved.send("/release-pool", "")
	r.awaitStored(unstored)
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
	if starting.isReady() {
		r.oracle.violate("%v is ready without the database", starting)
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
func (r *run) duringOutage(at *replica) (unstored login) {
	r.prolong(func() {
		unstored = r.oracle.newLogin()
		if _, got := r.oracle.logOut(at, unstored); got.Status != http.StatusServiceUnavailable {
			r.oracle.violate("without the database, %v answers a logout with %d %s", at, got.Status, got.Body)
		}
		if got := r.oracle.check(at, unstored); got.Status != http.StatusUnauthorized {
			r.oracle.violate("%v does not enforce a logout that it could not store: %d %s", at, got.Status, got.Body)
		}
		r.eventually("the replica stops waiting", func() bool {
			got := r.oracle.checkGood(at, r.oracle.oldLogin)
			return got.HasStoppedWaiting && (!got.Staleness.Known || got.Staleness.Bound > time.Second)
		})
		// The replica's own counter shows whether checks still wait. Each browser may have one that began earlier.
		before := r.status(at).CheckWaits
		for range 4 * browsers {
			r.oracle.checkGood(at, r.oracle.oldLogin)
		}
		if waits := r.status(at).CheckWaits - before; waits > browsers {
			r.oracle.violate("%d more checks at %v waited for a database that had failed", waits, at)
		}
	})
	return unstored
}

// awaitStored waits until the database holds a logout, although nobody has repeated it.
func (r *run) awaitStored(l login) {
	witness := r.startWitness()
	r.eventually("the logout of "+l.user+" is stored", func() bool {
		return r.oracle.check(witness, l).Status == http.StatusUnauthorized
	})
	witness.stop()
}

// startWitness starts a replica without gossip, which knows only what the database holds.
func (r *run) startWitness() *replica {
	witness := r.start(spareHost, false)
	must(r.t, witness.awaitReady())
	return witness
}

func (r *run) takeDump() {
	d := dump{began: time.Now()}
	r.retry("take a dump", func() (err error) {
		d.text, err = r.database.Dump()
		return err
	})
	r.dumps = append(r.dumps[max(0, len(r.dumps)-3):], d)
}

// restoreDump restores one of the latest dumps. MariaDB's dump creates each table before it locks the table. In half of
// the first attempts, the replicas get time to append rows in between.
func (r *run) restoreDump() dump {
	d := r.dumps[r.random.IntN(len(r.dumps))]
	const lock = "LOCK TABLES `rescind_log` WRITE;"
	text := strings.Replace(d.text, lock, "DO SLEEP(1); "+lock, r.random.IntN(2))
	r.oracle.noteRestore()
	r.retry("restore a dump", func() error {
		_, err := r.database.Admin(text)
		text = d.text
		return err
	})
	return d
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
	r.restoreDump()
	must(r.t, sleeper.Continue())
	r.admit(sleeper)

	// A replica that has not noticed the restore yet may be missing from the restored rescind_peers.
	logouts, since := r.oracle.awaitLogouts(), time.Now()
	for _, running := range r.replicas {
		r.eventually(fmt.Sprint(running, " reads the restored log"), func() bool {
			return r.hasReadSince(running, since)
		})
	}
	witness := r.startWitness()
	for _, l := range logouts {
		r.awaitRefusal(l, append(r.servingNow(), witness)...)
	}
	witness.stop()
	r.oracle.noteRepair()
}

// hasReadSince reports whether the staleness that a replica states is less than the time since a moment.
func (r *run) hasReadSince(at *replica, since time.Time) bool {
	elapsed := time.Since(since)
	staleness := r.oracle.checkGood(at, r.oracle.oldLogin).Staleness
	return staleness.Known && staleness.Bound < elapsed
}

// awaitRefusal waits until the replicas refuse a token. The oracle judges each answer until then.
func (r *run) awaitRefusal(l *logout, replicas ...*replica) {
	for _, at := range replicas {
		r.eventually(fmt.Sprint(at, " gets the logout of ", l.user), func() bool { return r.oracle.checkEnded(at, l) })
	}
}

// restoreAndKillAll leaves the replicas no time to write back. The store then promises only what the dump holds.
func (r *run) restoreAndKillAll() {
	r.logOutSome()
	d := r.restoreDump()
	r.kill(r.replicas[:]...)
	r.oracle.giveUpSince(d.began)
	r.oracle.noteRepair()
	r.startAll(true)
	r.admitChecked(r.replicas[:]...)
}
