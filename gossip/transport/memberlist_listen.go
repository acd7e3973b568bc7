package transport

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/base/secret"
	"rescind/internal/network/delivery"
	"rescind/internal/network/seal"
)

// uniqueName returns a name for this process in memberlist's member table. An entry in that table outlives a crash
// by several seconds, and memberlist rejects a known name at another address as a conflict. Without the random
// suffix, memberlist would reject a node that restarts quickly at a new address, or a second node with the same
// name.
func uniqueName(name string, node delivery.Node) string {
	var process [4]byte
	rand.Read(process[:])
	return fmt.Sprintf("%s-%s-%x", name, node, process)
}

// maxUniqueName is the maximum length of a result of uniqueName.
const maxUniqueName = maxName + 1 + 16 + 1 + 8

func (m *Memberlist) listen(ctx context.Context) error {
	bind, err := bindAddress("gossip.bind", m.cfg.Bind)
	if err != nil {
		return fmt.Errorf("%w (in Go: cluster.Config.Gossip.Bind)", err)
	}
	plain := len(m.cfg.Keys) == 0
	if plain && !bind.Addr().IsLoopback() {
		return fmt.Errorf("without a key only loopback addresses are allowed, and gossip.bind %s is not one "+
			"(in Go: cluster.Config.Gossip.Bind)", bind)
	}
	keys, err := keyring(m.cfg.Keys)
	if err != nil {
		return fmt.Errorf("prepare the keys: %w", err)
	}
	m.keys = secret.Hide(keys)
	ring, err := seal.NewRing(m.cfg.Cluster, pathKeys(m.cfg.Keys))
	if err != nil {
		return fmt.Errorf("prepare the keys of path checks: %w", err)
	}
	m.cfg.Keys = nil // Only the rings keep the keys, so that fmt does not print them.
	m.paths = newPaths(ring)
	m.listLog = debugLog(m.log, m.counters.countUnknownKey)
	if m.transport, err = newTransport(ctx, bind, plain, m.cfg.MaxStreamBytes, m.log, m.receive); err != nil {
		return fmt.Errorf("listen at gossip.bind %s: %w (in Go: cluster.Config.Gossip.Bind)", bind, err)
	}
	if !plain {
		m.transport.envelopes = newEnvelopes(m.cfg.Cluster, &m.counters)
	}
	m.transport.inbound.SetKnown(m.roster.has)
	m.transport.watches.SetKnown(m.roster.has)
	m.transport.bytes.SetKnown(m.roster.has)
	m.transport.answers.SetKnown(m.roster.has)
	m.transport.pathDatagram, m.transport.pathConn, m.transport.dataConn = m.pathDatagram, m.pathConn, m.receiveStream
	m.bound = netip.AddrPortFrom(bind.Addr(), m.transport.port())
	advertise, err := m.pickAddress(ctx)
	if err != nil {
		return errors.Join(err, m.transport.Shutdown())
	}
	if plain && !advertise.Addr().IsLoopback() {
		err = fmt.Errorf(
			"without a key only loopback addresses are allowed, and gossip.advertise %s is not one "+
				"(in Go: cluster.Config.Gossip.Advertise)",
			advertise,
		)
		return errors.Join(err, m.transport.Shutdown())
	}
	if err := m.createPresence(advertise); err != nil {
		return errors.Join(err, m.transport.Shutdown())
	}
	m.transport.start() // Start last, so that the error paths above have no goroutines to stop.
	return nil
}

// gossipEvery is how often memberlist gossips. It delays only the revocations whose direct datagrams are lost.
// A shorter interval would wake an idle member more often.
const gossipEvery = 200 * time.Millisecond

func (m *Memberlist) memberlistConfig(p *presence) *memberlist.Config {
	cfg := memberlist.DefaultLANConfig()
	if m.bound.Addr().IsLoopback() {
		cfg = memberlist.DefaultLocalConfig()
	} else {
		// Shorten memberlist's timeouts, whose defaults suit thousands of members. Replication never waits for failure
		// detection, so long timeouts would only keep dead members in the list of destinations.
		cfg.TCPTimeout = 3 * time.Second
		cfg.SuspicionMult = 3
		cfg.SuspicionMaxTimeoutMult = 3
	}
	if m.cfg.SparseChecks {
		m.tuneForReplicas(cfg)
	}
	cfg.GossipInterval = gossipEvery
	cfg.Name, cfg.Logger = p.name, m.listLog
	cfg.DelegateProtocolMax = gossipVersion
	cfg.Label = m.cfg.Cluster
	cfg.Keyring = m.keys.Get()
	cfg.Transport = shared{m.transport}
	cfg.BindAddr, cfg.BindPort = m.bound.Addr().String(), int(m.bound.Port())
	cfg.AdvertiseAddr, cfg.AdvertisePort = p.advertise.Addr().String(), int(p.advertise.Port())
	cfg.EnableCompression = false // Compression costs 65 µs a packet, and ciphertext does not shrink.
	cfg.Delegate, cfg.Events, cfg.Alive = delegate{m, p}, delegate{m, p}, delegate{m, p}
	return cfg
}

// tuneForReplicas adapts memberlist to the way in which a replica finds its peers.
func (m *Memberlist) tuneForReplicas(cfg *memberlist.Config) {
	if len(m.cfg.Join) == 0 {
		// The cost of an exchange of members grows with the fleet. A replica without seeds hardly needs those exchanges,
		// because it joins the missing members that its database lists, or else is itself the others' seed.
		cfg.PushPullInterval *= 10
		return
	}

	// A replica that misses the news of a new member cannot send it a logout until the next exchange of members, and
	// may have no database to make up for that. Among ten or more members, each misses the news with a probability of
	// about e^(-2 × RetransmitMult). That is 2 % by default on loopback, 0.03 % on a LAN, and 0.0006 % with this value.
	cfg.RetransmitMult = 6
}
