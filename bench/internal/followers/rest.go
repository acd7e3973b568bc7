package followers

import (
	"context"
	"crypto/ed25519"
	"net"
	"sync"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/pace"
	"rescind/cluster"
	"rescind/gossip"
)

// rest watches a follower and one of three members, each in a process of its own, while nothing
// is revoked.
func (r *run) rest(ctx context.Context, f *fixture.Fixture, _ *remote) error {
	nodes, err := f.Cluster(ctx, fixture.Cluster{Nodes: 2, Transports: "gossip", Change: func(_ int, c *cluster.Config) {
		c.Followers = &cluster.Followers{Listen: "127.0.0.1:0"}
	}})
	if err != nil {
		return err
	}
	peers, err := barePeers(ctx, f)
	if err != nil {
		return err
	}
	enter := r.List("At rest; the floor is a Go program that only exchanges the signed heartbeats", "followers.rest.")
	for _, role := range []struct{ name, method, addr string }{
		{"follower", "Follow", nodes[0].FollowAddr()}, {"member", "Join", nodes[0].GossipAddr()},
		{"floor", "Beat", peers},
	} {
		other, err := startOther(ctx, f)
		if err == nil {
			_, err = call[bool](other, role.method, role.addr)
		}
		if err != nil {
			return err
		}
		pace.Pause(ctx, r.idle/5) // a start has its aftermath
		used, err := other.during(func() error { pace.Pause(ctx, r.idle); return ctx.Err() })
		if err != nil {
			return err
		}
		enter(role.name+", percent of a core", role.name+".cpu", 100*used.CPU.Seconds()/r.idle.Seconds())
		enter("its context switches a second", role.name+".switches", float64(used.Switches)/r.idle.Seconds())
	}
	return nil
}

// Follow makes the process a follower.
func (o *Other) Follow(parent string, _ *bool) error {
	_, err := open(context.Background(), parent, "")
	return err
}

// Join makes it a member.
func (o *Other) Join(seed string, _ *bool) error {
	_, err := o.fixture.Node(context.Background(), func(c *cluster.Config) {
		c.Name, c.Gossip = "watched", &cluster.Gossip{Bind: "127.0.0.1:0", Join: []string{seed}}
	})
	return err
}

// Beat makes it do the least that one of three members must: sign a heartbeat for two peers, and
// verify theirs. Both are at peers.
func (*Other) Beat(peers string, _ *bool) error {
	conn, err := net.Dial("udp", peers)
	if err != nil {
		return err
	}
	key := ed25519.NewKeyFromSeed(fixture.Key)
	pace.Every(gossip.HeartbeatEvery, func() {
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

// barePeers stands for the peers of Beat: it sends each heartbeat back a third of a period later.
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
			pace.Pause(ctx, gossip.HeartbeatEvery/3)
			_, _ = conn.WriteTo(signature, from)
		}
	})
	return conn.LocalAddr().String(), nil
}
