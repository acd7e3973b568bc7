package cluster_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	natsserver "github.com/nats-io/nats-server/v2/test"
	"github.com/nats-io/nats.go"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/cluster/transports"
	"rescind/internal/testing/fixtures"
)

func init() { cluster.UseDrivers(drivers.WithNATSTemplate) }

func TestAMissingDriverIsNamed(t *testing.T) {
	memory, broker := &cluster.Memory{}, &cluster.NATS{URL: "nats://127.0.0.1:1"}
	for _, c := range []struct {
		cfg  cluster.Config
		cure string
	}{
		{cluster.Config{Memory: memory, Gossip: &cluster.Gossip{}}, "transports.Drivers(nil)"},
		{cluster.Config{Memory: memory, NATS: broker}, "transports.Drivers(nil)"},
		{cluster.Config{DataDir: t.TempDir()}, "drivers.All"},
		{cluster.Config{Drivers: transports.Drivers(nil), SharedLog: &cluster.SharedLog{}, NATS: broker}, "drivers.All"},
	} {
		if _, err := cluster.Start(c.cfg); err == nil || !strings.Contains(err.Error(), c.cure) {
			t.Errorf("got %v, want advice to use %s", err, c.cure)
		}
	}
}

// One node takes its servers and its login from the program's connection, and another has the program's TLS settings.
func TestNATSOfTheProgram(t *testing.T) {
	t.Parallel()
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	trust := web.Client().Transport.(*http.Transport).TLSClientConfig
	s := natsserver.RunServer(&server.Options{
		Host: "127.0.0.1", Port: -1, NoLog: true, NoSigs: true, Authorization: "secret", AuthTimeout: 30,
		TLSConfig: web.TLS, TLSTimeout: 30,
	})
	defer s.Shutdown()
	conn, err := nats.Connect(s.ClientURL(), nats.Token("secret"), nats.Secure(trust), nats.Timeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	var nodes []*cluster.Node
	for _, cfg := range []cluster.Config{
		{Name: "a", Drivers: drivers.WithNATSTemplate(conn), NATS: &cluster.NATS{}},
		{Name: "b", Drivers: drivers.All, NATS: &cluster.NATS{URL: "tls://secret@" + s.Addr().String(), TLS: trust}},
	} {
		cfg.DataDir = t.TempDir()
		cfg.ServeStale = true
		cfg.Logger = slog.New(slog.DiscardHandler)
		n, err := cluster.Start(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		nodes = append(nodes, n)
	}
	if !fixtures.Poll(func() bool { return len(nodes[0].Status().Members) > 0 }) {
		t.Fatalf("they do not meet: %v, %v", nodes[0].Status().Reasons, nodes[1].Status().Reasons)
	}
}
