package replicas

import (
	"flag"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

var (
	programOverride = flag.String("platform.program", "", "a build of examples/hello to test instead of this tree")
	previousProgram = flag.String("platform.previous", "", "examples/hello as an earlier release builds it")
)

func TestMain(m *testing.M) { launch.Main(m, 8) }

// transports says how the replicas reach each other.
type transports struct{ gossip, nats bool }

var (
	gossipAlone = transports{gossip: true}
	natsAlone   = transports{nats: true}
	both        = transports{gossip: true, nats: true}

	eachTransport = map[string]transports{"gossip": gossipAlone, "nats": natsAlone, "both": both}
)

// newPlatform imitates a container platform: each replica, the DNS server and each NATS server has a namespace.
func newPlatform(t *testing.T, choice transports, env ...string) *site.Site {
	program := site.Hello
	program.Path = *programOverride
	return site.New(t, site.Config{Program: program, Namespaces: true, Gossip: choice.gossip, NATS: choice.nats, Env: env})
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

// failDNS returns the faults of a DNS server that fails for one client, or for site.AllClients.
func failDNS(client string, how site.DNSFailure) site.DNSFaults {
	return site.DNSFaults{Failures: map[string]site.DNSFailure{client: how}}
}
