package transport

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/network/delivery"
	"rescind/internal/network/natsconn"
)

// ":7946" means all interfaces of the host's IP family, so that an IPv6-only host can advertise its address.
func TestEverywhere(t *testing.T) {
	for want, found := range map[string][]string{
		"[::]":    {"fd00::7"},
		"0.0.0.0": {"10.0.0.7", "fd00::7"},
	} {
		var list []candidate
		for _, s := range found {
			list = append(list, candidate{"eth0", netip.MustParseAddr(s)})
		}
		if got := everywhere(list); got != want {
			t.Errorf("with %v it is %s", found, got)
		}
		if addr, err := choose(list, netip.Addr{}, everywhere(list) == "[::]"); err != nil || addr.String() != found[0] {
			t.Errorf("with %v is advertised %v, %v", found, addr, err)
		}
	}
	if got := everywhere(nil); got != "0.0.0.0" {
		t.Errorf("without addresses it is %s", got)
	}
}

func TestChooseAdvertise(t *testing.T) {
	addrs := func(list ...string) (found []candidate) {
		for _, s := range list {
			found = append(found, candidate{"if" + s[:1], netip.MustParseAddr(s)})
		}
		return found
	}
	docker := candidate{iface: "docker0", addr: netip.MustParseAddr("172.17.0.1")}
	for _, c := range []struct {
		name  string
		found []candidate
		out   string
		six   bool
		want  string // an address, or part of the error
	}{
		{"the only one", addrs("10.0.0.5", "203.0.113.9"), "203.0.113.9", false, "10.0.0.5"},
		{"the default route's, not the bridge's", addrs("172.17.0.1", "10.0.0.5"), "10.0.0.5", false, "10.0.0.5"},
		{"a pod in the shared range", addrs("100.64.3.4"), "100.64.3.4", false, "100.64.3.4"},
		{"several and no hint", addrs("172.17.0.1", "10.0.0.5", "203.0.113.9"), "203.0.113.9", false,
			"several of these are private: 172.17.0.1 (if1), 10.0.0.5 (if1), 203.0.113.9 (if2)"},
		{"the only one beside Docker's", append(addrs("10.0.0.5"), docker), "", false, "10.0.0.5"},
		{"Docker's alone", append(addrs("203.0.113.9"), docker), "203.0.113.9", false, "172.17.0.1"},
		{"public only", addrs("203.0.113.9"), "203.0.113.9", false, "none of these is usable and private: 203.0.113.9"},
		{"only IPv6", addrs("fd00::2"), "", false, "fd00::2"},
		{"only global IPv6", addrs("2001:db8::2", "2001:db8::3"), "2001:db8::3", false, "2001:db8::3"},
		{"IPv6", addrs("fd00::2"), "", true, "fd00::2"},
		{"nothing", nil, "", false, "none of them has an address"},
	} {
		out, _ := netip.ParseAddr(c.out)
		got, err := choose(c.found, out, c.six)
		switch {
		case err == nil && got.String() != c.want:
			t.Errorf("%s: chose %s, want %s", c.name, got, c.want)
		case err != nil && (!strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "gossip.advertise")):
			t.Errorf("%s: %v; want %s", c.name, err, c.want)
		}
	}
}

func TestAdvertiseAddress(t *testing.T) {
	bound := netip.MustParseAddrPort("10.0.0.5:7946")
	for setting, want := range map[string]string{
		"": "10.0.0.5:7946", "192.0.2.1:0": "192.0.2.1:7946", "192.0.2.1:99": "192.0.2.1:99",
		"[2001:db8::1]:5": "[2001:db8::1]:5",
	} {
		if got, err := advertiseAddress(t.Context(), bound, setting); err != nil || got.String() != want {
			t.Errorf("advertise %q: %s, %v; want %s", setting, got, err, want)
		}
	}
}

func FuzzParseMetadata(f *testing.F) {
	f.Add(appendMetadata(nil, 7, "node"))
	f.Add([]byte{2, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		node, name, err := parseMetadata(b)
		if err == nil && string(appendMetadata(nil, node, name)) != string(b) {
			t.Fatalf("%x does not round-trip", b)
		}
	})
}

func listed(name string, node delivery.Node, port uint16) *memberlist.Node {
	return &memberlist.Node{Name: name, Addr: net.IPv4(127, 0, 0, 1), Port: port, Meta: appendMetadata(nil, node, name)}
}

func TestRoster(t *testing.T) {
	now := time.Unix(1000, 0)
	states := func(r *roster, at time.Time) (all string) {
		for _, p := range r.peers(at) {
			all += p.Name + ":" + string(p.State) + " "
		}
		return strings.TrimSpace(all)
	}
	r := newRoster()
	r.join(listed("a", 1, 1), now)
	r.join(listed("b", 2, 2), now)
	check := func(what, want string) {
		t.Helper()
		if got := states(r, now); got != want {
			t.Errorf("%s: %s; want %s", what, got, want)
		}
	}
	check("joined", "a:alive b:alive")
	r.goodbye("a", now)
	r.gone("a", now)
	check("goodbye, then memberlist's news", "a:left b:alive")
	r.gone("b", now)
	check("death", "a:left b:dead")
	r.goodbye("b", now)
	check("memberlist's news, then goodbye", "a:left b:left")
	r.goodbye("c", now)
	r.join(listed("c", 3, 3), now)
	check("goodbye before the joining", "a:left b:left c:left")
	if len(r.reachable()) != 0 {
		t.Error("members that left are reachable")
	}
	r.join(listed("a2", 1, 1), now)
	check("back as a new process", "a2:alive b:left c:left")
	now = now.Add(rememberGone + time.Second)
	check("later", "a2:alive")
}

func TestRosterOnePerAddress(t *testing.T) {
	r, now := newRoster(), time.Unix(1000, 0)
	r.join(listed("old", 1, 1), now)
	r.join(listed("new", 1, 1), now)
	if all := r.reachable(); len(all) != 1 || all[0].peer.Name != "new" || r.find(1) != all[0] {
		t.Errorf("reachable: %v", all)
	}
	unknown := &memberlist.Node{Name: "v2", Addr: net.IPv4(127, 0, 0, 1), Port: 2, Meta: []byte{2, 1}}
	if _, _, err := r.join(unknown, now); !errors.Is(err, errMetadata) {
		t.Errorf("unknown metadata: %v", err)
	}
	if len(r.reachable()) != 2 || r.find(0) != nil {
		t.Error("a member of another version must get broadcasts, and can't be addressed")
	}
}

// An unresponsive member does not delay the others. Its queue is bounded, and a failure empties it.
func TestStreamsKeepMembersApart(t *testing.T) {
	ctx, stop := context.WithCancel(context.Background())
	began, stuck, sent := make(chan struct{}, 1), make(chan struct{}), make(chan string, 100)
	var c counters
	s := &streams{ctx: ctx, counters: &c, slots: make(chan struct{}, maxStreams)}
	s.send = func(to *member, _ [][]byte) error {
		if to.node.Name == "stuck" {
			began <- struct{}{}
			<-stuck
			return errors.New("timed out")
		}
		sent <- to.node.Name
		return nil
	}
	bad, good := &member{node: listed("stuck", 1, 1)}, &member{node: listed("good", 2, 2)}
	s.push(bad, []byte("x"))
	<-began // The transfer has started, so the lane is empty.
	accepted := 0
	for range 2 * maxLaneMessages {
		if s.push(bad, []byte("x")) {
			accepted++
		}
	}
	if accepted != maxLaneMessages {
		t.Errorf("%d messages fit a lane of %d", accepted, maxLaneMessages)
	}
	if !s.push(good, []byte("x")) || <-sent != "good" {
		t.Error("a stuck member holds up another")
	}
	if big := make([]byte, delivery.MaxMessage); fill(s, good, big) > maxLaneBytes/delivery.MaxMessage+100 {
		t.Error("a lane is not bounded in bytes")
	}
	close(stuck)
	if err := s.close(context.Background()); err != nil {
		t.Fatal(err)
	}
	if s.push(good, []byte("x")) {
		t.Error("a closed sender takes messages")
	}
	if got := c.dropped.Load(); got < 2*maxLaneMessages {
		t.Errorf("%d dropped are counted; want all %d to the stuck member", got, 2*maxLaneMessages)
	}
	stop()
}

func fill(s *streams, m *member, msg []byte) (n int) {
	for range 50 {
		if s.push(m, msg) {
			n++
		}
	}
	return n
}

// A peer that accepts connections and never reads must not block a sender after the transport stops.
func TestTransportGivesUpOnHungPeer(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	ctx, stop := context.WithCancel(context.Background())
	tr := &transport{ctx: ctx, loopbackOnly: true}
	conn, err := tr.DialTimeout(silent.Addr().String(), patience)
	if err != nil {
		t.Fatal(err)
	}
	var writing sync.WaitGroup
	writing.Go(func() {
		for err = nil; err == nil; {
			_, err = conn.Write(make([]byte, 1<<20))
		}
	})
	stop()
	writing.Wait()
	conn.Close()
	if _, err := tr.DialTimeout(silent.Addr().String(), patience); !errors.Is(err, context.Canceled) {
		t.Errorf("dial after the end: %v", err)
	}
}

func TestQueueFullIsCounted(t *testing.T) {
	m := &Memberlist{roster: newRoster(), datagrams: make(chan datagram, 1)}
	m.roster.join(listed("a", 1, 1), time.Now())
	for range 3 {
		m.Broadcast([]byte("x"))
	}
	m.Broadcast(nil)
	m.Broadcast(make([]byte, delivery.MaxMessage+1))
	if got := m.counters.dropped.Load(); got != 4 {
		t.Errorf("%d dropped; want 4", got)
	}
}

func TestRedact(t *testing.T) {
	for in, want := range map[string]string{
		`parse "nats://user:p@ss/wd@host:4222": bad`: `parse "nats://***@host:4222": bad`,
		"nats://token@h":                   "nats://***@h",
		"dial tcp 127.0.0.1:4222: refused": "dial tcp 127.0.0.1:4222: refused",
	} {
		if got := natsconn.Redact(in); got != want {
			t.Errorf("natslogin.Redact(%q) = %q", in, got)
		}
	}
	if n := len(natsconn.Redact(string(big(10_000)))); n > 300+3 {
		t.Errorf("an error text of %d bytes", n)
	}
}

func TestDialsToDeadMembersDoNotDelaySmallTransfers(t *testing.T) {
	sent := false
	s := &streams{ctx: t.Context(), counters: new(counters), slots: make(chan struct{})} // No slot is free.
	s.send = func(*member, [][]byte) error { sent = true; return nil }
	s.push(new(member), make([]byte, 2*MaxDatagram))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := s.close(ctx); err != nil || !sent {
		t.Fatalf("the message was not sent: %v", err)
	}
}
