//go:build unix

package replicas

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
)

// transports says how the replicas of a deployment reach each other.
type transports struct {
	name         string
	gossip, nats bool
}

var (
	gossipAlone   = transports{name: "gossip", gossip: true}
	natsAlone     = transports{name: "nats", nats: true}
	both          = transports{name: "both", gossip: true, nats: true}
	allTransports = []transports{gossipAlone, natsAlone, both}
)

// deployment runs the replicas of one API, and the servers that they need. As in a container network, every replica
// has a new IP address, and all use the same ports.
type deployment struct {
	transports
	t          *testing.T
	program    string
	dir        string   // dir is the working directory, HOME and TMPDIR of every replica.
	env        []string // env holds the variables that all replicas share.
	client     *http.Client
	dns        *dnsServer
	natsServer *server.Server

	apiPort, gossipPort, natsPort uint16

	started int        // started counts the replicas so far, including those that have ended.
	ready   []*replica // ready holds the replicas that get requests, oldest first.
	answers []answer   // answers holds what every ready replica must say.

	spotChecks int
}

// forEach runs test in parallel, with a new deployment for each choice of transports.
func forEach(t *testing.T, choices []transports, test func(*testing.T, *deployment)) {
	if testing.Short() {
		t.Skip("the test builds a program and waits for its processes")
	}
	l, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Skipf("the test needs the loopback addresses 127.0.0.x: %v", err)
	}
	l.Close()
	t.Parallel()
	for _, choice := range choices {
		t.Run(choice.name, func(t *testing.T) {
			t.Parallel()
			test(t, deploy(t, choice))
		})
	}
}

func deploy(t *testing.T, choice transports) *deployment {
	program, err := buildProgram()
	if err != nil {
		t.Fatalf("build the README's program: %v", err)
	}
	d := &deployment{
		transports: choice, t: t, program: program, dir: untouchedDir(t), dns: startDNS(t),
		client:  &http.Client{Transport: new(http.Transport), Timeout: fixtures.Patience},
		apiPort: freePort(t), gossipPort: freePort(t), natsPort: freePort(t),
	}
	t.Cleanup(d.client.CloseIdleConnections)
	d.env = []string{
		"HOME=" + d.dir, "TMPDIR=" + d.dir, "TEST_DNS_SERVER=" + d.dns.addr,
		"JWT_SECRET=" + randomKey(), "RESCIND_CLUSTER_KEY=" + randomKey(),
	}
	if d.gossip {
		d.env = append(d.env, fmt.Sprintf("RESCIND_GOSSIP_JOIN=dns+%s:%d", apiName, d.gossipPort))
	}
	if d.nats {
		d.env = append(d.env, fmt.Sprintf("RESCIND_NATS_URL=nats://%s:%d", natsName, d.natsPort))
		d.startNATS()
		t.Cleanup(d.stopNATS)
	}
	return d
}

// untouchedDir returns an empty directory, and fails the test if anything is created there. The time of modification
// also reveals a file that was deleted again.
func untouchedDir(t *testing.T) string {
	dir, past := t.TempDir(), time.Unix(1e9, 0)
	if err := os.Chtimes(dir, past, past); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if info, err := os.Stat(dir); err != nil || !info.ModTime().Equal(past) {
			left, err := os.ReadDir(dir)
			t.Errorf("a replica wrote to disk, and left %v (error: %v)", left, err)
		}
	})
	return dir
}

func freePort(t *testing.T) uint16 {
	addr, err := proc.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	return netip.MustParseAddrPort(addr).Port()
}

func randomKey() string {
	key := make([]byte, 32)
	rand.Read(key)
	return base64.StdEncoding.EncodeToString(key)
}

func (d *deployment) startNATS() {
	s, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: int(d.natsPort), NoSigs: true, NoLog: true})
	if err != nil {
		d.t.Fatal(err)
	}
	d.natsServer = s
	s.Start()
	if !s.ReadyForConnections(fixtures.Patience) {
		d.t.Fatal("the NATS server did not start")
	}
}

func (d *deployment) stopNATS() {
	d.natsServer.Shutdown()
	d.natsServer.WaitForShutdown()
}

// start starts a replica, and does not wait for it.
func (d *deployment) start(fault dnsFault) *replica {
	d.started++
	ip := fmt.Sprintf("127.0.0.%d", 1+d.started)
	r := &replica{t: d.t, cmd: exec.Command(d.program), client: d.client, ip: ip, addr: fmt.Sprint(ip, ":", d.apiPort)}
	r.cmd.Dir, r.cmd.Env = d.dir, append(slices.Clone(d.env), "ADDR="+r.addr)
	if d.gossip {
		r.cmd.Env = append(r.cmd.Env, fmt.Sprintf("RESCIND_GOSSIP_BIND=%s:%d", ip, d.gossipPort))
	}
	d.dns.add(r, fault)
	var err error
	if r.Process, err = proc.Start(ip, r.cmd); err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() {
		r.Kill()
		if d.t.Failed() {
			d.t.Logf("the end of the log of %s:\n%s", ip, r.Output())
		}
	})
	return r
}

// scaleUp starts n replicas at once, and admits them.
func (d *deployment) scaleUp(n int) {
	d.t.Helper()
	var starting []*replica
	for range n {
		starting = append(starting, d.start(noFault))
	}
	d.admit(starting...)
}

// admit waits until the replicas are ready. The first answers of each must be right.
func (d *deployment) admit(starting ...*replica) {
	d.t.Helper()
	for _, r := range starting {
		r.await("the replica is ready", func() bool { d.spotCheck(); return r.isReady() })
		d.checkAnswers(r)
		d.ready = append(d.ready, r)
	}
}

// terminate sends SIGTERM to the oldest replica, and expects a clean exit.
func (d *deployment) terminate() {
	d.t.Helper()
	r := d.ready[0]
	d.ready = d.ready[1:]
	if err := r.Signal(syscall.SIGTERM); err != nil {
		d.t.Fatal(err)
	}
	fixtures.Eventually(d.t, "the exit of "+r.ip, func() bool { d.spotCheck(); return r.hasExited() })
	if !r.cmd.ProcessState.Success() {
		d.t.Fatalf("after SIGTERM, %s ended with %v", r.ip, r.cmd.ProcessState)
	}
}

// kill sends SIGKILL to the n oldest replicas. None of them lives long enough to notice the death of another.
func (d *deployment) kill(n int) {
	for _, r := range d.ready[:n] {
		_ = r.cmd.Process.Kill() // Kill, below, also waits.
	}
	for _, r := range d.ready[:n] {
		r.Kill()
	}
	d.ready = d.ready[n:]
}

// expect waits until every ready replica gives token the verdict want. From then on, checkAnswers demands that verdict.
func (d *deployment) expect(what, token string, want verdict) {
	d.t.Helper()
	for _, r := range d.ready {
		var got verdict
		if !fixtures.Poll(func() bool { got = r.check(token); return got == want }) {
			d.t.Fatalf("%s at %s: got %s, want %s", what, r.ip, got, want)
		}
	}
	d.answers = append(d.answers, answer{what, token, want})
}

// checkAnswers asks the replicas about every token that was passed to expect. It allows them no delay.
func (d *deployment) checkAnswers(replicas ...*replica) {
	d.t.Helper()
	for _, r := range replicas {
		for _, a := range d.answers {
			r.demand(a)
		}
	}
}

// spotCheck demands the next answer from the next ready replica. It supplies the traffic while others start and stop.
func (d *deployment) spotCheck() {
	d.t.Helper()
	if len(d.ready) > 0 && len(d.answers) > 0 {
		d.spotChecks++
		d.ready[d.spotChecks%len(d.ready)].demand(d.answers[d.spotChecks/len(d.ready)%len(d.answers)])
	}
}

// timed logs how long step takes.
func (d *deployment) timed(what string, step func()) {
	d.t.Helper()
	began := time.Now()
	step()
	d.t.Logf("%s: %v", what, time.Since(began).Round(time.Millisecond))
}
