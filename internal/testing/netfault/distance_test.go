package netfault

import (
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

func newDistance(t *testing.T, roundTrip time.Duration) *Distance {
	d := NewDistance(roundTrip)
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return d
}

// listenUDP returns a socket that has no distant address yet.
func listenUDP(t *testing.T) *net.UDPConn {
	t.Helper()
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	if err := socket.SetDeadline(time.Now().Add(fixtures.Patience)); err != nil {
		t.Fatal(err)
	}
	return socket
}

func distantAddr(t *testing.T, d *Distance, socket *net.UDPConn) netip.AddrPort {
	t.Helper()
	addr, err := d.Addr(socket.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	return netip.MustParseAddrPort(addr)
}

func sendDatagram(t *testing.T, from *net.UDPConn, to netip.AddrPort, text string) {
	t.Helper()
	if _, err := from.WriteToUDPAddrPort([]byte(text), to); err != nil {
		t.Fatal(err)
	}
}

func readDatagram(t *testing.T, socket *net.UDPConn) (text string, source netip.AddrPort) {
	t.Helper()
	buf := make([]byte, maxDatagramSize)
	n, source, err := socket.ReadFromUDPAddrPort(buf)
	if err != nil {
		t.Fatal(err)
	}
	return string(buf[:n]), source
}

func TestDatagramsComeLateInOrderAndFromTheDistantAddress(t *testing.T) {
	const roundTrip = 20 * time.Millisecond
	d := newDistance(t, roundTrip)
	sender, receiver := listenUDP(t), listenUDP(t)
	from, to := distantAddr(t, d, sender), distantAddr(t, d, receiver)

	sent := make([]time.Time, 100)
	for i := range sent {
		sent[i] = time.Now()
		sendDatagram(t, sender, to, strconv.Itoa(i))
	}
	for i := range sent {
		text, source := readDatagram(t, receiver)
		if text != strconv.Itoa(i) || source != from {
			t.Fatalf("got %s from %v, want %d from %v", text, source, i, from)
		}
		if took := time.Since(sent[i]); took < roundTrip/2 {
			t.Fatalf("datagram %d took only %v", i, took)
		}
	}
}

func TestADatagramWithoutAWayBackIsDropped(t *testing.T) {
	d := newDistance(t, time.Millisecond)
	sender, receiver := listenUDP(t), listenUDP(t)
	distantAddr(t, d, sender)
	to := distantAddr(t, d, receiver)

	sendDatagram(t, listenUDP(t), to, "unknown")
	sendDatagram(t, sender, to, "known")
	if text, _ := readDatagram(t, receiver); text != "known" {
		t.Errorf("got the datagram %q first", text)
	}
}

func TestAnAddressHasOneDistantAddress(t *testing.T) {
	d := newDistance(t, time.Millisecond)
	listening := listenUDP(t).LocalAddr().String()
	addrs := make([]string, 2)
	var calls sync.WaitGroup
	for i := range addrs {
		calls.Go(func() { addrs[i], _ = d.Addr(listening) })
	}
	calls.Wait()
	if addrs[0] == "" || addrs[0] != addrs[1] {
		t.Errorf("the distant addresses are %q", addrs)
	}

	if _, err := d.Addr("no address"); err == nil {
		t.Error("a text that is no address has got a distant one")
	}
}

func TestMeasuredRoundTripsAreNeverShort(t *testing.T) {
	const roundTrip = 4 * time.Millisecond
	tcp, udp, err := newDistance(t, roundTrip).Measure()
	if err != nil || min(tcp, udp) < roundTrip {
		t.Errorf("got %v by TCP, %v by UDP and the error %v, want at least %v", tcp, udp, err, roundTrip)
	}
}

// Close must also not wait for the datagrams in flight.
func TestCloseReportsAFullQueue(t *testing.T) {
	d := NewDistance(time.Hour)
	socket := listenUDP(t)
	to := distantAddr(t, d, socket)
	for deadline := time.Now().Add(fixtures.Patience); d.overflows.Load() == 0 && time.Now().Before(deadline); {
		sendDatagram(t, socket, to, "one more")
	}

	if err := d.Close(); err == nil || !strings.Contains(err.Error(), "has lost") {
		t.Errorf("Close returns %v", err)
	}
}
