package samples

import (
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

// demo is a run of cmd/demo on free ports.
type demo struct {
	*launch.Process
	t *testing.T
}

func demoCommand(t *testing.T, ports string) *exec.Cmd {
	t.Helper()
	return exec.Command(launch.Build(t, "demo", "rescind/cmd/demo"), "-ports", ports)
}

// startDemo does not wait until the demo is ready.
func startDemo(t *testing.T, variables ...string) demo {
	t.Helper()
	cmd := demoCommand(t, "0,0,0")
	cmd.Env = append([]string{}, variables...) // With nil, the demo would inherit the test's variables.
	return demo{Process: launch.Start(t, "demo", cmd), t: t}
}

func (d demo) awaitLine(part string) {
	d.t.Helper()
	d.Await("the demo prints "+part, func() bool { return len(d.Logged(part)) > 0 })
}

var portsInGuide = regexp.MustCompile(`\{([\d,]+)\}/me`)

// replicas waits until the demo is ready, and returns a client for each port that the demo has printed.
func (d demo) replicas() (clients []client) {
	d.t.Helper()
	d.awaitLine("Ctrl-C")
	for port := range strings.SplitSeq(portsInGuide.FindStringSubmatch(d.Log())[1], ",") {
		clients = append(clients, client{t: d.t, addr: "127.0.0.1:" + port})
	}
	return clients
}

// expectQuietEnd presses Ctrl-C. The demo must succeed, and must have printed only its own lines.
func (d demo) expectQuietEnd() {
	d.t.Helper()
	d.End(syscall.SIGINT)
	d.ExpectSuccess()

	ownLines := regexp.MustCompile(`^Starting.*\n(The replicas are ready.*\n(  .*\n)+Ctrl-C.*\n)?$`)
	if !ownLines.MatchString(d.Log()) {
		d.t.Errorf("the demo has printed more than its guide:\n%s", d.Log())
	}
}

func expectAtEach(replicas []client, token string, status int) {
	for _, replica := range replicas {
		replica.t.Helper()
		replica.send(readme.protected, token, "").expect(status)
	}
}

func TestDemoLogsOutAtOnceDespiteStrayVariables(t *testing.T) {
	t.Parallel()
	d := startDemo(t, "RESCIND_CLUSTER_ALONE=true", "RESCIND_GOSSIP_BIND=nonsense", "RESCIND_STORE_KIND=sql",
		"RESCIND_TOKENS_CHANGE_UNTIL=nonsense", "RESCIND_MISSPELT=1")
	replicas := d.replicas()

	for _, replica := range replicas {
		token := replica.logIn("ada")
		expectAtEach(replicas, token, http.StatusOK)
		replica.send(readme.logout, token, "").expect(http.StatusOK)
		expectAtEach(replicas, token, http.StatusUnauthorized)
	}
	d.expectQuietEnd()
}

func TestDemoKeepsTheRuleOfASample(t *testing.T) {
	t.Parallel()
	replicas := startDemo(t).replicas()
	replicas[0].beginLogin("").finish().expect(http.StatusBadRequest)
	replicas[0].beginLogin(strings.Repeat("a", 8<<10)).finish().expect(http.StatusBadRequest)

	owner := replicas[0].logIn("ada")
	thief := replicas[1].beginLogin("ada")
	replicas[0].send(readme.everywhere, owner, "").expect(http.StatusOK)

	expectAtEach(replicas, tokenIn(thief.finish().expect(http.StatusOK)), http.StatusUnauthorized)
	expectAtEach(replicas, replicas[2].logIn("ada"), http.StatusOK)
}

func TestTwoDemosStayApart(t *testing.T) {
	t.Parallel()
	first, second := startDemo(t), startDemo(t)
	ours, theirs := first.replicas(), second.replicas()

	token := theirs[0].logIn("ada")
	ours[0].send(readme.everywhere, ours[0].logIn("ada"), "").expect(http.StatusOK)
	expectAtEach(theirs, token, http.StatusOK)

	first.expectQuietEnd()
	second.expectQuietEnd()
}

func TestDemoStopsQuietlyDuringItsStart(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	d.awaitLine("Starting")
	d.expectQuietEnd()
}

func TestDemoNamesATakenPort(t *testing.T) {
	t.Parallel()
	other, err := net.Listen("tcp", "127.0.0.1:0")
	launch.Must(t, err)
	defer other.Close()
	_, port, _ := net.SplitHostPort(other.Addr().String())

	got := launch.Try(t, demoCommand(t, "0,"+port+",0"))
	if got.Code != 1 || !strings.Contains(got.Stderr, port) || !strings.Contains(got.Stderr, "-ports") {
		t.Errorf("the demo has exited with %d, want 1 and a message with the port and the flag:\n%s", got.Code, got.Output())
	}
}
