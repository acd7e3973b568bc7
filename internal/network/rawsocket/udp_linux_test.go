//go:build amd64 || arm64

package rawsocket

import (
	"net/netip"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
)

// Datagrams that wait for ARP fill the send buffer. Here ARP never gives up, so a writer that waits for the buffer
// fails.
func TestDeadHostsDoNotDelayALiveOne(t *testing.T) {
	if why := netfault.Missing(); why != "" {
		t.Skip(why)
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	network, err := netfault.NewNetwork(1)
	check(err)
	defer network.Close()
	check(network.Configure(0, "ntable change name arp_cache dev eth0 retrans 3600000"))
	check(network.Inside(0, func() {
		sender, _ := listen(t, "0.0.0.0:0")
		receiver, live := listen(t, network.Address(0)+":0")
		check(sender.SetDeadline(time.Now().Add(fixtures.Patience)))
		check(receiver.SetDeadline(time.Now().Add(fixtures.Patience)))
		var to []netip.AddrPort
		for dead := range 6 {
			to = append(to, netip.MustParseAddrPort(network.Address(1+dead)+":7946"))
		}
		to = append(to, live)
		w, msg := NewWriter(sender), make([]byte, 1000)
		defer w.Close()
		for range 1000 {
			w.WriteAll(msg, to, func(_ netip.AddrPort, err error) { check(err) })
			_, err := receiver.Read(msg)
			check(err)
		}
	}))
}
