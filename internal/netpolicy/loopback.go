// Package loopback says which addresses stay on this machine. Whether a cluster needs a
// key and a URL needs TLS depends on it, so that there is one answer and not several.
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
