package rawsocket

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
)

func listen(t *testing.T, addr string) (*net.UDPConn, netip.AddrPort) {
	t.Helper()
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.MustParseAddrPort(addr)))
	if err != nil {
		t.Skipf("this machine cannot listen at %s: %v", addr, err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn, conn.LocalAddr().(*net.UDPAddr).AddrPort()
}

func TestAFailedWriteDoesNotStopTheOthers(t *testing.T) {
	for name, c := range map[string]struct{ sender, receiver string }{
		"IPv4":               {"127.0.0.1:0", "127.0.0.1:0"},
		"IPv6":               {"[::1]:0", "[::1]:0"},
		"dual stack to IPv4": {"[::]:0", "127.0.0.1:0"},
		"dual stack to IPv6": {"[::]:0", "[::1]:0"},
	} {
		t.Run(name, func(t *testing.T) {
			sender, from := listen(t, c.sender)
			first, a := listen(t, c.receiver)
			second, b := listen(t, c.receiver)
			bad := netip.AddrPortFrom(a.Addr(), 0)
			var failed []netip.AddrPort
			NewWriter(sender).WriteAll([]byte("hello"), []netip.AddrPort{bad, a, bad, b, bad},
				func(to netip.AddrPort, _ error) { failed = append(failed, to) })
			if !slices.Equal(failed, []netip.AddrPort{bad, bad, bad}) {
				t.Fatalf("the writes to %v failed", failed)
			}
			for _, conn := range []*net.UDPConn{first, second} {
				buf := make([]byte, 16)
				n, got, err := NewReader(conn).Read(buf)
				want := netip.AddrPortFrom(a.Addr(), from.Port())
				if err != nil || string(buf[:n]) != "hello" || got != want {
					t.Errorf("read %q from %v, want hello from %v: %v", buf[:n], got, want, err)
				}
			}
		})
	}
}

func TestCloseEndsARead(t *testing.T) {
	conn, _ := listen(t, "127.0.0.1:0")
	reader, result := NewReader(conn), make(chan error)
	go func() {
		_, _, err := reader.Read(make([]byte, 16))
		result <- err
	}()
	conn.Close()
	if err := <-result; !errors.Is(err, net.ErrClosed) {
		t.Fatalf("the read ended with %v", err)
	}
}
