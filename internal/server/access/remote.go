package access

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"rescind/internal/network/admission"
)

// Remote returns the IP address of r's client. This is the peer's address, unless the peer is in
// Config.TrustedProxies. In that case it is the last address in X-Forwarded-For that is not a trusted proxy. The
// client may have forged any earlier entries.
func (ru *Rules) Remote(r *http.Request) string {
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr // a Unix socket, or a test
	}
	client := peer.Addr().Unmap()
	hops := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	for _, hop := range slices.Backward(hops) {
		if !ru.trusts(client) {
			break
		}
		next, err := hopAddr(strings.Trim(hop, " \t"))
		if err != nil {
			break
		}
		client = next.Unmap()
	}
	return client.String()
}

// hopAddr parses the client address that a proxy has written. The address may be in brackets, and some gateways append
// a port.
func hopAddr(hop string) (netip.Addr, error) {
	if withPort, err := netip.ParseAddrPort(hop); err == nil {
		return withPort.Addr(), nil
	}
	if inner, ok := strings.CutPrefix(hop, "["); ok && strings.HasSuffix(inner, "]") {
		hop = strings.TrimSuffix(inner, "]")
	}
	return netip.ParseAddr(hop)
}

// Network is [admission.Network] for a result of Remote, which need not be an address.
func Network(client string) string {
	address, err := netip.ParseAddr(client)
	if err != nil {
		return client
	}
	return admission.Network(address).String()
}

func (ru *Rules) trusts(proxy netip.Addr) bool {
	return slices.ContainsFunc(ru.trustedProxies, func(p netip.Prefix) bool { return p.Contains(proxy) })
}
