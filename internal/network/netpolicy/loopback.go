package netpolicy

import (
	"net"
	"net/netip"
	"strings"
)

// IsLoopback reports whether address, a host with or without a port, stays on this machine. A name other than localhost
// does not count, because DNS decides where it leads.
func IsLoopback(address string) bool {
	host := address
	if h, _, err := net.SplitHostPort(address); err == nil {
		host = h
	}
	if strings.EqualFold(host, "localhost") {
		return true
	}
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil && ip.Unmap().IsLoopback()
}

// FirstRemote returns the first address that is neither empty nor loopback, or "" if there is none. An address may
// start with dns+. A node without a key must refuse such an address.
func FirstRemote(addresses ...string) string {
	for _, a := range addresses {
		if a != "" && !IsLoopback(strings.TrimPrefix(a, "dns+")) {
			return a
		}
	}
	return ""
}
