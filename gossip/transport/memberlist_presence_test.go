package transport

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/network/delivery"
	"rescind/internal/testing/fixtures"
)

// needPodAddresses skips the test on a system whose only loopback address is 127.0.0.1.
func needPodAddresses(t *testing.T) {
	t.Helper()
	for _, addr := range []string{"127.0.0.2:0", "127.0.0.3:0"} {
		probe, err := net.Listen("tcp", addr)
		if err != nil {
			t.Skipf("the test needs more loopback addresses than macOS has by default: %v", err)
		}
		probe.Close()
	}
}

// needExactBinding skips the test on a system that gives a UDP socket the datagrams for its interface's other addresses
// too, as Wine does.
func needExactBinding(t *testing.T) {
	t.Helper()
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP("127.0.0.2")})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()

	port := socket.LocalAddr().(*net.UDPAddr).Port
	for _, to := range []string{"127.0.0.3", "127.0.0.2"} {
		if _, err := socket.WriteToUDP([]byte(to), &net.UDPAddr{IP: net.ParseIP(to), Port: port}); err != nil {
			t.Fatal(err)
		}
	}
	first := make([]byte, len("127.0.0.2"))
	if _, err := socket.Read(first); err != nil {
		t.Fatal(err)
	}
	if string(first) != "127.0.0.2" {
		t.Skipf("the test needs an address that leads nowhere, but a socket at 127.0.0.2 gets datagrams for %s", first)
	}
}

// addressOfPods makes every name resolve to one address, which the returned function sets.
func addressOfPods(t *testing.T) (is func(addr string)) {
	var at atomic.Pointer[netip.AddrPort]
	useResolver(t, func(context.Context) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go answerDNS(theirs, *at.Load())
		return ours, nil
	})
	return func(addr string) { at.Store(new(netip.AddrPortFrom(netip.MustParseAddr(addr), 0))) }
}

// A member whose address changes rejoins at the new address and receives messages there, even without seeds.
func TestAddressChanges(t *testing.T) {
	t.Parallel()
	needPodAddresses(t)
	is := addressOfPods(t)
	is("127.0.0.2")
	moves := startGossip(t, 1, func(c *MemberlistConfig) { c.Bind, c.Advertise = "0.0.0.0:0", "pod.rescind.invalid:0" })
	stays := startGossip(t, 2, nil, moves.Advertised())
	awaitMembers(t, 1, moves, stays)
	is("127.0.0.3")
	listedAt := func(addr string) bool {
		return slices.ContainsFunc(stays.Peers(), func(p delivery.Peer) bool {
			return strings.HasPrefix(p.Address, addr) && p.State == delivery.PeerAlive
		})
	}
	fixtures.Eventually(t, "it is a member at the new address, and only there", func() bool {
		return listedAt("127.0.0.3") && !listedAt("127.0.0.2") && moves.Status().Members == 1
	})
	for _, size := range []int{50, 5000} {
		if !stays.Send(1, big(size)) || !moves.Send(2, big(size)) {
			t.Errorf("a message of %d bytes finds no member", size)
		}
		moves.in.await(t, big(size))
		stays.in.await(t, big(size))
	}
}

// A member that is initially unreachable at its new address rejoins once it becomes reachable, even without seeds.
func TestAddressBeforeTheWay(t *testing.T) {
	t.Parallel()
	needPodAddresses(t)
	needExactBinding(t)
	is := addressOfPods(t)
	is("127.0.0.2")
	seed := startGossip(t, 3, nil)
	pod := func(c *MemberlistConfig) { c.Bind, c.Advertise = "127.0.0.2:0", "pod.rescind.invalid:0" }
	moves, stays := startGossip(t, 1, pod, seed.Addr()), startGossip(t, 2, nil, seed.Addr())
	awaitMembers(t, 2, moves, stays)
	if err := seed.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	is("127.0.0.3") // it does not listen there
	fixtures.Eventually(t, "it finds nobody who reaches it", func() bool {
		return strings.HasPrefix(moves.Advertised(), "127.0.0.3") && moves.Status().Unreached != ""
	})
	is("127.0.0.2")
	awaitMembers(t, 1, moves, stays)
}

// The first step of Close does not wait for a hanging DNS lookup of the member's own name. The member has no sockets,
// because they would stop virtual time.
func TestCloseWaitsForNoResolver(t *testing.T) {
	// At its first lookup, package net makes channels for the whole process. They must not belong to the bubble.
	_, _ = lookUpHost(t.Context(), net.DefaultResolver, "first.rescind.invalid")

	synctest.Test(t, func(t *testing.T) {
		var isLookingUp atomic.Bool
		useResolver(t, func(ctx context.Context) (net.Conn, error) {
			isLookingUp.Store(true)
			<-ctx.Done()
			return nil, ctx.Err()
		})
		ctx, cancel := context.WithCancel(t.Context())
		m := &Memberlist{cfg: MemberlistConfig{Advertise: "hangs.rescind.invalid:0"}, cancelAddressWatch: cancel}
		m.present.Store(new(presence))
		m.addressWatch.Go(func() { m.watchAddress(ctx) })
		fixtures.Eventually(t, "the member looks its name up", isLookingUp.Load)

		began := time.Now()
		m.stopWatchingAddress()
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the member has waited for %v", waited)
		}
	})
}

// A member that is closing does not wait for an address that may never answer.
func TestClosedMemberJoinsNobody(t *testing.T) {
	m, other := startGossip(t, 1, nil), startGossip(t, 2, nil)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := m.contact(ctx, other.bound); !errors.Is(err, context.Canceled) || m.Status().Members != 0 {
		t.Errorf("%d members: %v", m.Status().Members, err)
	}
}

// A member that still answers at its old address does not mistake itself for a peer.
func TestOldAddressThatStillLeadsHere(t *testing.T) {
	m := startGossip(t, 1, nil)
	if _, _, err := m.roster.join(listed("before", 1, m.bound.Port()), time.Now()); err != nil {
		t.Fatal(err)
	}
	before := m.roster.find(1)
	m.roster.gone("before", time.Now())
	m.checkMember(t.Context(), before)
	if m.roster.find(1) != nil {
		t.Error("it is a member of its own")
	}
}

// The error for an address in an IP family that this host lacks names that cause.
func TestOtherFamily(t *testing.T) {
	v4, v6 := candidate{"eth0", netip.MustParseAddr("10.0.0.5")}, candidate{"eth0", netip.MustParseAddr("fd00::5")}
	for _, c := range []struct {
		to   string
		has  []candidate
		want string
	}{
		{"10.0.0.1:7946", []candidate{v6}, "10.0.0.1:7946 is an address of IPv4, and this host has only IPv6"},
		{"[fd00::1]:7946", []candidate{v4}, "[fd00::1]:7946 is an address of IPv6, and this host has only IPv4"},
		{"10.0.0.1:7946", []candidate{v4}, "unreachable"},
		{"10.0.0.1:7946", []candidate{v6, v4}, "unreachable"},
		{"10.0.0.1:7946", nil, "unreachable"},
	} {
		err := otherFamily(c.to, &net.OpError{Op: "dial", Err: syscall.ENETUNREACH}, c.has)
		if !strings.Contains(err.Error(), c.want) || !errors.Is(err, syscall.ENETUNREACH) {
			t.Errorf("to %s from %v: %v; want %q", c.to, c.has, err, c.want)
		}
	}
}
