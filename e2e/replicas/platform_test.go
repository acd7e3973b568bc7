//go:build unix

package replicas

import (
	"flag"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
)

var (
	platformRun     = flag.String("platform", "", "run the tests in network namespaces: short or long")
	programOverride = flag.String("platform.program", "", "a build of the README's program to test instead of this tree")
)

func isLong() bool { return *platformRun == "long" }

func onlyLong(t *testing.T) {
	if !isLong() {
		t.Skip("the test takes more than a minute; run .ci/nightly platform")
	}
}

var missingForPlatform = sync.OnceValue(func() string {
	if _, err := exec.LookPath("nft"); err != nil {
		return "needs nftables"
	}
	return netfault.Missing()
})

const (
	gossipPort = "7946"
	rejectMode = "RESCIND_CHECKS_ON_STALE=reject"
)

// platform imitates a container platform. Every pod, the DNS server and each NATS server is a machine on one subnet,
// which has no route to any other network.
//
// Whenever a test waits, the platform asks every pod about the tokens in good and ended, and fails on a wrong answer.
type platform struct {
	t       *testing.T
	network *netfault.Network
	zone    *zone
	nats    []*natsMachine

	// These fields apply to the pods that are created next.
	program string
	env     []string
	prefix6 string // If prefix6 is set, a machine also gets an IPv6 address with this prefix.

	pods   []*pod   // the running pods, oldest first
	all    []*pod   // pods and those that have ended
	good   []string // tokens that must never get 401
	ended  []string // tokens that must never pass
	steady bool     // If steady is true, a good token must not get 503 either.
	checks int
}

// newPlatform returns a platform whose pods have the given variables.
func newPlatform(t *testing.T, choice transports, env ...string) *platform {
	if *platformRun != "short" && !isLong() {
		t.Skip("the test makes network namespaces; run .ci/step quick_platform")
	}
	if why := missingForPlatform(); why != "" {
		t.Skip("no platform: " + why)
	}
	p := &platform{t: t, program: *programOverride}
	var err error
	if p.program == "" {
		p.program, err = buildProgram()
		p.must(err)
	}
	p.network, err = netfault.NewNetwork(0)
	p.must(err)
	t.Cleanup(func() { p.must(p.network.Close()) })
	p.zone = startZone(p.addMachine())
	p.env = []string{
		"TEST_DNS_SERVER=" + net.JoinHostPort(p.zone.ip, "53"), "JWT_SECRET=" + randomKey(),
		"RESCIND_CLUSTER_KEY=" + randomKey(),
	}
	if choice.gossip {
		p.env = append(p.env, "RESCIND_GOSSIP_JOIN=dns+"+apiName+":"+gossipPort)
	}
	if choice.nats {
		p.env = append(p.env, p.addNATS().variable())
	}
	p.env = append(p.env, env...)
	return p
}

// inParallel runs test for each case, and beside the other tests.
func inParallel[T any](t *testing.T, cases map[string]T, test func(*testing.T, T)) {
	t.Parallel()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, c)
		})
	}
}

var eachTransport = map[string]transports{"gossip": gossipAlone, "nats": natsAlone, "both": both}

func (p *platform) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// note logs an event with the time of day, which the logs of the pods have too.
func (p *platform) note(format string, args ...any) {
	p.t.Helper()
	p.t.Logf("%s %s", time.Now().Format("15:04:05.0"), fmt.Sprintf(format, args...))
}

// spotCheck asks every pod about one good and one ended token.
func (p *platform) spotCheck() {
	p.t.Helper()
	p.checks++
	for _, r := range p.pods {
		if len(p.good) > 0 {
			got := r.check(p.good[p.checks%len(p.good)])
			if got.status == http.StatusUnauthorized || p.steady && got.status == http.StatusServiceUnavailable {
				r.fail("a good token gets %v", got)
			}
		}
		if len(p.ended) > 0 && r.check(p.ended[p.checks%len(p.ended)]).status == http.StatusOK {
			r.fail("a token passes after its confirmed logout")
		}
	}
}

// poll checks the pods until done returns true, or for at most limit. It returns the last result of done.
func (p *platform) poll(limit time.Duration, done func() bool) bool {
	p.t.Helper()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(limit); time.Now().Before(end); <-tick.C {
		if done() {
			return true
		}
		p.spotCheck()
	}
	return done()
}

// await checks the pods until done returns true, and logs how long that took.
func (p *platform) await(what string, done func() bool) {
	p.t.Helper()
	began := time.Now()
	if !p.poll(fixtures.Patience, done) {
		p.t.Fatalf("did not happen: %s", what)
	}
	if took := time.Since(began); took > time.Second {
		p.note("%s after %.1f s", what, took.Seconds())
	}
}

// observe lets the present faults last for d. Meanwhile it checks the pods, and calls each function again and again.
func (p *platform) observe(d time.Duration, each ...func()) {
	p.t.Helper()
	p.poll(d, func() bool {
		for _, f := range each {
			f()
		}
		return false
	})
}

// awaitStatus waits until each of the pods answers token with status.
func (p *platform) awaitStatus(token string, status int, pods ...*pod) {
	p.t.Helper()
	for _, r := range pods {
		p.await(fmt.Sprint(r.ip, " answers ", status), func() bool { return r.check(token).status == status })
	}
}

// run starts the pods at once, and waits until all serve requests.
func (p *platform) run(pods ...*pod) []*pod {
	p.t.Helper()
	for _, r := range pods {
		r.start()
	}
	p.awaitServing(pods...)
	return pods
}

func (p *platform) awaitServing(pods ...*pod) {
	p.t.Helper()
	p.await(fmt.Sprint(len(pods), " pods serve"), func() bool {
		return !slices.ContainsFunc(pods, func(r *pod) bool { return !r.isServing() })
	})
	p.spotCheck()
}

// coldStart starts n pods, and proves that they share a list.
func (p *platform) coldStart(n int) []*pod {
	p.t.Helper()
	pods := p.run(p.addPods(n)...)
	p.proveOneList(pods...)
	return pods
}

// proveOneList waits until the last of the pods confirms a logout, and all enforce it and accept a new login. It adds
// the two tokens to p.ended and p.good.
func (p *platform) proveOneList(pods ...*pod) {
	p.t.Helper()
	var ended string
	last := pods[len(pods)-1]
	p.await("a logout is confirmed", func() bool {
		ended = last.logIn()
		return last.post("/logout", ended).status == http.StatusOK
	})
	good := last.logIn()
	p.awaitStatus(ended, http.StatusUnauthorized, pods...)
	if len(p.good) > 0 {
		p.awaitStatus(p.good[0], http.StatusOK, pods...)
	}
	p.awaitStatus(good, http.StatusOK, pods...)
	p.good, p.ended = append(p.good, good), append(p.ended, ended)
}

// roll replaces the pods one by one. An old pod stops when a new one serves.
func (p *platform) roll() {
	p.t.Helper()
	for _, old := range slices.Clone(p.pods) {
		p.proveOneList(append(slices.Clone(p.pods), p.run(p.addPod())...)...)
		token := old.logOut()
		old.terminate()
		p.awaitStatus(token, http.StatusUnauthorized, p.pods...)
		p.ended = append(p.ended, token)
	}
}

// fixedSeeds returns the variable that lists the pods as seeds.
func fixedSeeds(port string, pods []*pod) string {
	var seeds []string
	for _, r := range pods {
		seeds = append(seeds, net.JoinHostPort(r.ip, port))
	}
	return "RESCIND_GOSSIP_JOIN=" + strings.Join(seeds, ",")
}
