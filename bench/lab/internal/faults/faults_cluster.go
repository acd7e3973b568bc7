package faults

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/internal/testing/netfault"
)

// These are the nodes of lab faults. Faults hit the first two, of which one serves and one rejects checks while it is
// stale.
const (
	faultNodes = 4
	faultHosts = faultNodes + 1 // the NATS server has the last host
	serving    = 0
	rejecting  = 1
)

var nodeNames = [faultNodes]string{"n1", "n2", "n3", "n4"}

// faultCluster is the cluster that the faults are injected into. Each process has a network namespace of its own if
// this machine can create namespaces. Otherwise all processes share loopback.
type faultCluster struct {
	*fixture.Cluster
	network *netfault.Network // nil on loopback
}

// startCluster starts the nodes and the NATS server, and sets up the observer.
func (r *faultRun) startCluster(ctx context.Context, f *fixture.Fixture) error {
	signer, err := fixture.NewSigner("ES256")
	if err != nil {
		return err
	}
	c := new(faultCluster)
	if r.whyNoNetwork = netfault.Missing(); r.whyNoNetwork == "" {
		if c.network, err = netfault.NewNetwork(faultHosts); err != nil {
			return err
		}
		f.DeferErr(c.network.Close)
	}
	rejectWhenStale := []string{"--checks.on-stale", "reject", "--checks.max-staleness", r.reject.String()}
	c.Cluster, err = f.StartCluster(ctx, fixture.ClusterConfig{Transports: "both", Processes: fixture.ProcessConfig{
		Count: faultNodes, Program: r.program, Signer: signer, Seeds: faultNodes, Names: nodeNames[:],
		Flags: map[int][]string{rejecting: rejectWhenStale}, SeparateNATS: true, Network: c.network,
	}})
	if err != nil {
		return err
	}
	var nodes []observedNode
	for _, p := range c.Processes {
		// A paused node keeps every request waiting until the fault ends, so connections must not be limited.
		transport := p.Client.Transport.(*http.Transport)
		transport.MaxConnsPerHost = 0
		transport.MaxIdleConnsPerHost = 64
		p.Client.Timeout = r.hold + 10*time.Second
		nodes = append(nodes, processNode{p.RemoteNode})
	}
	r.cluster = c
	r.signer = signer
	r.observer = newObserver(nodes, nodeNames[:], r.take)
	return nil
}

func (c *faultCluster) process(i int) *fixture.Service { return c.Processes[i].Service }

// isolate cuts each of the hosts off from all other hosts, in both directions.
func (c *faultCluster) isolate(hosts ...int) error {
	var errs []error
	for _, h := range hosts {
		for other := range faultHosts {
			if other != h {
				errs = append(errs, c.network.Deafen(h, other), c.network.Deafen(other, h))
			}
		}
	}
	return errors.Join(errs...)
}
