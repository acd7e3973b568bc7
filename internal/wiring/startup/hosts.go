package startup

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"rescind/internal/network/netpolicy"
	"rescind/internal/wiring/config"
)

// HostCheck protects listeners on loopback from DNS rebinding. A foreign site can make its own name resolve to
// 127.0.0.1, and its page can then read the node's responses in a visitor's browser. Such requests carry the site's
// name in Host, so the check accepts only loopback names, and the hosts of oauth.issuer and issuer.url.
//
// A proxy on the same machine forwards other names, so the check is off if http.trusted-proxies has a loopback address.
// /v1/check and logouts accept every host, because they answer only a client that presents a token.
type HostCheck struct{ rules atomic.Pointer[hostRules] }

type hostRules struct {
	off  bool     // accept every host
	also []string // host names to accept besides those of loopback
}

// Update applies the settings of c.
func (h *HostCheck) Update(c *config.Config) {
	rules := &hostRules{off: slices.ContainsFunc(c.HTTP.TrustedProxies, func(p netip.Prefix) bool {
		return p.Addr().Unmap().IsLoopback() || p.Contains(netip.MustParseAddr("127.0.0.1")) ||
			p.Contains(netip.IPv6Loopback())
	})}
	for _, known := range []string{c.OAuth.Issuer, c.Issuer.URL} {
		if u, err := url.Parse(known); err == nil && u.Hostname() != "" {
			rules.also = append(rules.also, strings.ToLower(u.Hostname()))
		}
	}
	h.rules.Store(rules)
}

// Handler returns next behind the check if l is on loopback, and next itself otherwise.
func (h *HostCheck) Handler(l net.Listener, next http.Handler) http.Handler {
	tcp, ok := l.Addr().(*net.TCPAddr)
	if !ok || !tcp.IP.IsLoopback() {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !h.accepts(r) {
			http.Error(w, "this node listens on loopback and accepts only requests for localhost or a loopback address; "+
				"if a proxy on this host forwards other host names, add its address to http.trusted-proxies",
				http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (h *HostCheck) accepts(r *http.Request) bool {
	rules := h.rules.Load()
	if rules == nil {
		rules = new(hostRules)
	}
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.TrimSuffix(strings.ToLower(strings.Trim(host, "[]")), ".")
	isLocalName := host == "" || strings.HasSuffix(host, ".localhost")
	if rules.off || isLocalName || slices.Contains(rules.also, host) {
		return true
	}
	logout := r.Method == http.MethodDelete || r.Method == http.MethodOptions // a logout, or its CORS preflight
	if logout && (r.URL.Path == "/v1/session" || r.URL.Path == "/v1/sessions") {
		return true
	}
	if r.URL.Path == "/v1/check" || strings.HasPrefix(r.URL.Path, "/v1/check/") {
		return true
	}
	return netpolicy.IsLoopback(host)
}
