package gossip

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/internal/recordfmt"
)

// mixedCluster runs nodes with and without a store in virtual time, on a network that loses nothing.
type mixedCluster struct {
	t       *testing.T
	now     time.Duration
	started Origin
	nodes   []mixedNode
}

type mixedNode struct {
	*Core
	set *filter.Set
}

func (m *mixedCluster) wall() rescind.Millis { return rescind.Millis(1_790_000_000_000).Add(m.now) }

func (m *mixedCluster) start(inMemory bool) mixedNode {
	m.started++
	cfg := Config{Origin: m.started * 0x9e3779b97f4a7c15, Epoch: 1, Name: fmt.Sprint("n", m.started), Confirmed: m.wall()}
	set, stored := filter.New(filter.Options{}), rescind.Millis(0)
	if inMemory {
		cfg.Memory, cfg.ForgetAfter = &Memory{}, 30*time.Second
	} else {
		cfg.ForgetAfter, cfg.Store = time.Hour, &Store{
			New: true, MayStartEmpty: func() bool { return true }, IsReady: func() bool { return false },
			StartRecords: func(start rescind.Millis) []rescind.Record { stored = start; return freshRecords(1, 1) },
			StoredStart:  func() rescind.Millis { return stored },
		}
	}
	n := mixedNode{New(cfg, m.now, m.wall()), set}
	m.nodes = append(m.nodes, n)
	return n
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
			n.Tick(m.now, m.wall())
			m.work(n)
		}
	}
}

func (m *mixedCluster) work(n mixedNode) {
	w := n.Ready(m.now)
	for _, record := range slices.Concat(w.Apply, w.Heal) {
		n.set.Merge(record)
	}
	for _, out := range w.Send {
		for _, to := range m.nodes {
			if to != n && !out.Gossip && (out.To == 0 || out.To == to.cfg.Origin) {
				to.Step(m.now, out.Message)
			}
		}
	}
	for _, scan := range w.Scans {
		records, next, done := n.set.Scan(scan.Cursor, scan.Most)
		n.Scanned(scan, records, next, done)
	}
	for _, c := range w.Compares {
		n.Compared(m.now, c, c.Against(n.set, recordfmt.FirstUnswept(m.wall(), CompareSpan)))
	}
	if w.Commit != nil {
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

// A member with a store remembers stopped members for an hour, and a replica in memory only for 30 s.
func TestReplicaJoinsAStoreWithManyFormerMembers(t *testing.T) {
	for _, saidGoodbye := range []bool{true, false} {
		for _, wrote := range []bool{true, false} {
			t.Run(fmt.Sprintf("said goodbye %v, wrote %v", saidGoodbye, wrote), func(t *testing.T) {
				m := &mixedCluster{t: t}
				first := m.start(false)
				first.MarkFirstNode()
				m.logOut(first)
				for range 3 * maxForgotten {
					former := m.start(false)
					if m.awaitList(former); wrote {
						m.logOut(former)
					}
					m.run(time.Second)
					m.stop(former, saidGoodbye)
				}
				m.run(time.Minute)

				replica := m.start(true)
				m.awaitList(replica)
				m.run(time.Minute)
				m.stop(first, true)
				next := m.start(true)
				m.awaitList(next)
				if got, want := next.set.Len(), first.set.Len(); got != want {
					t.Errorf("the second replica holds %d of %d records", got, want)
				}
				if ignored := replica.Refused().Newcomers; ignored > 0 {
					t.Errorf("the first replica has ignored %d reports of unknown nodes", ignored)
				}
			})
		}
	}
}

func TestStoreJoinsAfterMoreDeparturesThanOneMemberMayIntroduce(t *testing.T) {
	m := &mixedCluster{t: t}
	replica := m.start(true)
	for range 10 * time.Second / SurveyEvery {
		survey := Survey{At: m.now, HasNATS: true}
		m.run(SurveyEvery)
		replica.ObserveSurvey(m.now, survey)
	}
	first := m.start(false)
	m.awaitList(first)
	m.stop(replica, true)

	for range maxIntroduced + 10 {
		next := m.start(false)
		m.awaitList(next)
		if got, want := next.set.Len(), first.set.Len(); got != want {
			t.Fatalf("node %d holds %d of %d records", m.started, got, want)
		}
		m.logOut(next)
		m.run(HeartbeatEvery)
		m.stop(next, true)
	}
}
