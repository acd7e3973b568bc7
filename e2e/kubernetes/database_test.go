package kubernetes

import (
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/sqltest"
)

// database is the server of one test, outside the cluster.
type database struct {
	server *sqltest.Server
	url    string // Pods can reach this URL.
}

func startDatabase(t *testing.T) database { return startDatabaseOf(t, sqltest.Postgres) }

func startDatabaseOf(t *testing.T, kind sqltest.Kind) database {
	t.Helper()
	server, err := sqltest.Start(kind)
	launch.Must(t, err)
	created, err := server.NewDatabase()
	var forwarding sync.WaitGroup
	t.Cleanup(forwarding.Wait)
	t.Cleanup(server.Stop)
	launch.Must(t, err)

	// The server listens only on loopback.
	nodeIP := os.Getenv("NODE_IP")
	if nodeIP == "" {
		t.Fatal("set NODE_IP to the address at which pods reach this machine")
	}
	listener, err := net.Listen("tcp", net.JoinHostPort(nodeIP, "0"))
	launch.Must(t, err)
	t.Cleanup(func() { listener.Close() })
	forwarding.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			forwarding.Go(func() { forward(client, server.Addr) })
		}
	})
	return database{server: server, url: strings.Replace(created.URL(), server.Addr, listener.Addr().String(), 1)}
}

// forward connects the client to addr, until either side closes.
func forward(client net.Conn, addr string) {
	var requests sync.WaitGroup
	defer requests.Wait()
	defer client.Close()

	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	requests.Go(func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	})
	_, _ = io.Copy(client, server)
}

// rollDuringOutage begins a rollout while the database is down. The old pods must keep answering checks, and the new
// pod must wait, alive and unready.
func (d database) rollDuringOutage(w workload, users *traffic) {
	t := w.in.t
	t.Helper()
	w.in.step("outage of the database")
	old := len(w.readyPods())
	users.logoutsMayFail.Store(true)
	d.server.Crash()

	w.in.kubectl("rollout", "restart", w.String())
	isWaiting := func(p pod) bool { return p.container().Started && p.isUnready() }
	w.in.await("a new pod has started", func() bool { return slices.ContainsFunc(w.pods(), isWaiting) })
	users.awaitVisits(5)
	if pods := w.pods(); len(w.readyPods()) != old || !slices.ContainsFunc(pods, isWaiting) {
		t.Errorf("want the %d old pods ready and a new one waiting, got %+v", old, pods)
	}

	launch.Must(t, d.server.Restart())
	w.settle()
	users.logoutsMayFail.Store(false)
}
