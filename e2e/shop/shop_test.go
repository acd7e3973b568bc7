package shop

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
)

const (
	feedPort = "7947"
	strict   = "RESCIND_CHECKS_ON_STALE=strict"

	// promiseGauge is 1 at a node that refuses the next request after a logout.
	promiseGauge = "rescind_next_request_guaranteed"
)

func TestMain(m *testing.M) { launch.Main(m, 1) }

func eachDatabase(t *testing.T, scenario func(*testing.T, sqltest.Kind)) {
	kinds := []sqltest.Kind{sqltest.Postgres}
	if site.IsLong() {
		kinds = append(kinds, sqltest.MariaDB)
	}
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) { scenario(t, kind) })
	}
}

// setUp describes a shop.
type setUp struct {
	database      sqltest.Kind
	withoutGossip bool
	env           []string // All services have these variables.
}

// shop is a site with two login replicas and five followers.
type shop struct {
	*site.Site
	logins, followers []*site.Node

	balancer    *site.Machine
	haproxy     *launch.Process
	followerKey string // The followers read their key from this file.
}

// open starts a shop, whose database stores the cluster key. It returns when all followers hold a lease.
func open(t *testing.T, config setUp) *shop {
	s := &shop{Site: site.New(t, site.Config{Namespaces: true, Gossip: !config.withoutGossip, Database: config.database})}
	s.Env = config.env
	for _, name := range []string{"login-1", "login-2"} {
		s.logins = append(s.logins, s.add(name, &site.LoginService, "RESCIND_FOLLOW_LISTEN=:"+feedPort))
	}
	s.Run(s.logins...)
	s.startBalancer()

	s.followerKey = filepath.Join(t.TempDir(), "follower.key")
	s.write(s.followerKey, s.rescind("keys", "follower", "--database", s.Database.NodeURL))
	address := net.JoinHostPort(s.balancer.IP, feedPort)
	for _, name := range []string{"orders-1", "orders-2", "orders-3"} {
		s.follow(s.add(name, &site.OrdersService), address)
	}
	s.follow(s.add("chat", &site.ChatService), address)

	// On one machine, a record often arrives before the next request by luck. So one follower is further away.
	distant := s.add("distant-chat", &site.ChatService)
	s.follow(distant, s.delay(distant, address, 10*time.Millisecond))

	s.Run(s.followers...)
	s.awaitCalm()
	return s
}

func (s *shop) add(name string, program *site.Program, env ...string) *site.Node {
	n := s.AddNode(env...)
	n.Name = name
	n.Program = program
	return n
}

func (s *shop) follow(n *site.Node, address string) {
	n.Env = append(n.Env, "RESCIND_CLUSTER_FOLLOW="+address, "RESCIND_FOLLOW_KEY_FILE="+s.followerKey)
	s.followers = append(s.followers, n)
}

func (s *shop) services() []*site.Node { return slices.Concat(s.logins, s.followers) }

// delay returns an address on the node's machine that leads to another address, with a delay in each direction.
func (s *shop) delay(n *site.Node, to string, delay time.Duration) string {
	dial := func(ctx context.Context, addr string) (net.Conn, error) { return n.Dial(ctx, "tcp", addr) }
	var link *netfault.Link
	n.Inside(func() (err error) {
		link, err = netfault.NewLink(netfault.Config{To: to, Delay: delay, Dial: dial})
		return err
	})
	s.T.Cleanup(link.Close)
	return link.Addr()
}

// balancerConfig is an ordinary one. Its health check takes seconds to notice a dead machine, and never notices a
// process that hangs or has lost its database.
const balancerConfig = `
defaults
    mode tcp
    option redispatch
    timeout connect 5s
    timeout client 1m
    timeout server 1m

listen login
    bind :%[1]s
    balance roundrobin
    server login-1 %[2]s:%[1]s check
    server login-2 %[3]s:%[1]s check
`

func (s *shop) startBalancer() {
	if _, err := exec.LookPath("haproxy"); err != nil {
		s.T.Skip("no site: needs haproxy")
	}
	file := filepath.Join(s.T.TempDir(), "haproxy.cfg")
	s.write(file, fmt.Sprintf(balancerConfig, feedPort, s.logins[0].IP, s.logins[1].IP))
	s.balancer = s.AddMachine()
	s.haproxy = s.StartProcess("haproxy", s.balancer.Command("haproxy", "-db", "-n", "1000", "-f", file))
}

func (s *shop) write(path, content string) { s.Must(os.WriteFile(path, []byte(content), 0o600)) }

// rescind runs the command on a machine that reaches the database, and returns its output.
func (s *shop) rescind(args ...string) string {
	return launch.Run(s.T, s.balancer.Command(append([]string{launch.Rescind(s.T)}, args...)...))
}

// metric returns the value of a series without labels, or -1 if the node does not report it.
func metric(n *site.Node, name string) float64 {
	for line := range strings.Lines(n.Send("GET /metrics", "").Body) {
		text, isSeries := strings.CutPrefix(line, name+" ")
		if value, err := strconv.ParseFloat(strings.TrimSpace(text), 64); isSeries && err == nil {
			return value
		}
	}
	return -1
}

func followersOf(login *site.Node) int { return int(metric(login, "rescind_followers")) }

// promise reports whether all of the nodes state that they refuse the next request after a logout.
func promise(nodes ...*site.Node) bool {
	return !slices.ContainsFunc(nodes, func(n *site.Node) bool { return metric(n, promiseGauge) != 1 })
}

// awaitCalm waits until no trace of a fault is left.
func (s *shop) awaitCalm() {
	s.T.Helper()
	s.Await("HAProxy uses both replicas", func() bool {
		return len(s.haproxy.Logged("Server login/", "is DOWN")) == len(s.haproxy.Logged("Server login/", "is UP"))
	})
	s.Await("each follower has one parent", func() bool {
		return followersOf(s.logins[0])+followersOf(s.logins[1]) == len(s.followers)
	})
	s.Await("all services hold a lease", func() bool { return promise(s.services()...) })
}

// restart restarts the nodes one after another, as a rollout does.
func (s *shop) restart(nodes ...*site.Node) {
	s.T.Helper()
	for _, n := range nodes {
		s.Note("%v restarts", n)
		n.Stop()
		s.Run(n)
		s.awaitCalm()
	}
}
