package compare

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/testing/proc"
)

const rescindKey = "rescind"

// rescindSystem is the recommended deployment. If program is empty, it is looked up, or built in dir.
func rescindSystem(program, dir string) fleetSystem {
	return fleetSystem{
		key: rescindKey, name: "Rescind",
		setup: "three rescind serve processes with cluster.members and gossip; each API node embeds a follower, " +
			"which has one TLS connection and revokes with ack=majority",
		faults: []fleetFault{killServer, cutConnection},
		prepare: func(ctx context.Context) (err error) {
			program, err = proc.NodeProgram(ctx, program, dir)
			return err
		},
		start: func(ctx context.Context, f *fixture.Fixture) (*fleetServers, error) {
			return startMembers(ctx, f, program)
		},
	}
}

func startMembers(ctx context.Context, f *fixture.Fixture, program string) (*fleetServers, error) {
	names := []string{"member0", "member1", "member2"}
	signer, err := fixture.NewSigner("ES256")
	if err != nil {
		return nil, err
	}
	addrs, err := freeAddrs(len(names))
	if err != nil {
		return nil, err
	}
	flags := map[int][]string{}
	for i, addr := range addrs {
		flags[i] = []string{"--cluster.members", strings.Join(names, ","), "--follow.listen", addr}
	}
	members, err := f.StartCluster(ctx, fixture.ClusterConfig{
		Transports: "gossip",
		Processes: fixture.ProcessConfig{
			Count: len(names), Seeds: len(names), Names: names, Flags: flags, Program: program, Signer: signer,
		},
	})
	if err != nil {
		return nil, err
	}
	key := stream.DeriveKeys(members.Key, "rescind").FollowerText()
	s := &fleetServers{addrs: addrs}
	s.connect = func(ctx context.Context, parents []string) (apiNode, error) {
		return openFleetFollower(ctx, f, follower.Config{Parents: parents, Key: key, Logger: fixture.Quiet})
	}
	for _, p := range members.Processes {
		p.Service.Ready = func(ctx context.Context, addr string) bool {
			return proc.ReadyAt(http.DefaultClient, addr)(ctx)
		}
		s.services = append(s.services, p.Service)
	}
	return s, nil
}

// fleetFollower is an API node that embeds a follower.
type fleetFollower struct {
	node *follower.Node

	mu      sync.Mutex // guards the fields below
	log     []followerArrival
	dropped int // events that the watch lost
}

type followerArrival struct {
	digest rescind.Digest
	at     time.Time
}

func openFleetFollower(ctx context.Context, f *fixture.Fixture, cfg follower.Config) (*fleetFollower, error) {
	opening, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	node, err := follower.Open(opening, cfg)
	if err != nil {
		return nil, err
	}
	f.DeferErr(node.Close)
	n := &fleetFollower{node: node}
	ctx, stop := context.WithCancel(ctx)
	events := node.Watch(ctx)
	var recording sync.WaitGroup
	recording.Go(func() { n.record(ctx, events) })
	f.Defer(recording.Wait)
	f.Defer(stop)
	return n, nil
}

// watchPause is the shortest pause between two batches of a follower's events. The longest is twice as long.
const watchPause = 75 * time.Millisecond

// record logs when each revocation took effect. An API server needs no watch, so record should cost as little as
// possible: each event carries its time, and record lets events collect in the watch's buffer of 1,024 instead of
// waking for each. The pauses are random, so that the nodes do not all wake at once.
func (n *fleetFollower) record(ctx context.Context, events iter.Seq[follower.Event]) {
	var woke time.Time
	for e := range events {
		n.mu.Lock()
		n.log = append(n.log, followerArrival{e.Record.Digest, e.At})
		n.dropped += e.Lost
		n.mu.Unlock()
		if e.At.After(woke) {
			measure.Sleep(ctx, watchPause+rand.N(watchPause)) // #nosec G404 -- it only spreads the load
			woke = time.Now()
		}
	}
}

func tokenKey(id string) rescind.Key {
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: fixture.Issuer, ID: id}
}

func (n *fleetFollower) logout(ctx context.Context, id string) error {
	revocation := rescind.Revocation{Key: tokenKey(id), ExpiresAt: time.Now().Add(fixture.TokenLifetime)}
	_, err := n.node.Revoke(ctx, revocation, rescind.AckMajority)
	return err
}

func (n *fleetFollower) refuses(id string) bool {
	now := time.Now()
	return n.node.Check(rescind.Token{
		Issuer: fixture.Issuer, ID: id,
		IssuedAt: rescind.MillisOf(now.Add(-time.Hour)), ExpiresAt: rescind.MillisOf(now.Add(time.Minute)),
	}) == rescind.Revoked
}

func (n *fleetFollower) held() int { return n.node.Status().Revocations[rescind.ScopeJTI] }

func (n *fleetFollower) server() string { return n.node.Status().Parent }

func (n *fleetFollower) arrivals(ctx context.Context, ids []string) ([]time.Time, error) {
	held := n.held()
	err := measure.WaitUntil(ctx, func() bool { // until record has caught up
		n.mu.Lock()
		defer n.mu.Unlock()
		return len(n.log)+n.dropped >= held
	})
	if err != nil {
		return nil, fmt.Errorf("wait for a follower's events: %w", err)
	}
	since, err := n.arrivalTimes()
	if err != nil {
		return nil, err
	}
	times := make([]time.Time, len(ids))
	for i, id := range ids {
		times[i] = since[n.node.Digest(tokenKey(id))]
	}
	return times, nil
}

// arrivalTimes returns when each revocation first took effect. It fails if the watch has ever dropped an event.
func (n *fleetFollower) arrivalTimes() (map[rescind.Digest]time.Time, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.dropped > 0 {
		return nil, fmt.Errorf("the benchmark missed %d arrivals at a follower; lower --rates", n.dropped)
	}
	since := make(map[rescind.Digest]time.Time, len(n.log))
	for _, a := range n.log {
		if _, known := since[a.digest]; !known {
			since[a.digest] = a.at
		}
	}
	return since, nil
}
