package gossip

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/internal/protocol/recordfmt"
)

// mixedCluster runs nodes with and without a store in virtual time.
type mixedCluster struct {
	t       *testing.T
	now     time.Duration
	started Origin
	nodes   []mixedNode

	isolated  mixedNode // The network loses the messages to and from this node, and no others.
	isFrozen  bool      // The isolated node does not run.
	scans     int       // scans counts the pages of snapshots.
	seedFails bool      // The nodes with a store have not finished their search for other nodes.

	loses func(to mixedNode, m Message) bool // If loses is set, the network also loses the messages that it selects.
}

type mixedNode struct {
	*Core
	set  *filter.Set
	disk *Config // The node's next process run starts from this Config, to which each commit is added.
}

func (m *mixedCluster) wall() rescind.Millis { return rescind.Millis(1_790_000_000_000).Add(m.now) }

func (m *mixedCluster) start(inMemory bool) mixedNode {
	m.started++
	cfg := Config{
		Origin: m.started * 0x9e3779b97f4a7c15, Name: fmt.Sprint("n", m.started),
		Watermarks: map[Origin]Position{}, Notes: map[Origin]StoredPeer{},
	}
	stored := rescind.Millis(0)
	if inMemory {
		cfg.Memory, cfg.ForgetAfter = &Memory{}, 30*time.Second
	} else {
		cfg.ForgetAfter, cfg.Store = time.Hour, &Store{
			MayStartEmpty: func() bool { return !m.seedFails }, IsReady: func() bool { return false },
			StartRecords: func(start rescind.Millis) []rescind.Record { stored = start; return freshRecords(1, 1) },
			StoredStart:  func() rescind.Millis { return stored },
		}
	}
	return m.restart(mixedNode{set: filter.New(filter.Options{}), disk: &cfg})
}

// restart starts a stopped node from what it has committed.
func (m *mixedCluster) restart(n mixedNode) mixedNode {
	n.disk.Epoch++
	if n.disk.ExpiryTime = m.wall(); n.disk.Store != nil {
		n.disk.Store.New = !n.disk.Complete
	}
	n.Core = New(*n.disk, m.now, m.wall())
	n.InMemory().SetConditions(Conditions{RejectStale: true})
	m.nodes = append(m.nodes, n)
	return n
}

func (n mixedNode) store(c *Commit) {
	for _, o := range c.Forget {
		delete(n.disk.Watermarks, o)
		delete(n.disk.Notes, o)
	}
	maps.Copy(n.disk.Watermarks, c.Watermarks)
	maps.Copy(n.disk.Notes, c.Notes)
	if n.disk.Complete = n.disk.Complete || c.Complete; c.Own > 0 {
		n.disk.Previous = Position{Epoch: n.disk.Epoch, Seq: c.Own}
	}
}

func (m *mixedCluster) stop(n mixedNode, saysGoodbye bool) {
	if saysGoodbye {
		n.Leave()
		m.work(n)
	}
	m.nodes = slices.DeleteFunc(m.nodes, func(other mixedNode) bool { return other == n })
}

func (m *mixedCluster) logOut(n mixedNode) {
	record := rescind.Record{
		Digest:       recordfmt.MakeDigest(rescind.ScopeSID, uint64(n.cfg.Origin), uint64(m.now)),
		IssuedBefore: rescind.Ever, ExpiresAt: m.wall().Add(24 * time.Hour),
	}
	n.set.Merge(record)
	n.Propose([]rescind.Record{record})
}

func (m *mixedCluster) run(d time.Duration) {
	for end := m.now + d; m.now < end; {
		m.now += 50 * time.Millisecond
		for _, n := range m.nodes {
			if n == m.isolated && m.isFrozen {
				continue
			}
			if d := n.InMemory().Decisions(); d != nil && d.WantsSurvey && m.now%SurveyEvery == 0 {
				n.InMemory().ObserveSurvey(m.now, m.survey(n))
			}
			n.Tick(m.now, m.wall())
			m.work(n)
			n.Staleness(m.now)
		}
	}
}

func (m *mixedCluster) survey(n mixedNode) Survey {
	s := Survey{At: m.now, HasNATS: true}
	if n == m.isolated {
		s.NATSError = os.ErrDeadlineExceeded
	}
	return s
}

func (m *mixedCluster) work(n mixedNode) {
	w := n.Ready(m.now)
	for _, record := range slices.Concat(w.Apply, w.Missing) {
		n.set.Merge(record)
	}
	for _, out := range w.Send {
		for _, to := range m.nodes {
			isConnected := to != n && to != m.isolated && n != m.isolated
			isAddressed := !out.Gossip && (out.To == 0 || out.To == to.cfg.Origin)
			if isConnected && isAddressed && (m.loses == nil || !m.loses(to, out.Message)) {
				to.Step(m.now, out.Message)
			}
		}
	}
	m.scans += len(w.Scans)
	for _, scan := range w.Scans {
		records, next, done := n.set.Scan(scan.Cursor, scan.Most)
		n.Scanned(scan, records, next, done)
	}
	for _, c := range w.Compares {
		n.Compared(m.now, c, c.Against(n.set, recordfmt.FirstUnswept(m.wall(), CompareSpan)))
	}
	if w.Commit != nil {
		n.store(w.Commit)
		n.Advance()
	}
}

// awaitList fails the test unless n catches up soon.
func (m *mixedCluster) awaitList(n mixedNode) {
	m.t.Helper()
	for end := m.now + 20*time.Second; !n.membership.isSynced(); m.run(HeartbeatEvery) {
		if m.now > end {
			m.t.Fatalf("node %d does not catch up", m.started)
		}
	}
}

// awaitFresh runs the cluster until the staleness bound of n has passed the time of the call.
func (m *mixedCluster) awaitFresh(n mixedNode) {
	m.t.Helper()
	for began := m.now; m.now < began+10*time.Second; m.run(50 * time.Millisecond) {
		if asOf, known := n.Staleness(m.now); known && asOf >= began {
			return
		}
	}
	m.t.Fatal("the node stays stale")
}

// comeAndGo starts a node, and stops it once it has the list.
func (m *mixedCluster) comeAndGo(inMemory, writes, saysGoodbye bool) {
	m.t.Helper()
	n := m.start(inMemory)
	if m.awaitList(n); writes {
		m.logOut(n)
	}
	m.run(2 * time.Second)
	m.stop(n, saysGoodbye)
}
