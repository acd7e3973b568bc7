package netpolicy

import (
	"net"
	"net/netip"
	"strings"
)

// IsLoopback reports whether address, a host with or without a port, stays on this machine. A name
// other than localhost does not: who answers DNS decides about it.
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
