package httpapi_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
	"rescind/internal/network/embedded"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
	"rescind/internal/testing/netfault"
)

// newCluster starts three real nodes with their HTTP interfaces; the third is behind a
// link that can be cut.
func newCluster(t *testing.T) ([]*apitest.Rig, *netfault.Link) {
	t.Helper()
	var rigs []*apitest.Rig
	var wire *netfault.Link
	var server string
	for i := range 3 {
		nats := &cluster.NATS{URL: server}
		switch i {
		case 0:
			nats = &cluster.NATS{Embed: embedded.At("127.0.0.1:0")}
		case 2:
			u, err := url.Parse(server)
			if err != nil {
				t.Fatal(err)
			}
			wire = natstest.NewLink(t, u.Host)
			nats.URL = "nats://" + wire.Addr()
		}
		var node *cluster.Node
		var err error
		fixtures.Poll(func() bool { // A busy machine can exceed the timeout of the embedded server's start.
			node, err = cluster.Start(cluster.Config{
				Drivers: drivers.All,
				Name:    fmt.Sprint("n", i), DataDir: t.TempDir(), NATS: nats, VersionWait: 100 * time.Millisecond,
				Members: []string{"n0", "n1", "n2"}, Logger: slog.New(slog.DiscardHandler),
				EmptyUntil: fixtures.EmptyUntil(),
			})
			return err == nil
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { node.Close() })
		if i == 0 {
			server = node.NATSURL()
		}
		rigs = append(rigs, apitest.New(t,
			func(c *httpapi.Config) { c.Node, c.Verifier = node, apitest.NewVerifier(t, node) }))
	}
	for _, r := range rigs {
		fixtures.Eventually(t, "ready", func() bool {
			st := r.Config.Node.Status()
			return st.Ready && st.Staleness.Known && len(st.Members) == 2
		})
	}
	return rigs, wire
}

// A logout through the HTTP API reaches another node that is cut off and then returns. No request with the logout's
// version gets 200.
func TestReadYourLogout(t *testing.T) {
	t.Parallel()
	rigs, wire := newCluster(t)
	logOut := func(i int, raw, query string) (string, logout.Receipt) {
		rec := rigs[i].Do("DELETE", "/v1/session"+query, raw, "", "")
		apitest.WantStatus(t, rec, http.StatusOK)
		got := apitest.Decode[logout.Receipt](t, rec.Body)
		if v := rec.Header().Get("Rescind-Version"); v == "" || v != got.Version {
			t.Fatalf("header %q, receipt %q", v, got.Version)
		}
		return got.Version, got
	}
	for i := range 20 {
		raw := apitest.AccessToken(t, "sid", fmt.Sprint("s", i))
		version, _ := logOut(i%3, raw, "?ack=local&timeout=1m")
		fixtures.Eventually(t, "401", func() bool {
			rec := rigs[(i+1)%3].Ask("/v1/check", raw, "Rescind-Version", version)
			if rec.Code == http.StatusOK {
				t.Fatal("told 200 with the version of its logout")
			}
			return rec.Code == http.StatusUnauthorized
		})
	}

	all := apitest.AccessToken(t, "sid", "all")
	_, receipt := logOut(0, all, "?ack=all&timeout=1m")
	if len(receipt.Acknowledged) != 2 || len(receipt.Missing) != 0 || *receipt.WindowMS <= 0 {
		t.Errorf("ack=all: %+v", receipt)
	}

	wire.Break()
	raw, receipt := logOutUnconfirmed(t, rigs[0], "all")
	version := receipt.Version
	if receipt.Acknowledged[0].Node != "n1" || !slices.Equal(receipt.Missing, []string{"n2"}) {
		t.Errorf("ack=all with n2 cut off: %+v", receipt)
	}
	logOut(0, apitest.AccessToken(t, "sid", "most"), "?ack=majority&timeout=1m")
	logOut(0, apitest.AccessToken(t, "sid", "one"), "?ack=1&timeout=1m")
	logOutUnconfirmed(t, rigs[0], "10")
	if rec := rigs[0].Post("/v1/revocations?ack=1&timeout=1m",
		`{"scope":"jti","id":"x"}`); rec.Code != http.StatusCreated {
		t.Errorf("confirmed: %d", rec.Code)
	}
	apitest.WantStatus(t, rigs[2].Ask("/v1/check", raw), http.StatusOK) // it can't know, and serves
	start := time.Now()
	apitest.WantProblem(t, rigs[2].Ask("/v1/check", raw, "Rescind-Version", version), problem.Behind, "")
	if d := time.Since(start); d < 100*time.Millisecond {
		t.Errorf("did not wait: %v", d)
	}
	apitest.WantProblem(t, rigs[2].Ask("/v1/check", all, "Rescind-Version", version), problem.Token, "")
	fixtures.Eventually(t, "stale", func() bool {
		return rigs[2].Ask("/v1/check", raw, "Rescind-Max-Staleness", "1s").Code == http.StatusServiceUnavailable
	})

	wire.Restore()
	fixtures.Eventually(t, "401", func() bool {
		rec := rigs[2].Ask("/v1/check", raw, "Rescind-Version", version)
		if rec.Code == http.StatusOK {
			t.Fatal("told 200 with the version of its logout")
		}
		return rec.Code == http.StatusUnauthorized
	})
	good := apitest.AccessToken(t, "sid", "new")
	fixtures.Eventually(t, "200 for another token", func() bool {
		return rigs[2].Ask("/v1/check", good, "Rescind-Version", version).Code == http.StatusOK
	})
}

// logOutUnconfirmed ends a new session at a node that reaches only one peer, which is too few for ack. On a busy
// machine, the disk or that peer can miss the timeout too. It then tries again with another session.
func logOutUnconfirmed(t *testing.T, r *apitest.Rig, ack string) (raw string, receipt logout.Receipt) {
	t.Helper()
	fixtures.Eventually(t, "202 with one acknowledgement", func() bool {
		raw = apitest.AccessToken(t, "sid", rand.Text())
		rec := r.Do("DELETE", "/v1/session?timeout=1s&ack="+ack, raw, "", "")
		if rec.Code == http.StatusServiceUnavailable {
			return false
		}
		apitest.WantStatus(t, rec, http.StatusAccepted)
		receipt = apitest.Decode[logout.Receipt](t, rec.Body)
		if v := rec.Header().Get("Rescind-Version"); v == "" || v != receipt.Version {
			t.Fatalf("header %q, receipt %q", v, receipt.Version)
		}
		return len(receipt.Acknowledged) == 1
	})
	return raw, receipt
}

// TestWaitingRequestsAreBounded: 1,000 checks with an invented version wait, the
// next is refused at once, and nobody else notices.
func TestWaitingRequestsAreBounded(t *testing.T) {
	node, err := cluster.Open(t.Context(), cluster.Config{
		Drivers: drivers.All,
		Name:    "a", DataDir: t.TempDir(), VersionWait: time.Minute, Logger: slog.New(slog.DiscardHandler),
		EmptyUntil: fixtures.EmptyUntil(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	r := apitest.New(t, func(c *httpapi.Config) { c.Node, c.Verifier = node, apitest.NewVerifier(t, node) })
	raw, invented := apitest.AccessToken(t), "00000000000000ab.1.1"
	ctx, hangUp := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for i := range 1000 {
		wg.Go(func() {
			req := httptest.NewRequestWithContext(ctx, "GET", "/v1/check", nil)
			req.Header.Set("Authorization", "Bearer "+apitest.AccessToken(t, "sub", fmt.Sprint(i/25), "jti", fmt.Sprint(i)))
			req.Header.Set("Rescind-Version", invented)
			if rec := r.Send(req); rec.Code != http.StatusServiceUnavailable {
				t.Errorf("status %d", rec.Code)
			}
		})
	}
	fixtures.Eventually(t, "all wait", func() bool { return node.Status().Counters.Waits == 1000 })
	apitest.WantProblem(t, r.Ask("/v1/check", raw, "Rescind-Version", invented), problem.Busy, "")
	apitest.WantStatus(t, r.Ask("/v1/check", raw), http.StatusOK)
	hangUp()
	wg.Wait()
	apitest.WantLines(t, apitest.Scrape(t, r), `rescind_version_waits_total 1000`,
		`rescind_version_wait_timeouts_total 1000`,
		`rescind_version_waits_refused_total 1`)
}
