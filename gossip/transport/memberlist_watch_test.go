package transport

import (
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/network/delivery"
	"rescind/internal/protocol/survey"
	"rescind/internal/testing/fixtures"
)

// watchedPair returns two members, once the first has an idle connection to the second.
func watchedPair(t *testing.T) (watcher, other peerNode) {
	t.Helper()
	watcher = startGossip(t, 1, func(c *MemberlistConfig) { c.WatchesMembers = true })
	other = startGossip(t, 2, nil, watcher.Addr())
	fixtures.Eventually(t, "a watch that leaves the limit on connections alone", func() bool {
		return other.transport.watches.Stats().Used == 1 && other.transport.inbound.Stats().Used == 0
	})
	return watcher, other
}

// listedAt is like listed, for any address.
func listedAt(name string, node delivery.Node, address string) *memberlist.Node {
	parsed := netip.MustParseAddrPort(address)
	n := listed(name, node, parsed.Port())
	n.Addr = parsed.Addr().AsSlice()
	return n
}

func TestAWatchShowsACrash(t *testing.T) {
	t.Parallel()
	watcher, other := watchedPair(t)
	if watcher.transport.watches.Stats().Used != 0 {
		t.Error("a node without WatchesMembers watches")
	}

	if err := other.halt(); err != nil {
		t.Fatal(err)
	}
	fixtures.Eventually(t, "the proof of the crash", func() bool {
		return watcher.hasProcessEnded(other.Addr(), survey.TimedOut)
	})

	startGossip(t, 3, func(c *MemberlistConfig) { c.Bind = other.Addr() }, watcher.Addr())
	fixtures.Eventually(t, "that the proof does not apply to a successor", func() bool {
		return !watcher.hasProcessEnded(other.Addr(), survey.TimedOut)
	})
}

// Memberlist can announce an ended process after its successor at the same address. The watcher must still follow the
// successor, whether the predecessor is listed as alive or as having left.
func TestAWatchFollowsTheSuccessorOfAProcessThatIsAnnouncedLate(t *testing.T) {
	t.Parallel()
	for _, state := range []delivery.PeerState{delivery.PeerAlive, delivery.PeerLeft} {
		t.Run(string(state), func(t *testing.T) {
			t.Parallel()
			watcher, successor := watchedPair(t)
			predecessor := listedAt("predecessor", 3, successor.Addr())
			if state == delivery.PeerLeft {
				watcher.roster.goodbye(predecessor.Name, time.Now())
			}

			delegate{watcher.Memberlist, watcher.present.Load()}.NotifyJoin(predecessor)
			fixtures.Eventually(t, "that the successor is the current process at its address", func() bool {
				watcher.roster.mu.Lock()
				defer watcher.roster.mu.Unlock()
				return watcher.roster.currentByAddress()[successor.Addr()].peer.Node == 2
			})
			if watcher.Limit(2) == 0 {
				t.Error("the successor gets no messages")
			}
			if watcher.Survey(t.Context(), nil, nil).Sightings[successor.Addr()].Vacated {
				t.Error("a survey reports the address of the running successor as vacated")
			}

			if err := successor.halt(); err != nil {
				t.Fatal(err)
			}
			fixtures.Eventually(t, "the proof of the crash", func() bool {
				return watcher.hasProcessEnded(successor.Addr(), survey.TimedOut)
			})
		})
	}
}

// The signal starts the successor's watch at once. Without a successor in the roster, it would start a busy loop.
func TestAnotherNodesAnswerSignalsAChangeOnlyIfThatNodeHasJoined(t *testing.T) {
	t.Parallel()
	successor := startGossip(t, 2, nil)
	m := &Memberlist{
		roster: newRoster(), transport: successor.transport, paths: newPaths(successor.paths.ring),
		changed: make(chan struct{}, 1),
	}
	m.present.Store(successor.present.Load())
	m.roster.join(listedAt("predecessor", 3, successor.Addr()), time.Now())
	predecessor := m.roster.find(3)

	m.watch(t.Context(), predecessor)
	if len(m.changed) != 0 {
		t.Fatal("the answer of a node that has not joined signals a change")
	}

	m.roster.join(listedAt("successor", 2, successor.Addr()), time.Now())
	m.watch(t.Context(), predecessor)
	if len(m.changed) == 0 {
		t.Error("the answer of a node that has joined signals no change")
	}
}

func TestMarkCurrent(t *testing.T) {
	t.Parallel()
	r := newRoster()
	here, elsewhere := listed("here", 2, 7946), listed("elsewhere", 3, 7947)
	r.join(here, time.Now())
	r.join(elsewhere, time.Now())
	r.changeWatch(r.find(2), func(w *watch) { w.shown = processEnded })

	if r.markCurrent(3, here.Address()) || r.markCurrent(4, here.Address()) {
		t.Error("markCurrent accepts a node that has not joined at the address")
	}
	if !r.markCurrent(2, here.Address()) {
		t.Error("markCurrent refuses the node that has joined at the address")
	}
	if _, shown := r.stateAt(here.Address()); shown != nothingShown {
		t.Errorf("after the node's answer, its watch shows %d, want nothing", shown)
	}
}

func TestAGoodbyeVacatesTheAddressUntilASuccessorJoins(t *testing.T) {
	t.Parallel()
	m := &Memberlist{roster: newRoster()}
	m.present.Store(&presence{})
	first := listed("first", 2, 7946)
	m.roster.join(first, time.Now())

	m.roster.goodbye(first.Name, time.Now())
	if !m.hasProcessEnded(first.Address(), survey.TimedOut) {
		t.Error("the address is not vacated after a goodbye")
	}

	m.roster.join(listed("second", 3, 7946), time.Now())
	if m.hasProcessEnded(first.Address(), survey.TimedOut) {
		t.Error("the goodbye applies to the successor")
	}
}

func TestARefusalSufficesOnlyOnTheOwnMachine(t *testing.T) {
	t.Parallel()
	m := startGossip(t, 1, nil)
	node := listed("far", 2, 7946)
	node.Addr = net.IPv4(192, 0, 2, 1) // Nothing is sent there, because the entry is in a roster of its own.
	far := &Memberlist{roster: newRoster()}
	far.present.Store(m.present.Load())
	if _, _, err := far.roster.join(node, time.Now()); err != nil {
		t.Fatal(err)
	}

	if far.hasProcessEnded(node.Address(), survey.Refused) {
		t.Error("a refusal on another machine shows a crash")
	}
	if far.hasProcessEnded(node.Address(), survey.TimedOut) {
		t.Error("a timeout shows a crash")
	}
	if !m.hasProcessEnded("127.0.0.2:7946", survey.Refused) {
		t.Error("a refusal on loopback shows nothing")
	}
}

// A check that began after a crash, or none at all, says nothing about UDP.
func TestTheWatchsOwnDatagramDecidesWithoutAPathCheck(t *testing.T) {
	t.Parallel()
	m := &Memberlist{roster: newRoster()}
	for _, path := range []*delivery.Path{nil, {Known: true}} {
		peer := &member{}
		peer.path.Store(path)
		if !m.getsDatagrams(peer, true) || m.getsDatagrams(peer, false) {
			t.Errorf("with the path %+v, the echo does not decide", path)
		}
	}
}

// Each case is a peer that answers a watch, and then closes the connection.
func TestOnlyAnOrderlyCloseAndARefusalShowACrash(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		answer                  pathMessage
		resets, keepsItsAddress bool
		hangs, lacksUDP         bool
		before, want            watchResult
	}{
		"a crash":                    {answer: pathMessage{Node: 2, Stays: true}, want: processEnded},
		"a crash after a timeout":    {answer: pathMessage{Node: 2, Stays: true}, hangs: true, want: processEnded},
		"a proxy that dies":          {answer: pathMessage{Node: 2, Stays: true}, lacksUDP: true},
		"a firewall that resets":     {answer: pathMessage{Node: 2, Stays: true}, resets: true},
		"a proxy's idle timeout":     {answer: pathMessage{Node: 2, Stays: true}, keepsItsAddress: true},
		"a proxy that has restarted": {answer: pathMessage{Node: 2, Stays: true}, before: processEnded, resets: true},
		"another node's crash":       {answer: pathMessage{Node: 3, Stays: true}},
		"a replayed answer":          {answer: pathMessage{Node: 2, Stays: true, Nonce: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := startGossip(t, 1, nil)
			listener, err := net.Listen("tcp", freeAddr(t))
			if err != nil {
				t.Fatal(err)
			}
			defer listener.Close()
			peer := &member{node: listed("peer", 2, 0)}
			peer.peer.Node, peer.peer.Address = 2, listener.Addr().String()
			peer.path.Store(&delivery.Path{TCPOut: true, UDPIn: !tc.lacksUDP})
			m.roster.changeWatch(peer, func(w *watch) { w.shown = tc.before })
			var watching sync.WaitGroup
			watching.Go(func() { m.watch(t.Context(), peer) })

			conn, err := listener.Accept()
			if err != nil {
				t.Fatal(err)
			}
			conn.Read(make([]byte, 1)) // The mark.
			question, _ := m.paths.read(conn)
			tc.answer.Kind, tc.answer.Nonce = pathHere, question.Nonce+tc.answer.Nonce
			m.paths.write(conn, tc.answer)
			if !tc.keepsItsAddress && !tc.hangs {
				listener.Close()
			}
			if tc.resets {
				conn.(*net.TCPConn).SetLinger(0)
			}
			conn.Close()
			if tc.hangs {
				unanswered, err := listener.Accept()
				if err != nil {
					t.Fatal(err)
				}
				defer unanswered.Close()
				listener.Close()
			}

			watching.Wait()
			m.roster.changeWatch(peer, func(w *watch) {
				if w.shown != tc.want {
					t.Errorf("the watch shows %d, want %d", w.shown, tc.want)
				}
			})
		})
	}
}
