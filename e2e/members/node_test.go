package members

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/server/diagnosis"
	"rescind/internal/testing/fixtures"
)

// nodeVariable makes the test binary a node. It holds a nodeConfig as JSON.
const nodeVariable = "TEST_NODE_CONFIG"

// nodeAddr is where such a node serves its state.
const nodeAddr = "127.0.0.1:8080"

func TestMain(m *testing.M) {
	if config := os.Getenv(nodeVariable); config != "" {
		log.Fatal(runNode([]byte(config)))
	}
	launch.Main(m, 1)
}

// nodeConfig configures a node of a path test.
type nodeConfig struct {
	Name, Dir       string
	Bind, Advertise string   // of gossip; no Bind: without it
	Join            []string // none: the first of its cluster
	NATS            string   // a URL; empty: without it
	Key             string   // empty: pathsKey
}

const (
	pathsIssuer = "https://paths.rescind.invalid"
	pathsKey    = "0123456789abcdef0123456789abcdef"
)

// runNode runs a node and serves its state at the loopback of its host.
func runNode(config []byte) error {
	var c nodeConfig
	if err := json.Unmarshal(config, &c); err != nil {
		return err
	}
	cfg := cluster.Config{
		Name: c.Name, DataDir: c.Dir, Key: []byte(cmp.Or(c.Key, pathsKey)), JoinTimeout: 5 * time.Second,
		ServeStale: true, // The cluster is open.
		Bootstrap:  len(c.Join) == 0 && c.NATS == "",
		Logger:     slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
		EmptyUntil: fixtures.EmptyUntil(),
	}
	if c.Bind != "" {
		cfg.Gossip = &cluster.Gossip{Bind: c.Bind, Advertise: c.Advertise, Join: c.Join}
	}
	if c.NATS != "" {
		cfg.NATS = &cluster.NATS{URL: c.NATS}
	}
	cfg.Drivers = drivers.All
	n, err := cluster.Start(cfg)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/state", func(w http.ResponseWriter, _ *http.Request) {
		status := n.Status()
		var names []string
		for _, p := range diagnosis.Problems(diagnosis.View{Status: status}) {
			names = append(names, p.Name+": "+p.What)
		}
		s := state{
			Ready: status.Ready, Known: status.Staleness.Known, Bound: status.Staleness.Bound, Total: status.Total,
			Identity: status.Identity, Problems: names,
		}
		for _, m := range status.Members {
			if m.State == cluster.MemberAlive {
				s.Alive++
			}
		}
		for _, c := range status.Transports {
			s.Reconnects += c.Reconnects
		}
		_ = json.NewEncoder(w).Encode(s)
	})
	mux.HandleFunc("/revoke", func(w http.ResponseWriter, r *http.Request) {
		key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: pathsIssuer, ID: r.FormValue("id")}
		if _, err := n.Revoke(r.Context(), rescind.Revocation{Key: key}, rescind.AckLocal); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("/check", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, n.Check(rescind.Token{Issuer: pathsIssuer, ID: r.FormValue("id")}))
	})
	server := &http.Server{Addr: nodeAddr, Handler: mux, ReadHeaderTimeout: time.Second}
	return server.ListenAndServe()
}

type state struct {
	Ready, Known bool
	Bound        time.Duration
	Total        int
	Alive        int    // other members
	Reconnects   uint64 // to NATS
	Identity     string // of the cluster
	Problems     []string
}
