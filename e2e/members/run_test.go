package members

import (
	"cmp"
	"context"
	"flag"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/cmd/node/e2e/internal/site"
)

var (
	runFor    = flag.Duration("faults.for", 0, "how long to make faults, each at least once; 0: not at all")
	seed      = flag.Uint64("faults.seed", 0, "decides the order of faults; 0: a random one")
	kindNames = flag.String("faults.kinds", "open", "the sites to run at the same time, out of open,named,shared")
	gentle    = flag.Bool("faults.gentle", false, "a light load, for long runs beside other work")
	lifetime  = flag.Duration("faults.lifetime", 10*time.Minute, "of tokens; at least twice a fault with its recovery")
)

// kind is a way to run a cluster, with the promise that it makes.
type kind struct {
	flags     []string      // the command-line flags of each member
	fresh     time.Duration // the staleness below which a node has recovered
	majority  bool          // The staleness bound covers only what a majority has acknowledged.
	sharedLog bool          // The members have no disk, and store their records in NATS.
}

var kinds = map[string]kind{
	"open":  {fresh: time.Second, flags: []string{"--checks.on-stale", "serve"}},
	"named": {fresh: time.Second, majority: true, flags: []string{"--cluster.members", "n0,n1,n2,n3,n4"}},
	"shared": {fresh: 3 * time.Second, sharedLog: true, flags: []string{
		"--store.kind", "jetstream", "--store.dangerously-assume-sync=true", "--cluster.forget-after", "2m",
	}},
}

// covers reports whether the staleness bound covers a revocation with this outcome.
func (k kind) covers(ack string, result outcome) bool {
	if k.majority {
		return ack == "majority" && result == confirmed
	}
	return result != failed
}

// diskOf returns the host on whose disk a member keeps its records.
func (k kind) diskOf(member int) int {
	if k.sharedLog {
		return natsHost
	}
	return member
}

// run is one run of the test, on one site.
type run struct {
	*deployment
	client *client
	rand   *rand.Rand

	// variant describes the current fault in the log, if that fault can be injected in several ways.
	variant string

	faults  int            // the number of faults injected so far
	lasted  time.Duration  // the time from the start until the site recovered from the latest fault
	samples map[int]series // the resource usage of sparedMember and sparedRelay, by node
	summary *summary       // nil until the run is judged
}

// TestFaults injects one fault after another into each kind of site, and judges all that a client sees.
func TestFaults(t *testing.T) {
	if *runFor == 0 {
		t.Skip("takes minutes: say how many, -faults long -faults.for 3m")
	}
	site.NeedFaults(t)
	if end, bounded := t.Deadline(); bounded && time.Until(end) < *runFor+5*time.Minute {
		t.Fatalf("use -timeout %v: a time-out would leave processes and namespaces behind", *runFor+10*time.Minute)
	}
	*seed = cmp.Or(*seed, rand.Uint64())
	t.Logf("-faults.seed %d", *seed)
	var sites sync.WaitGroup // t.Parallel would run only as many as there are processors
	for name := range strings.SplitSeq(*kindNames, ",") {
		sites.Go(func() { t.Run(name, func(t *testing.T) { runSite(t, name) }) })
	}
	sites.Wait()
}

func runSite(t *testing.T, name string) {
	k, ok := kinds[name]
	if !ok {
		t.Fatalf("-faults.kinds: unknown kind %q; use open, named or shared", name)
	}
	l := fullLoad
	if *gentle {
		l = gentleLoad
	}
	r := &run{rand: rand.New(rand.NewPCG(*seed, 0)), samples: map[int]series{}}
	t.Cleanup(r.report) // The first cleanup runs last, when the processes have ended and their CPU time is known.
	r.deployment = newDeployment(t, k)
	r.client = newClient(r.deployment, l)
	r.healed(r.client)

	defer r.judgeRun(name) // Hours of answers are worth judging even if t.Fatal ends the run early.
	r.makeFaults()
	r.wait(10 * time.Second) // the last revocations must spread, also those that no bound covers
	r.healed(r.client)
	r.client.audit(r.client.remaining())
}

// makeFaults injects each fault once under load, and then random ones until the time is up.
func (r *run) makeFaults() {
	ctx, stop := context.WithCancel(r.T.Context())
	var loading sync.WaitGroup
	defer loading.Wait()
	defer stop()
	loading.Go(func() { r.client.run(ctx) })
	r.wait(3 * time.Second) // so that there is something to lose
	r.inflict(blackout)
	for _, f := range all {
		r.inflict(f)
		r.sample()
	}
	for r.client.now() < *runFor {
		r.inflict(all[r.rand.IntN(len(all))])
		r.wait(r.client.load.rest)
		r.sample()
	}
	r.inflict(blackout)
}

// inflict injects a fault, lets the site recover, and audits the tokens that are due.
func (r *run) inflict(f fault) {
	began := r.client.now()
	r.variant = ""
	r.faults++
	r.T.Logf("%4.0f s  %s", began.Seconds(), f.name)
	f.do(r)
	ended := r.client.now()
	r.Must(r.Network.Heal())
	r.healed(r.client)
	r.lasted = r.client.now()
	r.T.Logf("        %.1f s, recovered after %.1f s %s",
		(ended - began).Seconds(), (r.lasted - ended).Seconds(), r.variant)
	r.client.audit(r.client.due())
}

// judgeRun fails the test for each violation, gap in coverage and resource leak. It sets r.summary.
func (r *run) judgeRun(kindName string) {
	tally := r.Judge.Tally()
	coverage := r.client.coverage
	r.T.Logf("%+v", tally)
	r.T.Log("acknowledged by entrance:", coverage)
	r.ReportViolations()
	for _, gap := range coverage.gaps() {
		r.T.Error(gap)
	}

	r.summary = &summary{
		kind:           kindName,
		seed:           *seed,
		lasted:         r.lasted,
		faults:         r.faults,
		acknowledged:   sum(coverage.acked),
		tally:          tally,
		memberGrowth:   r.judgeResources(sparedMember),
		followerGrowth: r.judgeResources(sparedRelay),
	}
}

// warmUp returns how long a node's resource usage may grow without being a leak. That is the first half of the run, in
// which bounded buffers fill, and at least the time until records expire as fast as they arrive. A node without a disk
// keeps all records for its first hour.
func (r *run) warmUp() time.Duration {
	untilSteady := *lifetime + rescind.RetentionMargin
	if r.kind.sharedLog {
		untilSteady = max(untilSteady, time.Hour)
	}
	return max(r.lasted/2, untilSteady+5*time.Minute) // for the first blackout, the sweep and the collector
}

// judgeResources fails the test if node i leaks, and describes how fast its resource usage grows.
func (r *run) judgeResources(i int) string {
	s, note := r.samples[i].since(r.warmUp()), ""
	if len(s) < fewestSamples {
		s, note = r.samples[i], " (warming up)"
	}
	if len(s) < fewestSamples {
		return "too few samples"
	}
	r.T.Logf("n%d in %d samples: %s", i, len(s), s.ranges())
	for _, leak := range r.samples[i].leaks() { // these need no warm-up
		r.T.Errorf("n%d: %s", i, leak)
	}
	return s.slopes() + note
}

// report logs the CPU usage and the summary. It logs nothing if the site did not start.
func (r *run) report() {
	if r.summary == nil {
		return
	}
	cpuPercent := 100 * float64(r.cpuTime()) / float64(r.client.now())
	r.T.Logf("the nodes and NATS used %.1f %% of a core\n%s", cpuPercent, r.summary.table(r.T.Failed()))
}
