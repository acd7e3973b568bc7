package main

import (
	"context"
	"net"
	"os"
)

// The test builds this file beside examples/hello. It sends all DNS queries to the test's server, as a change of
// /etc/resolv.conf would. The source address tells the server which replica is asking.
// Errors still name the server in /etc/resolv.conf, although no query goes there.
func init() {
	host, _, _ := net.SplitHostPort(os.Getenv("ADDR"))
	dialer := net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(host)}}
	net.DefaultResolver = &net.Resolver{
		PreferGo: true,
		Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, "udp", os.Getenv("TEST_DNS_SERVER"))
		},
	}
}
