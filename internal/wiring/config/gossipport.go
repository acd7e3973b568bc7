package config

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"rescind/internal/network/netpolicy"
)

// portToBind returns the gossip port of a node without gossip.bind. Replicas share their settings, so a replica must
// listen on the port that its seeds name. isOwn reports whether an address belongs to this host.
func (c *Config) portToBind(isOwn func(netip.Addr) bool) string {
	if !c.auto && !c.InMemory() { // Servers with a store need not share their settings.
		return gossipPort
	}
	var own, others []string // the ports of the seeds
	for _, seed := range c.Gossip.Join {
		address, isDNS := strings.CutPrefix(seed, "dns+")
		ip, err := netip.ParseAddrPort(address)
		switch isLocal := netpolicy.IsLoopback(address); {
		case isDNS:
			return portOf(address)
		case err == nil && !isLocal && isOwn(ip.Addr()):
			own = append(own, portOf(address))
		case len(c.Gossip.Join) > 1 || err != nil && !isLocal: // Any other single address belongs to another node.
			others = append(others, portOf(address))
		}
	}
	switch {
	case strings.HasSuffix(c.Gossip.Advertise, ":"+gossipPort):
	case len(own) == 1:
		return own[0]
	case len(own) == 0 && len(slices.Compact(others)) == 1:
		return others[0]
	}
	return gossipPort
}

// isOwnAddress reports whether a network interface of this host has ip.
func isOwnAddress(ip netip.Addr) bool {
	addrs, _ := net.InterfaceAddrs() // Gossip reports this error when it starts.
	return slices.ContainsFunc(addrs, func(a net.Addr) bool {
		prefix, err := netip.ParsePrefix(a.String())
		return err == nil && prefix.Addr() == ip
	})
}
