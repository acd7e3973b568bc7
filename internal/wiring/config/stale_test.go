package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestDisksWithPeersNeedMembersOrAPolicy(t *testing.T) {
	for _, transport := range []string{"--gossip.bind=127.0.0.1:1", "--nats.url=nats://127.0.0.1:1", "--nats.embedded"} {
		_, err := load([]string{transport}, nil, "")
		if text := fmt.Sprint(err); !strings.Contains(text, "cluster.members") || !strings.Contains(text, "on-stale") {
			t.Errorf("%s: the error does not name both cures: %v", transport, err)
		}
		for _, cure := range []string{"--cluster.members=a", "--checks.on-stale=serve", "--checks.on-stale=reject"} {
			mustLoad(t, []string{transport, "--node.name=a", cure}, nil, "")
		}
	}
}

// The printed values must be those that the node chooses when the policy leaves them to it.
func TestDefaultsThatDependOnTheStoreAndThePolicy(t *testing.T) {
	const stream = "--store.kind=jetstream --nats.url=nats://127.0.0.1:1"
	for args, want := range map[string]string{
		"": "auto local 10s",
		"--gossip.bind=127.0.0.1:1 --checks.on-stale=serve": "serve majority 10s",
		"--store.kind=memory":                               "auto majority 10s",
		"--store.kind=memory --checks.on-stale=serve":       "serve 1 10s",
		stream:                               "auto local 15s",
		stream + " --checks.on-stale=reject": "reject local 10s",
	} {
		c := mustLoad(t, strings.Fields(args), nil, "")
		if got := fmt.Sprintf("%v %v %v", c.Checks.OnStale, c.Revocations.Ack, c.Checks.MaxStaleness); got != want {
			t.Errorf("%q gives %q, want %q", args, got, want)
		}
		if p := c.Policy(Capacity{}); p.MaxStaleness != 0 || p.ServeStale != (c.Checks.OnStale == "serve") {
			t.Errorf("%q gives the policy %+v", args, p)
		}
	}
}
