package main

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"rescind/cmd/node/config"
	"rescind/internal/netpolicy"
)

// hostCheck is for listeners on loopback: they take requests for loopback hosts only.
// A page of a foreign site can have its name resolve to 127.0.0.1 (DNS rebinding), and
// then reads what the node answers in the browser of whoever looks at the page; its
// requests carry that name.
//
// A proxy on the same host passes on names of its own. Where http.trusted-proxies has
// a loopback address there is one, and nothing is checked; the hosts of oauth.issuer and issuer.url are
// taken, and so is every host at /v1/check and for logouts, which answer only who shows a token.
type hostCheck struct{ now atomic.Pointer[hostRules] }

type hostRules struct {
	off  bool
	also []string // names
}

// follow takes the settings of c.
func (h *hostCheck) follow(c *config.Config) {
	rules := &hostRules{off: slices.ContainsFunc(c.HTTP.TrustedProxies, func(p netip.Prefix) bool {
		return p.Addr().Unmap().IsLoopback() || p.Contains(netip.MustParseAddr("127.0.0.1")) ||
			p.Contains(netip.IPv6Loopback())
	})}
	for _, known := range []string{c.OAuth.Issuer, c.Issuer.URL} {
		if u, err := url.Parse(known); err == nil && u.Hostname() != "" {
			rules.also = append(rules.also, strings.ToLower(u.Hostname()))
		}
	}
	h.now.Store(rules)
}

// handler returns next with the check, if l is on loopback.
func (h *hostCheck) handler(l net.Listener, next http.Handler) http.Handler {
	tcp, ok := l.Addr().(*net.TCPAddr)
	if !ok || !tcp.IP.IsLoopback() {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !h.takes(r) {
			http.Error(w, "this node listens on loopback and accepts only requests for localhost or a loopback address; "+
				"if a proxy on this host forwards other host names, add its address to http.trusted-proxies",
				http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (h *hostCheck) takes(r *http.Request) bool {
	rules := h.now.Load()
	if rules == nil {
		rules = new(hostRules)
	}
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.TrimSuffix(strings.ToLower(strings.Trim(host, "[]")), ".")
	if rules.off || host == "" || strings.HasSuffix(host, ".localhost") || slices.Contains(rules.also, host) {
		return true
	}
	logout := r.Method == http.MethodDelete || r.Method == http.MethodOptions // which asks for one
	if logout && (r.URL.Path == "/v1/session" || r.URL.Path == "/v1/sessions") {
		return true
	}
	if r.URL.Path == "/v1/check" || strings.HasPrefix(r.URL.Path, "/v1/check/") {
		return true
	}
	return netpolicy.IsLoopback(host)
}
