package config

import (
	"errors"

	"rescind/internal/base/defaults"
)

// Admin holds the settings of the section admin.
type Admin struct {
	TokenFile  string // empty: no admin token
	TokensFile string // empty: no named tokens
	Rate       int    // requests a second of one administrator; 0: no limit
	Addr       string // host:port; empty: that of HTTP
	Scope      string // empty: access tokens grant no admin rights

	ClientCAFile  string   // empty: client certificates grant no admin rights
	ClientCRLFile string   // empty: no certificate is revoked
	ClientNames   []string // "uri:...", "dns:..." or "cn:..."
}

func adminRows(c *Config) []setting {
	return []setting{
		row("admin.token-file", "", text(&c.Admin.TokenFile, anyText),
			"file with the admin token, at least 16 characters; the admin endpoints are off if no admin credential is "+
				"configured", live, perNode, autoAdmin),
		row("admin.tokens-file", "", text(&c.Admin.TokensFile, anyText),
			"YAML file with a list of named admin tokens; reloaded when it changes",
			live, perNode, autoAdmin).entries(described(adminFields)),
		row("admin.rate", 0, number(&c.Admin.Rate, 0, unbounded),
			"maximum requests per second from one administrator; 0 means no limit", live, autoAdmin),
		row("admin.addr", "", text(&c.Admin.Addr, optional(listenAddr)),
			"host:port of a separate listener for the admin endpoints; if unset, http.addr serves them", perNode, auto),
		row("admin.scope", "", text(&c.Admin.Scope, anyText),
			"OAuth scope that makes the subject of an access token from any configured issuer an administrator; if unset, "+
				"access tokens grant no admin rights", live, autoAdmin),
		row("admin.client-ca-file", "", text(&c.Admin.ClientCAFile, anyText),
			"file with the CA certificates that verify administrators' TLS client certificates, in PEM; requires "+
				"http.tls-cert-file; if unset, client certificates grant no admin rights", live, perNode),
		row("admin.client-crl-file", "", text(&c.Admin.ClientCRLFile, anyText),
			"file with one certificate revocation list (CRL) for each CA in admin.client-ca-file, in PEM; while a CRL is "+
				"out of date, its CA's certificates are rejected; if unset, revocation is not checked", live, perNode),
		row("admin.client-names", "", listOf(&c.Admin.ClientNames, "names", each(clientName)),
			"names in client certificates that grant admin rights, each prefixed with uri:, dns: or cn:, as a list, "+
				"comma-separated or in repeated flags", live),
	}
}

func clientName(s string) (string, error) {
	if !defaults.ValidCertificateName(s) {
		return "", errors.New("uri:, dns: or cn: followed by a name without commas, such as uri:spiffe://example/ops " +
			"or cn:alice, as a list or comma-separated")
	}
	return s, nil
}
