//go:build unix

package kubernetes

import (
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// TestSickLoginPod harms one of the two pods behind the Service that the followers dial. Users log out at the other.
func TestSickLoginPod(t *testing.T) {
	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		t.Run(string(kind), func(t *testing.T) {
			s := startShop(newSoleNamespace(t), kind, importServices(t, "current", root))
			users := s.startTraffic(s.orders, s.chat)
			database, err := url.Parse(s.db.url)
			launch.Must(t, err)

			s.sicken(users, "hangs", func(p process) func() {
				p.signal(syscall.SIGSTOP)
				return func() { p.signal(syscall.SIGCONT) }
			})
			s.sicken(users, "loses its packets", func(p process) func() {
				p.iptables("-A", "INPUT", "-j", "DROP")
				p.iptables("-A", "OUTPUT", "-j", "DROP")
				return func() { p.iptables("-F") }
			})
			s.sicken(users, "loses its database", func(p process) func() {
				users.tokensMayPass.Store(true) // The pod reports that it is late, so its followers' checks do not wait.
				p.iptables("-A", "OUTPUT", "-p", "tcp", "--dport", database.Port(), "-j", "DROP")
				return func() { p.iptables("-F") }
			})
			s.sicken(users, "is killed", func(p process) func() {
				p.signal(syscall.SIGKILL)
				return func() { s.kubectl("delete", "pod", p.pod) } // settle accepts no pod that was restarted.
			})
			users.audit()
		})
	}
}

// sicken injects a fault into the login pod that has most followers, and cures it after they have moved.
func (s shop) sicken(users *traffic, fault string, inject func(process) (cure func())) {
	s.t.Helper()
	followers := slices.Concat(s.orders.pods(), s.chat.pods())
	havePromise := func() bool {
		return !slices.ContainsFunc(followers, func(p pod) bool { return metric(p, "rescind_next_request_guaranteed") != 1 })
	}
	followersOf := func(p pod) int { return metric(p, "rescind_followers") }

	logins := s.login.pods()
	s.await("each follower has one parent and a lease", func() bool {
		return followersOf(logins[0])+followersOf(logins[1]) == len(followers) && havePromise()
	})
	slices.SortFunc(logins, func(a, b pod) int { return followersOf(a) - followersOf(b) })
	healthy, sick := logins[0], logins[1]
	users.entrance.Store(net.JoinHostPort(healthy.Status.PodIP, servicePort))
	users.awaitVisits(2)

	victim := processOf(s.t, sick)
	s.step("a login pod with " + strconv.Itoa(followersOf(sick)) + " followers " + fault)
	began := time.Now()
	cure := inject(victim)
	fixtures.Eventually(s.t, "the followers have moved", func() bool {
		return followersOf(healthy) >= len(followers) && havePromise()
	})
	s.t.Logf("they have moved after %.1f s", time.Since(began).Seconds())

	users.tokensMayPass.Store(false)
	users.awaitVisits(15)
	cure()
	s.login.settle()
	users.report()
}

// metric returns the value of a series without labels, or -1 if the pod does not report it.
func metric(p pod, name string) int {
	_, body := send(net.JoinHostPort(p.Status.PodIP, servicePort), "GET /metrics", "", "")
	for line := range strings.Lines(body) {
		text, isSeries := strings.CutPrefix(line, name+" ")
		if value, err := strconv.Atoi(strings.TrimSpace(text)); isSeries && err == nil {
			return value
		}
	}
	return -1
}

// process is the program of a pod, as the node sees it.
type process struct {
	t   *testing.T
	pod string
	id  int
}

func processOf(t *testing.T, p pod) process {
	t.Helper()
	socket := filepath.Join(os.Getenv("NODE_DIR"), "containerd.sock")
	tasks := launch.Run(t, exec.Command("ctr", "--address", socket, "--namespace", "k8s.io", "tasks", "list"))

	fields := strings.Fields(tasks) // Each line has a container's ID, its process ID and its state.
	at := slices.Index(fields, strings.TrimPrefix(p.container().ContainerID, "containerd://"))
	if at < 0 {
		t.Fatalf("%s has no process:\n%s", p.Metadata.Name, tasks)
	}
	id, err := strconv.Atoi(fields[at+1])
	launch.Must(t, err)
	return process{t: t, pod: p.Metadata.Name, id: id}
}

func (p process) signal(signal syscall.Signal) { launch.Must(p.t, syscall.Kill(p.id, signal)) }

// iptables changes the firewall inside the pod.
func (p process) iptables(args ...string) {
	line := append([]string{"--target", strconv.Itoa(p.id), "--net", "iptables"}, args...)
	launch.Run(p.t, exec.Command("nsenter", line...))
}
