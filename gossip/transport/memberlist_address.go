package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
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
		// A sandbox may forbid listing the interfaces. The socket at 0.0.0.0 serves both IP families all the same, and
		// advertiseAddress reports the error if it needs the list.
		found, _ := candidates()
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

// reservedRanges are not routed on the internet, so some clouds assign pod addresses from them too.
var reservedRanges = []netip.Prefix{netip.MustParsePrefix("198.18.0.0/15"), netip.MustParsePrefix("240.0.0.0/4")}

func (c candidate) isReserved() bool {
	return slices.ContainsFunc(reservedRanges, func(p netip.Prefix) bool { return p.Contains(c.addr) })
}

// engineBridge matches the names that Docker, Podman, nerdctl, LXC, LXD, Incus and libvirt give to their bridges. Such
// a bridge leads only to this host's guests, and often has the same address on every host. Being a bridge proves
// nothing, because a host's real network may be on one too.
var engineBridge = regexp.MustCompile(
	`^(docker_gwbridge|br-[0-9a-f]{12}|(docker|podman|cni-podman|nerdctl|lxcbr|lxdbr|incusbr|virbr)\d+)$`)

func (c candidate) isOnEngineBridge() bool { return engineBridge.MatchString(c.iface) }

// choose picks the address to advertise. The parameter out is the source address of the default route. The first of
// these that exists wins:
//
//  1. out, if it is usable;
//  2. the only usable address, even on an engine's bridge;
//  3. steps 1 and 2 again, ignoring the engines' bridges.
//
// Otherwise choose fails rather than guess. The table in guard/gossipguard/address_linux_test.go has the result for
// each kind of machine.
func choose(found []candidate, out netip.Addr, allow6 bool) (netip.Addr, error) {
	withoutBridges := slices.DeleteFunc(slices.Clone(found), candidate.isOnEngineBridge)
	for _, among := range [][]candidate{found, withoutBridges} {
		choices := usable(among, allow6)
		if hasAddress(choices, out) {
			return out, nil
		}
		if len(choices) == 1 {
			return choices[0].addr, nil
		}
	}
	return netip.Addr{},
		errors.New("gossip.advertise is not set and can't be derived, since gossip.bind names every interface and " +
			describe(found, allow6) + "; set gossip.advertise to the host:port at which other members " +
			"reach this node (in Go: cluster.Config.Gossip.Advertise)")
}

// usable returns the candidates that may be advertised, which are the private ones. On a host with only IPv6, the
// global ones will do if there is no private one, because such networks usually assign nothing else.
func usable(found []candidate, allow6 bool) []candidate {
	private := privateAmong(found, allow6)
	if len(private) == 0 && onlyIPv6(found) {
		return found
	}
	return private
}

// privateAmong returns the private candidates. A reserved address counts only if the host has no other private network
// over IPv4, because VPN clients give such an address to a tunnel that leads to no peer.
func privateAmong(found []candidate, allow6 bool) (private []candidate) {
	isUsual := func(c candidate) bool { return c.addr.IsPrivate() || sharedRange.Contains(c.addr) }
	hasUsualNetwork := slices.ContainsFunc(found, func(c candidate) bool {
		return isUsual(c) && c.addr.Is4() && !c.isOnEngineBridge()
	})
	for _, c := range found {
		isPrivate := isUsual(c) || c.isReserved() && !hasUsualNetwork
		isInFamily := c.addr.Is4() || allow6 || onlyIPv6(found)
		if isPrivate && isInFamily {
			private = append(private, c)
		}
	}
	return private
}

func describe(found []candidate, allow6 bool) string {
	if len(found) == 0 {
		return "none of them has an address"
	}
	list := make([]string, len(found))
	for i, c := range found {
		list[i] = c.addr.String() + " (" + c.iface + ")"
	}
	verb := "none of these is usable and private"
	if len(privateAmong(found, allow6)) > 1 {
		verb = "several of these are private"
	}
	return verb + ": " + strings.Join(list, ", ")
}
