package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// resolveTimeout limits one DNS lookup.
const resolveTimeout = 5 * time.Second

// resolve parses host:port, and looks up the host if it is a name. The result is not empty and lists IPv4 addresses
// first.
func resolve(ctx context.Context, r *net.Resolver, hostport string) ([]netip.AddrPort, error) {
	host, port, err := splitHostPort(hostport)
	if err != nil {
		return nil, err
	}
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(addr.Unmap(), port)}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	addrs, err := lookUpHost(ctx, r, host)
	if err != nil {
		return nil, err
	}
	all := make([]netip.AddrPort, 0, len(addrs))
	for _, addr := range addrs {
		all = append(all, netip.AddrPortFrom(addr.Unmap(), port))
	}
	slices.SortStableFunc(all, func(a, b netip.AddrPort) int {
		return cmp.Compare(a.Addr().BitLen(), b.Addr().BitLen())
	})
	return slices.Compact(all), nil
}

// lookUp returns the addresses of a seed. If only some targets of an SRV record resolve, it returns both their
// addresses and an error.
func lookUp(ctx context.Context, r *net.Resolver, seed string) ([]netip.AddrPort, error) {
	name, srv := strings.CutPrefix(seed, srvPrefix)
	if !srv {
		return resolve(ctx, r, strings.TrimPrefix(seed, dnsPrefix))
	}
	bounded, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	_, records, err := r.LookupSRV(bounded, "", "", name)
	if err != nil {
		return nil, err
	}
	found := make([][]netip.AddrPort, len(records))
	errs := make([]error, len(records))
	var targets sync.WaitGroup
	for i, record := range records {
		target := net.JoinHostPort(strings.TrimSuffix(record.Target, "."), strconv.Itoa(int(record.Port)))
		targets.Go(func() { found[i], errs[i] = resolve(ctx, r, target) })
	}
	targets.Wait()
	addrs := slices.Concat(found...)
	if len(addrs) == 0 {
		errs = append(errs, &net.DNSError{Err: "it has no SRV records with addresses", Name: name, IsNotFound: true})
	}
	return addrs, errors.Join(errs...)
}

func splitHostPort(hostport string) (host string, port uint16, err error) {
	host, service, err := net.SplitHostPort(hostport)
	if err != nil {
		return "", 0, err
	}
	n, err := net.LookupPort("tcp", service)
	return host, uint16(n), err
}

// bindAddress resolves the listening address. The parameter setting is the name of the configuration setting, for error
// messages. The address is resolved here because memberlist would treat a host that it cannot parse as "all
// interfaces".
func bindAddress(setting, bind string) (netip.AddrPort, error) {
	if strings.HasPrefix(bind, ":") {
		found, err := candidates()
		if err != nil {
			return netip.AddrPort{}, fmt.Errorf("%s %q: the interfaces can't be listed: %w", setting, bind, err)
		}
		bind = everywhere(found) + bind
	}
	addrs, err := resolve(context.Background(), net.DefaultResolver, bind)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("%s %q: %w", setting, bind, err)
	}
	if addrs[0].Addr().Zone() != "" {
		return netip.AddrPort{}, fmt.Errorf("%s %q: addresses with a zone are not supported", setting, bind)
	}
	return addrs[0], nil
}

// everywhere returns the host that means "all interfaces": 0.0.0.0, or [::] if this machine has only IPv6 addresses.
func everywhere(found []candidate) string {
	if onlyIPv6(found) {
		return "[::]"
	}
	return "0.0.0.0"
}

func onlyIPv6(found []candidate) bool {
	return len(found) > 0 && !slices.ContainsFunc(found, func(c candidate) bool { return c.addr.Is4() })
}

// advertiseAddress returns the address at which other members should reach this node. The parameter bound is the actual
// listening address, and the parameter advertise is the value of the setting gossip.advertise.
func advertiseAddress(ctx context.Context, bound netip.AddrPort, advertise string) (netip.AddrPort, error) {
	if advertise != "" {
		addrs, err := resolve(ctx, net.DefaultResolver, advertise)
		if err != nil {
			return netip.AddrPort{}, fmt.Errorf("gossip.advertise %q: %w "+
				"(in Go: cluster.Config.Gossip.Advertise)", advertise, err)
		}
		if addrs[0].Addr().IsUnspecified() {
			return netip.AddrPort{}, fmt.Errorf("gossip.advertise %q: other nodes cannot reach this address "+
				"(in Go: cluster.Config.Gossip.Advertise)", advertise)
		}
		return netip.AddrPortFrom(addrs[0].Addr(), cmp.Or(addrs[0].Port(), bound.Port())), nil
	}
	if !bound.Addr().IsUnspecified() {
		return bound, nil
	}
	found, err := candidates()
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("gossip.advertise is not set, and the interfaces can't be listed: %w "+
			"(in Go: cluster.Config.Gossip.Advertise)", err)
	}
	addr, err := choose(found, outgoing(found), bound.Addr().Is6())
	return netip.AddrPortFrom(addr, bound.Port()), err
}

// candidate is an address of this host that another host might reach.
type candidate struct {
	iface string
	addr  netip.Addr
}

func candidates() ([]candidate, error) {
	ifaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var found []candidate
	for _, iface := range ifaces {
		if iface.Flags&net.FlagRunning == 0 || iface.Flags&net.FlagLoopback != 0 {
			continue
		}
		addrs, err := iface.Addrs()
		if err != nil {
			return nil, err
		}
		for _, a := range addrs {
			prefix, err := netip.ParsePrefix(a.String())
			if err == nil && !prefix.Addr().IsLinkLocalUnicast() {
				found = append(found, candidate{iface.Name, prefix.Addr().Unmap()})
			}
		}
	}
	return found, nil
}

// sharedRange is the range for carrier-grade NAT (RFC 6598). Some clouds assign pod addresses from it.
var sharedRange = netip.MustParsePrefix("100.64.0.0/10")

// choose picks the private address to advertise: the source address of the default route, or else the only private
// address. It fails rather than guess among several, because it might pick a bridge address such as Docker's, which is
// the same on every host and useless to other members. On a host with only IPv6, a global address will do if there is
// no private one, because such networks usually assign nothing else.
func choose(found []candidate, out netip.Addr, allow6 bool) (netip.Addr, error) {
	var private, all []netip.Addr
	for _, c := range found {
		all = append(all, c.addr)
		if (c.addr.IsPrivate() || sharedRange.Contains(c.addr)) && (c.addr.Is4() || allow6 || onlyIPv6(found)) {
			private = append(private, c.addr)
		}
	}
	usable := private
	if len(private) == 0 && onlyIPv6(found) {
		usable = all
	}
	if slices.Contains(usable, out) {
		return out, nil
	}
	if len(usable) == 1 {
		return usable[0], nil
	}
	return netip.Addr{},
		errors.New("gossip.advertise is not set and can't be derived, since gossip.bind names every interface and " +
			describe(found, len(private)) + "; set gossip.advertise to the host:port at which other members reach this " +
			"node (in Go: cluster.Config.Gossip.Advertise)")
}

func describe(found []candidate, private int) string {
	if len(found) == 0 {
		return "none of them has an address"
	}
	list := make([]string, len(found))
	for i, c := range found {
		list[i] = c.addr.String() + " (" + c.iface + ")"
	}
	verb := "none of these is usable and private"
	if private > 1 {
		verb = "several of these are private"
	}
	return verb + ": " + strings.Join(list, ", ")
}
