package transport

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/network/delivery"
	"rescind/internal/testing/fixtures"
)

// Unauthenticated streams that announce 20 MiB and send several use a bounded amount of memory in total, which is
// released afterwards.
func TestAttackStrangersStreams(t *testing.T) {
	m, err := NewMemberlist(MemberlistConfig{
		Cluster: "test", Name: "a", Node: 1, Bind: "127.0.0.1:0", Keys: [][]byte{make([]byte, 32)},
		Handler: func(string, []byte) {}, MaxStreamBytes: 24 << 20, Logger: quiet,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close(t.Context())
	begin := append([]byte{244, 4}, "test"...)       // the label
	begin = append(begin, 10, 1, 0x40-1, 0, 0, 1)    // encrypted, 20 MiB long, version 1
	begin = append(begin, make([]byte, 3900<<10)...) // This is within the limit of one connection.
	before := liveHeap()
	var sending sync.WaitGroup
	var open []net.Conn
	for range maxInbound - 4 {
		conn, err := net.Dial("tcp", m.Addr())
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, conn)
		sending.Go(func() {
			conn.SetWriteDeadline(time.Now().Add(5 * time.Second))
			conn.Write(begin)
		})
	}
	sending.Wait()
	if took := liveHeap() - before; took > 40<<20 {
		t.Errorf("strangers take %d MiB", took>>20)
	}
	fixtures.Eventually(t, "a stream is refused", func() bool { return m.Status().Refused > 0 })
	for _, conn := range open {
		conn.Close()
	}
	fixtures.Eventually(t, "the memory and the connections are released", func() bool {
		return m.transport.bytes.Stats().Used+m.transport.inbound.Stats().Used == 0
	})
}

// liveHeap returns the size of the live objects. Whatever is allocated during a collection survives it, so liveHeap
// repeats the collection until little is allocated meanwhile.
func liveHeap() int64 {
	for {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		runtime.GC()
		runtime.ReadMemStats(&after)
		if after.TotalAlloc-before.TotalAlloc < 1<<20 {
			return int64(after.HeapAlloc)
		}
	}
}

// A false report that a member has left or died interrupts its traffic only briefly, even if the report has an
// incarnation that the member cannot refute.
func TestSaidToBeGone(t *testing.T) {
	t.Parallel()
	plain := func(c *MemberlistConfig) { c.Keys = nil } // so that the test need not encrypt
	a := startGossip(t, 1, plain)
	b := startGossip(t, 2, plain, a.Addr())
	awaitMembers(t, 1, a, b)
	to, victim := a.roster.reachable()[0], b.present.Load().name
	// This is memberlist's "dead" message: kind 5, then a map of named fields.
	dead := append([]byte{5, 0x83, 0xab}, "Incarnation"...)
	dead = append(append(dead, 0xce, 0xff, 0xff, 0xff, 0xff, 0xa4), "Node"...)
	dead = append(append(dead, 0xda, 0, byte(len(victim))), victim...)
	dead = append(dead, "\xa4From\xa1x"...)
	dead, err := memberlist.AddLabelHeaderToPacket(dead, "prod")
	if err != nil {
		t.Fatal(err)
	}
	for what, say := range map[string]func(){
		"goodbye": func() { delegate{a.Memberlist, a.present.Load()}.NotifyMsg(frame(frameGoodbye, []byte(victim))) },
		"dead":    func() { a.transport.pass(dead, b.bound) },
	} {
		say()
		fixtures.Eventually(t, what+" is believed for a moment", func() bool { return a.roster.find(2) == nil })
		fixtures.Eventually(t, what+" is no longer believed", func() bool { return a.Send(2, []byte(what)) })
		b.in.await(t, []byte(what))
	}
	moved := *to.node
	moved.Port++
	if err := (delegate{a.Memberlist, a.present.Load()}).NotifyAlive(&moved); err == nil {
		t.Error("another says where a member is to be reached")
	}
	if err := closeNow(b); err != nil {
		t.Fatal(err)
	}
	fixtures.Eventually(t, "its true end", func() bool { return a.roster.find(2) == nil })
}

// A member that has died may be behind a partition, and refuses checks there until it is found again.
func TestADeadMemberIsCheckedOften(t *testing.T) {
	t.Parallel()
	a := startGossip(t, 1, nil)
	b := startGossip(t, 2, nil, a.Addr())
	awaitMembers(t, 1, a, b)
	addr := a.roster.find(2).addr
	for state, want := range map[delivery.PeerState]bool{delivery.PeerDead: true, delivery.PeerLeft: false} {
		gone := &member{addr: addr, peer: delivery.Peer{Node: 3, State: state}} // Another member answers at its address.
		gone.checkAt.Store(time.Now().Add(time.Hour).UnixNano())
		a.checkMember(t.Context(), gone)
		if isDueSoon := gone.checkAt.Load() <= time.Now().Add(deadEvery).UnixNano(); isDueSoon != want {
			t.Errorf("a member in the state %v is checked again soon: %v, want %v", state, isDueSoon, want)
		}
	}
}

// A dead process is not revived because its successor answers at the same address.
func TestRestartedIsNotBack(t *testing.T) {
	r, now := newRoster(), time.Unix(1000, 0)
	r.join(listed("first", 1, 1), now)
	first := r.find(1)
	if r.revive(first, now) {
		t.Error("a member that was there all the time is back")
	}
	r.gone("first", now)
	r.join(listed("second", 1, 1), now)
	if r.revive(first, now) {
		t.Error("a process that was replaced is back")
	}
	r.gone("second", now)
	if second := r.all["second"]; !r.revive(second, now) || r.find(1) == nil {
		t.Error("a member that others have for gone and that answers is not back")
	}
}

// Announcements of invented members use a bounded amount of memory.
func TestInventedMembers(t *testing.T) {
	r, refused := newRoster(), 0
	for i := range 5000 {
		n := listed(fmt.Sprint("m", i), delivery.Node(i+1), uint16(i+1))
		if r.admits(n) != nil {
			refused++
			continue
		}
		r.join(n, time.Unix(1000, 0))
	}
	if len(r.all) != maxMembers || refused != 5000-maxMembers {
		t.Errorf("%d members, %d refused", len(r.all), refused)
	}
}

// impostor returns an address at which serve gets every connection.
func impostor(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			context.AfterFunc(t.Context(), func() { conn.Close() })
			serving.Go(func() {
				defer conn.Close()
				serve(conn)
			})
		}
	})
	return l.Addr().String()
}

// saying returns a server that sends the same answer on every connection.
func saying(answer []byte) func(net.Conn) {
	return func(conn net.Conn) {
		conn.Write(answer) // This fails if the member has already closed the connection.
		io.Copy(io.Discard, conn)
	}
}

// A response of 20 MiB from a seed's address is rejected by the memory limit.
func TestAttackHugeAnswer(t *testing.T) {
	hugeAnswer := unlabelledStreamOf(make([]byte, 20<<20-emptyEncrypted))
	a, seed := startGossip(t, 1, nil), impostor(t, saying(hugeAnswer))
	_, err := a.present.Load().list.Join([]string{seed})
	if err == nil || !strings.Contains(err.Error(), errMemoryLimit.Error()) { // Memberlist does not wrap errors.
		t.Errorf("the error is %v", err)
	}
	if used := a.transport.answers.Stats().Used; used != 0 {
		t.Errorf("%d bytes are not given back", used)
	}
}

// A recorded message from another check, or from another step of this check, does not prove that a member is alive.
func TestAttackRecordedReport(t *testing.T) {
	a, ask := startGossip(t, 1, nil), pathMessage{Nonce: 7, Node: 1}
	for recorded, counts := range map[pathMessage]bool{
		{Kind: pathReport, Nonce: 7, Node: 2}: true,
		{Kind: pathReport, Nonce: 6, Node: 2}: false,
		{Kind: pathEcho, Nonce: 7, Node: 2}:   false,
		{Kind: pathCheck, Nonce: 7, Node: 1}:  false,
	} {
		sealed := a.paths.seal(recorded)
		addr := impostor(t, saying(append(binary.BigEndian.AppendUint16(nil, uint16(len(sealed))), sealed...)))
		if _, err := a.askCheck(t.Context(), addr, ask); (err == nil) != counts {
			t.Errorf("%+v: %v", recorded, err)
		}
	}
}

func announced(name string, node delivery.Node, port uint16) *memberlist.Node {
	return &memberlist.Node{Name: name, Addr: net.IPv4(127, 0, 0, 1), Port: port, Meta: appendMetadata(nil, node, "n")}
}

// A process is declared dead, answers a check that was meant for its predecessor, and then refutes its death.
func TestRefutationEndsAFoundPredecessor(t *testing.T) {
	r, now, before, running := newRoster(), time.Now(), announced("before", 2, 1), announced("running", 2, 1)
	for _, p := range []*memberlist.Node{before, running} {
		r.join(p, now)
		r.gone(p.Name, now)
	}
	r.revive(r.all[before.Name], now)
	r.join(running, now)
	if got := r.peers(now); len(got) != 1 || r.find(2).node.Name != running.Name {
		t.Errorf("%s is reached, of %+v", r.find(2).node.Name, got)
	}
}

// Memberlist does not probe a revived member, so invalid responses from its address must end it. A single failed
// check must not, because the member may only be busy.
func TestFoundMemberEndsWithJunk(t *testing.T) {
	a, now := startGossip(t, 1, nil), time.Now()
	p := announced("found", 2, netip.MustParseAddrPort(impostor(t, saying([]byte{0, 1, 0}))).Port())
	a.roster.join(p, now)
	a.roster.revive(a.roster.gone(p.Name, now), now)
	found := a.roster.find(2)
	if a.checkMember(t.Context(), found); a.roster.find(2) != found {
		t.Fatal("one check has ended it")
	}
	for range maxInconclusive - 1 {
		a.checkMember(t.Context(), found)
	}
	awaitState(t, a, 2, delivery.PeerDead)
}

// Only consecutive inconclusive checks end a revived member.
func TestAnswerMakesUpForChecksWithoutResult(t *testing.T) {
	a, b, now := startGossip(t, 1, nil), startGossip(t, 2, nil), time.Now()
	p := announced("found", 2, netip.MustParseAddrPort(b.Advertised()).Port())
	a.roster.join(p, now)
	a.roster.revive(a.roster.gone(p.Name, now), now)
	found := a.roster.find(2)
	found.inconclusive.Store(maxInconclusive - 1)
	a.checkMember(t.Context(), found)
	if a.checkFailed(found); a.roster.find(2) != found {
		t.Error("it has ended, although it answered in between")
	}
}

// When more members are due than can be checked, those just reported dead come first, and no member starves.
func TestOrderOfChecks(t *testing.T) {
	r, now := newRoster(), time.Now()
	for i, name := range []string{"late", "not yet", "later", "never", "gone", "gone first"} {
		r.join(announced(name, delivery.Node(i+1), uint16(i+1)), now)
	}
	r.gone("gone", now.Add(-firstCheckDelay))
	r.gone("gone first", now.Add(-2*firstCheckDelay))
	r.all["later"].checkAt.Store(now.Add(-time.Minute).UnixNano())
	r.all["late"].checkAt.Store(now.Add(-time.Second).UnixNano())
	r.all["not yet"].checkAt.Store(now.Add(time.Second).UnixNano())
	var got []string
	for _, m := range r.due(now) {
		got = append(got, m.node.Name)
	}
	if want := []string{"gone first", "gone", "never", "later", "late"}; !slices.Equal(got, want) {
		t.Errorf("due are %q, want %q", got, want)
	}
}

// Memberlist never ends a revived member, so a live successor must.
func TestFoundMemberEndsWithItsSuccessor(t *testing.T) {
	for _, c := range []struct {
		next *memberlist.Node
		left bool
		want delivery.PeerState
	}{
		{announced("moved", 2, 2), false, delivery.PeerDead},
		{announced("replaced", 3, 1), false, delivery.PeerDead},
		{announced("neighbour", 3, 2), false, delivery.PeerAlive},
		{announced("found", 2, 1), false, delivery.PeerAlive}, // itself
		{announced("has left", 2, 1), true, delivery.PeerAlive},
	} {
		r, now := newRoster(), time.Now()
		r.join(announced("found", 2, 1), now)
		r.revive(r.gone("found", now), now)
		if c.left {
			r.goodbye(c.next.Name, now)
		}
		found, ends := r.all["found"], c.want == delivery.PeerDead
		_, ended, _ := r.join(c.next, now)
		if found.peer.State != c.want || slices.Contains(ended, found) != ends || found.urgent.Load() != ends {
			t.Errorf("after %q it is %v, and %d have ended", c.next.Name, found.peer.State, len(ended))
		}
	}
}

// A replayed announcement does not displace a revived member.
func TestAttackRecordingAgainstAFoundMember(t *testing.T) {
	r, now, running, earlier := newRoster(), time.Now(), announced("running", 2, 1), announced("earlier", 2, 2)
	r.join(earlier, now)
	r.gone(earlier.Name, now)
	r.join(running, now)
	r.revive(r.gone(running.Name, now), now)
	r.join(earlier, now)
	if m := r.find(2); m == nil || m.node.Name != running.Name {
		t.Error("the process that runs is not reached")
	}
}

// A replayed member list names an earlier process. That process displaces the running one until it is detected as
// dead, but a second replay has no effect.
func TestAttackRecordedMember(t *testing.T) {
	for _, earlier := range []*memberlist.Node{announced("moved", 2, 2), announced("replaced", 3, 1)} {
		r, now, running := newRoster(), time.Now(), announced("running", 2, 1)
		reached := func(when string) {
			if m := r.find(2); m == nil || m.node.Name != running.Name {
				t.Errorf("%s, %s: the process that runs is not reached", earlier.Name, when)
			}
		}
		r.join(running, now)
		r.join(earlier, now)
		for range 2 {
			r.gone(earlier.Name, now)
			r.join(earlier, now)
			reached("played again")
			r.gone(running.Name, now) // by mistake
			r.join(running, now)
			r.gone(earlier.Name, now)
			reached("after a refutation")
		}
	}
}
