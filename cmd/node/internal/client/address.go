package client

import (
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"rescind/internal/base/userfile"
	"rescind/internal/network/netpolicy"
)

// baseURL returns the URL for --addr. Without a scheme, it uses plain HTTP. A command that sends tokens then reaches
// only this machine, so that nobody sends them over a network in plain text by accident.
func baseURL(addr string, sendsTokens bool) (string, error) {
	base := userfile.Value(addr)
	hasScheme := strings.Contains(base, "://")
	if !hasScheme {
		base = "http://" + base
	}

	u, err := url.Parse(base)
	if err != nil || u.Host == "" {
		return "", Usage("--addr is %q; use host:port or a URL", addr)
	}
	if sendsTokens && !hasScheme && !isThisMachine(u.Hostname()) {
		return "", Usage("%s may be another machine, and tokens would travel there in plain text; use --addr https://%[1]s, "+
			"or --addr http://%[1]s if you trust the network", u.Host)
	}
	return strings.TrimSuffix(base, "/"), nil
}

// isThisMachine reports whether host is this machine's name or one of its addresses. It asks no name server.
func isThisMachine(host string) bool {
	if host == "" || netpolicy.IsLoopback(host) {
		return true
	}

	ip, err := netip.ParseAddr(host)
	if err != nil {
		own, _ := os.Hostname()
		return strings.EqualFold(host, own)
	}

	own, _ := net.InterfaceAddrs()
	return ip.IsUnspecified() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, isIP := a.(*net.IPNet)
		return isIP && network.IP.Equal(ip.AsSlice())
	})
}
