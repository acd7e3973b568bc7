package transport

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// routeTimeout limits each of the two steps of finding the route to a seed: the lookup and the connection test.
const routeTimeout = time.Second

// followsSeeds reports whether the route to a seed decides which address this node advertises. A socket that listens on
// every interface serves both IP families, so the node can advertise any of its addresses.
func (m *Memberlist) followsSeeds() bool {
	return m.cfg.Advertise == "" && m.bound.Addr().IsUnspecified() && len(m.cfg.Join) > 0
}

// addressTowardsSeeds returns this host's address on the route to a seed. If the seeds lie on several routes, as those
// of a name with A and AAAA records do, it prefers a route on which a seed accepts connections. The parameter preferred
// breaks a tie. It returns false if the node does not follow its seeds, or if no seed has a route yet.
func (m *Memberlist) addressTowardsSeeds(ctx context.Context, preferred netip.Addr) (netip.AddrPort, bool) {
	if !m.followsSeeds() {
		return netip.AddrPort{}, false
	}
	own, err := candidates()
	if err != nil || len(own) == 1 && own[0].addr == preferred {
		return netip.AddrPort{}, false
	}
	var sources []netip.Addr
	seeds := map[netip.Addr][]netip.AddrPort{} // by source
	for _, seed := range m.seedsWithin(ctx, routeTimeout) {
		if source := sourceTowards(seed); hasAddress(own, source) {
			sources, seeds[source] = append(sources, source), append(seeds[source], seed)
		}
	}
	if len(seeds) > 1 {
		if working := workingSources(ctx, seeds); len(working) > 0 {
			sources = working
		}
	}
	if len(sources) == 0 {
		return netip.AddrPort{}, false
	}
	if !slices.Contains(sources, preferred) {
		preferred = slices.MinFunc(sources, netip.Addr.Compare) // IPv4 sorts first.
	}
	return netip.AddrPortFrom(preferred, m.bound.Port()), true
}

// seedsWithin returns the addresses of the seeds that resolve in time. Joining reports the errors of the others.
func (m *Memberlist) seedsWithin(ctx context.Context, timeout time.Duration) []netip.AddrPort {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	found := make([][]netip.AddrPort, len(m.cfg.Join))
	var lookups sync.WaitGroup
	for i, seed := range m.cfg.Join {
		lookups.Go(func() { found[i], _ = lookUp(ctx, net.DefaultResolver, seed) })
	}
	lookups.Wait()
	return slices.Concat(found...)
}

// workingSources returns the source addresses from which a seed on another host accepts a connection.
func workingSources(ctx context.Context, seeds map[netip.Addr][]netip.AddrPort) (working []netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, routeTimeout)
	defer cancel()
	var mu sync.Mutex // mu guards working.
	var dials sync.WaitGroup
	for source, addrs := range seeds {
		for _, seed := range addrs[:min(len(addrs), maxTargets)] {
			if seed.Addr() == source {
				continue
			}
			dials.Go(func() {
				if conn, err := dialer.DialContext(ctx, "tcp", seed.String()); err == nil {
					conn.Close()
					mu.Lock()
					defer mu.Unlock()
					working = append(working, source)
				}
			})
		}
	}
	dials.Wait()
	return working
}

// sourceTowards returns the source address of the route to an address, or the zero Addr if there is no route. It
// connects a UDP socket, which sends no packet.
func sourceTowards(to netip.AddrPort) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// outgoing returns the first source address of a default route that is among found, trying IPv4 before IPv6. It returns
// the zero Addr if there is none. It asks for the routes to addresses that are reserved for documentation.
func outgoing(found []candidate) netip.Addr {
	for _, to := range []string{"198.51.100.1:9", "[2001:db8::1]:9"} {
		if source := sourceTowards(netip.MustParseAddrPort(to)); hasAddress(found, source) {
			return source
		}
	}
	return netip.Addr{}
}

func hasAddress(found []candidate, addr netip.Addr) bool {
	return slices.ContainsFunc(found, func(c candidate) bool { return c.addr == addr })
}
