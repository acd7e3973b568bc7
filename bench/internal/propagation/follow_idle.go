package propagation

import (
	"context"
	"crypto/ed25519"
	"net"
	"sync"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/cluster"
	"rescind/gossip"
)

// rest measures a follower and one of three members, each in a process of its own, while nothing is revoked.
func (r *followBench) rest(ctx context.Context, f *fixture.Fixture, _ *helperClient) error {
	serveFollowers := func(_ int, c *cluster.Config) { c.Followers = &cluster.Followers{Listen: "127.0.0.1:0"} }
	c, err := f.StartCluster(ctx, fixture.ClusterConfig{Nodes: 2, Transports: "gossip", Configure: serveFollowers})
	if err != nil {
		return err
	}
	peers, err := barePeers(ctx, f)
	if err != nil {
		return err
	}
	record := r.List("At rest; the floor is a Go program that only exchanges the signed heartbeats", "followers.rest.")
	for _, role := range []struct{ name, method, addr string }{
		{"follower", "Follow", c.Nodes[0].FollowAddr()}, {"member", "Join", c.Nodes[0].GossipAddr()},
		{"floor", "Beat", peers},
	} {
		other, err := startHelper(ctx, f)
		if err == nil {
			_, err = callHelper[bool](other, role.method, role.addr)
		}
		if err != nil {
			return err
		}
		measure.Sleep(ctx, r.idle/5) // lets the work of the start finish
		used, err := other.during(func() error { measure.Sleep(ctx, r.idle); return ctx.Err() })
		if err != nil {
			return err
		}
		record(role.name+", percent of a core", role.name+".cpu", 100*used.CPU.Seconds()/r.idle.Seconds())
		record("its context switches a second", role.name+".switches", float64(used.Switches)/r.idle.Seconds())
	}
	return nil
}

// Follow makes the process a follower.
func (o *Helper) Follow(parent string, _ *bool) error {
	_, err := openFollower(context.Background(), parent, "")
	return err
}

// Join makes the process a cluster member.
func (o *Helper) Join(seed string, _ *bool) error {
	_, err := o.fixture.OpenNode(context.Background(), func(c *cluster.Config) {
		c.Name, c.Gossip = "watched", &cluster.Gossip{Bind: "127.0.0.1:0", Join: []string{seed}}
	})
	return err
}

// Beat makes the process do the minimum work of one of three members: it signs a heartbeat for two peers and verifies
// theirs. The address peers stands for both.
func (*Helper) Beat(peers string, _ *bool) error {
	conn, err := net.Dial("udp", peers)
	if err != nil {
		return err
	}
	key := ed25519.NewKeyFromSeed(fixture.ClusterKey)
	measure.Every(gossip.HeartbeatEvery, func() {
		signature := ed25519.Sign(key, nil)
		for range 2 {
			_, _ = conn.Write(signature)
		}
	})
	go func() {
		for signature := make([]byte, ed25519.SignatureSize); ; {
			if _, err := conn.Read(signature); err != nil {
				return
			}
			ed25519.Verify(key.Public().(ed25519.PublicKey), nil, signature)
		}
	}()
	return nil
}

// barePeers plays the peers of Beat. It echoes each heartbeat after a third of the heartbeat interval.
func barePeers(ctx context.Context, f *fixture.Fixture) (string, error) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	var running sync.WaitGroup
	f.Defer(running.Wait)
	f.DeferErr(conn.Close)
	running.Go(func() {
		for signature := make([]byte, ed25519.SignatureSize); ; {
			_, from, err := conn.ReadFrom(signature)
			if err != nil {
				return
			}
			measure.Sleep(ctx, gossip.HeartbeatEvery/3)
			_, _ = conn.WriteTo(signature, from)
		}
	})
	return conn.LocalAddr().String(), nil
}
