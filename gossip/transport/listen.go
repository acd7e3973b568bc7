package transport

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

// uniqueName is a name for this process in memberlist's member table. A table
// entry belongs to a name, and survives a crash of its owner for some seconds;
// a node that is back at once, at another address, would be refused as a
// conflict if it reused the name, and so would a second node that was
// configured with the same name by mistake.
func uniqueName(name string, node Node) string {
	var process [4]byte
	rand.Read(process[:])
	return fmt.Sprintf("%s-%s-%x", name, node, process)
}

// maxUniqueName is its longest: a name, a node and a process in hexadecimal digits.
const maxUniqueName = maxName + 1 + 16 + 1 + 8

func (m *Memberlist) listen(ctx context.Context) error {
	bind, err := bindAddress("gossip.bind", m.cfg.Bind)
	if err != nil {
		return err
	}
	plain := len(m.cfg.Keys) == 0
	if plain && !bind.Addr().IsLoopback() {
		return fmt.Errorf("without a key only loopback addresses are allowed, and gossip.bind %s is not one", bind)
	}
	if m.keys, err = keyring(m.cfg.Keys); err != nil {
		return fmt.Errorf("prepare the keys: %w", err)
	}
	ring, err := NewRing(m.cfg.Cluster, pathKeys(m.cfg.Keys))
	if err != nil {
		return fmt.Errorf("prepare the keys of path checks: %w", err)
	}
	m.paths = paths{ring: ring, seen: map[uint64]chan struct{}{}, waiting: map[uint64]chan struct{}{}}
	m.listLog = debugLog(m.log, m.counters.stranger)
	if m.transport, err = newTransport(ctx, bind, plain, m.cfg.MaxStreamBytes, m.log, m.receive); err != nil {
		return fmt.Errorf("listen at gossip.bind %s: %w", bind, err)
	}
	if !plain {
		m.transport.envelopes = newEnvelopes(m.cfg.Cluster, &m.counters)
	}
	m.transport.inbound.SetKnown(m.roster.has)
	m.transport.bytes.SetKnown(m.roster.has)
	m.transport.answers.SetKnown(m.roster.has)
	m.transport.pathDatagram, m.transport.pathConn, m.transport.dataConn = m.pathDatagram, m.pathConn, m.receiveStream
	m.bound = netip.AddrPortFrom(bind.Addr(), m.transport.port())
	advertise, err := advertiseAddress(ctx, m.bound, m.cfg.Advertise)
	if err != nil {
		return errors.Join(err, m.transport.Shutdown())
	}
	if plain && !advertise.Addr().IsLoopback() {
		err = fmt.Errorf(
			"without a key only loopback addresses are allowed, and gossip.advertise %s is not one",
			advertise,
		)
		return errors.Join(err, m.transport.Shutdown())
	}
	if err := m.appear(advertise); err != nil {
		return errors.Join(err, m.transport.Shutdown())
	}
	m.transport.start() // last, so that a failure has nothing to stop
	return nil
}

// gossipEvery is how often memberlist looks whether it has news of members to tell. Revocations do
// not wait for it; a member at rest wakes up for it.
const gossipEvery = 200 * time.Millisecond

func (m *Memberlist) memberlistConfig(p *presence) *memberlist.Config {
	cfg := memberlist.DefaultLANConfig()
	if m.bound.Addr().IsLoopback() {
		cfg = memberlist.DefaultLocalConfig()
	} else {
		// The defaults are made for thousands of members. Our data path waits
		// for nothing, so all that is gained by patience is a longer list of
		// dead members to send to.
		cfg.TCPTimeout = 3 * time.Second
		cfg.SuspicionMult = 3
		cfg.SuspicionMaxTimeoutMult = 3
	}
	cfg.GossipInterval = gossipEvery
	cfg.Name, cfg.Logger = p.name, m.listLog
	cfg.DelegateProtocolMax = directVersion
	cfg.Label = m.cfg.Cluster
	cfg.Keyring = m.keys
	cfg.Transport = shared{m.transport}
	cfg.BindAddr, cfg.BindPort = m.bound.Addr().String(), int(m.bound.Port())
	cfg.AdvertiseAddr, cfg.AdvertisePort = p.advertise.Addr().String(), int(p.advertise.Port())
	cfg.EnableCompression = false // 65 microseconds a packet, and sealed bytes don't shrink
	cfg.Delegate, cfg.Events, cfg.Alive = delegate{m, p}, delegate{m, p}, delegate{m, p}
	return cfg
}
