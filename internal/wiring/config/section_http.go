package config

import "net/netip"

// HTTP holds the settings of the section http.
type HTTP struct {
	Addr           string         // host:port
	TrustedProxies []netip.Prefix // whose X-Forwarded-For counts
	Origins        []string       // of web pages that may call this node
	ClientRate     int            // logouts a second from one address; 0: no limit
	CertFile       string         // empty: no TLS
	KeyFile        string         // empty: no TLS
}

func httpRows(c *Config) []setting {
	return []setting{
		row("http.addr", "127.0.0.1:8080", text(&c.HTTP.Addr, listenAddr),
			"host:port on which the HTTP API listens", perNode),
		row("http.trusted-proxies", "", listOf(&c.HTTP.TrustedProxies, "addresses and networks", each(network)),
			"addresses and networks of the proxies whose X-Forwarded-For header is trusted, as a list, comma-separated or "+
				"in repeated flags", live, autoAdmin),
		row("http.cors-origins", "", listOf(&c.HTTP.Origins, "origins", each(origin)),
			"origins of the web pages that may call the non-admin endpoints and read the responses, including rejections by "+
				"/v1/check, as a list, comma-separated or in repeated flags; if unset, none may", live),
		row("http.client-rate", 0, number(&c.HTTP.ClientRate, 0, unbounded),
			"maximum logouts, OAuth revocations, suspensions, reinstatements, refreshes, one-time uses, events, password "+
				"changes and logins that end other sessions per second from one client address; 0 means no limit, except that "+
				"a public address may make only 50 logouts, revocations and refreshes per second that are authorized by a "+
				"token alone", live),
		row("http.tls-cert-file", "", text(&c.HTTP.CertFile, anyText),
			"file with the TLS certificate chain, in PEM; reloaded when it changes; if unset, TLS is off", live, perNode),
		row("http.tls-key-file", "", text(&c.HTTP.KeyFile, anyText),
			"file with the private key for http.tls-cert-file, in PEM", live, perNode),
	}
}

// GRPC holds the settings of the section grpc.
type GRPC struct {
	Addr string // host:port; empty: none
}

func grpcRows(c *Config) []setting {
	return []setting{
		row("grpc.addr", "", text(&c.GRPC.Addr, optional(listenAddr)),
			"host:port of the gRPC listener for Envoy's ext_authz; if unset, gRPC is off", perNode),
	}
}
