package cluster

import (
	"iter"

	"rescind"
	"rescind/cluster/internal/database"
	"rescind/cluster/internal/memory"
	"rescind/cluster/internal/store"
	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/replica"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/storage/sqllog"
)

// This file connects a node to its store. Package store has the contract between the two.

// openStore opens the store that the node's settings select. The other code that reads the settings of stores is in
// config.go, validate.go, conflicts.go and drivers.go, and in package internal/wiring/config, which derives those
// settings from the server's setting store.kind.
func (n *Node) openStore(d Drivers) (store.Store, error) {
	cfg := n.cfg
	settings := store.Settings{
		HasPeers: n.state.hasPeers, ExpectsPeers: n.state.expectsPeers, Now: cfg.Now, Logger: n.log,
	}
	switch {
	case cfg.Memory != nil:
		replicas := memory.Config{Settings: settings, EmptyUntil: cfg.EmptyUntil, MaxMembers: cfg.MaxMembers}
		return memory.Open(replicas, nodeForStore{n}), nil
	case cfg.SQL != nil:
		return n.openDatabase(settings)
	case cfg.SharedLog != nil:
		return n.openJetStream(d, settings)
	}
	return n.openDisk(d, settings)
}

func (n *Node) openDatabase(settings store.Settings) (store.Store, error) {
	cfg := n.cfg
	sealers, err := cfg.sealers("database")
	if err != nil {
		return store.Store{}, err
	}
	n.sessions = sessionstore.NewSQL(cfg.SQLSetup.Opening, cfg.SQL, cfg.Cluster)

	own := database.Config{
		Settings: settings, Gossip: (*delivery.GossipSettings)(cfg.Gossip),
		Lifetime: cfg.tokenSettings().Lifetime, Fingerprints: cfg.fingerprints(),
	}
	tables := sqllog.Config{
		DB: cfg.SQL, Cluster: cfg.Cluster, Setup: cfg.SQLSetup,
		KeyCheck: cfg.keyCheck(), Keys: sealers, Current: cfg.ring().Current,
	}
	return database.Open(own, tables, nodeForStore{n}), nil
}

// nodeForStore implements store.Member, which documents the methods. It looks up the node's components at each call,
// because Node.assemble creates most of them only after the store has opened.
type nodeForStore struct{ node *Node }

func (m nodeForStore) IsReady() bool            { return m.node.life.isReady() }
func (m nodeForStore) HasBeenReady() bool       { return m.node.life.hasBeenReady() }
func (m nodeForStore) Policy() replica.Policy   { return m.node.state.currentPolicy().replicaPolicy() }
func (m nodeForStore) Members() []gossip.Member { return m.node.state.members() }
func (m nodeForStore) Wake()                    { signal(m.node.loop.progress) }

func (m nodeForStore) View() *store.View {
	if v := m.node.state.latest(); v != nil {
		return &v.View
	}
	return nil
}

func (m nodeForStore) Merge(records []rescind.Record, isCopy bool) {
	if changed := m.node.records.mergeStored(records); changed > 0 || !isCopy {
		m.node.followers.append(records...)
	}
}

func (m nodeForStore) Lookup(d rescind.Digest) (rescind.Record, bool) { return m.node.set.Lookup(d) }
func (m nodeForStore) All() iter.Seq[rescind.Record]                  { return m.node.records.all }
func (m nodeForStore) Len() int                                       { return m.node.set.Len() }
func (m nodeForStore) Clock() (durable.Clock, bool)                   { return m.node.state.expiryClock() }

func (m nodeForStore) Memberlist() delivery.Memberlist              { return m.node.network.memberlist }
func (m nodeForStore) NATS() delivery.NATSClient                    { return m.node.network.nats }
func (m nodeForStore) Decode(p store.Packet) (gossip.Message, bool) { return m.node.network.decode(p) }
func (m nodeForStore) Foreign() store.Foreign                       { return m.node.network.foreign() }
func (m nodeForStore) Overdue() ([]store.Overdue, bool)             { return m.node.writer.acks.Overdue() }

func (m nodeForStore) SendOnNATS(to gossip.Origin, plain []byte) {
	if n := m.node.network; n.isNATSOpen.Load() {
		n.nats.Send(delivery.Node(to), n.sealer.Seal(plain))
	}
}
