package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind/internal/base/defaults"
	"rescind/internal/network/crosssite"
	"rescind/internal/replica"
	"rescind/internal/wiring/settingtext"
)

// Checks holds the settings of the section checks.
type Checks struct {
	OnStale      string
	MaxStaleness time.Duration
	VersionWait  time.Duration

	TokenSchemes            []string // of the Authorization header; not empty
	TokenHeaders            []string // besides Authorization with a scheme
	TokenCookie, TokenQuery string   // empty: no token is looked for there
	TrustedOrigins          []string // other sites that may use the cookie
	CertificateHeader       string   // empty: no certificate of a client is known
}

func checkRows(c *Config) []setting {
	return []setting{
		sharedRow(settingtext.OnStale, &c.Checks.OnStale, verbatim,
			"what checks do while the node may lack a logout: auto (answer 503 once the node has been out of touch for "+
				"checks.max-staleness, unless the database is down for every replica), serve (answer from local data, which "+
				"may accept a revoked token), reject (answer 503 whenever the staleness exceeds checks.max-staleness), or "+
				"strict (also answer 503 whenever the node has no lease, which needs a database here or at the parent); "+
				"under auto, a node with a disk and gossip or NATS needs cluster.members", live, auto),
		sharedRow(settingtext.MaxStaleness, &c.Checks.MaxStaleness, settingtext.Short,
			"how far the node may lag behind the cluster before it counts as stale; with store.kind jetstream and "+
				"checks.on-stale auto, the default is 15s", live, auto),
		row("checks.version-wait", replica.DefaultVersionWait,
			duration(&c.Checks.VersionWait, time.Millisecond, defaults.MaxVersionWait),
			"how long a check that carries a revocation's version waits for that revocation to arrive", live),
		row("checks.token-schemes", "Bearer", listOf(&c.Checks.TokenSchemes, "schemes", tokenSchemes),
			"schemes of the Authorization header that carry a user's token, such as Bearer, JWT; list all that your "+
				"application accepts, because a request with another scheme counts as anonymous; DPoP is always accepted",
			live),
		row("checks.token-headers", "", listOf(&c.Checks.TokenHeaders, "names", each(tokenHeader)),
			"further request headers that may carry the token in checks and logouts, with or without a scheme, such as "+
				"X-Forwarded-Access-Token; naming Authorization allows a token without a scheme there", live),
		row("checks.token-cookie", "", text(&c.Checks.TokenCookie, optional(tokenName)),
			"name of a cookie that may carry the token in checks and logouts; NAME.0, NAME.1 and so on are joined, and a "+
				"logout clears them; if unset, cookies are ignored", live),
		row("checks.trusted-origins", "", listOf(&c.Checks.TrustedOrigins, "origins", each(trustedOrigin)),
			"origins of front ends on other sites that may use the token's cookie in checks and logouts, such as "+
				"https://app.example or https://*.example.com; any other site gets 403; a WebSocket, or plain HTTP, needs "+
				"an entry even for a sibling host; this sets no CORS headers", live),
		row("checks.token-query", "", text(&c.Checks.TokenQuery, optional(tokenName)),
			"name of a query parameter that may carry the token in forward-auth requests, for browsers' WebSockets; beware "+
				"that URLs end up in logs; if unset, the query is ignored", live),
		row("checks.certificate-header", "", text(&c.Checks.CertificateHeader, optional(tokenName)),
			"name of the header, such as Client-Cert, in which your proxy passes the client's certificate for "+
				"certificate-bound tokens; the proxy must always overwrite it, or clients can forge it; if unset, no header "+
				"is trusted", live),
	}
}

// strictChecks refuses strict checks at a member that can never have a lease.
func (r *reading) strictChecks(c *Config) {
	mayGetLeases := c.InDatabase() || len(c.Follow.Parents) > 0
	isStoreKnown := r.parsed("store.kind") && r.parsed("cluster.follow")
	if c.Checks.OnStale == settingtext.StrictChecks && isStoreKnown && !mayGetLeases {
		r.refuse(settingtext.OnStale.Key, "use auto or reject, or keep the list in a database: strict needs leases, "+
			"which only a database gives")
	}
}

func tokenSchemes(schemes []string) ([]string, error) {
	if len(schemes) == 0 || slices.ContainsFunc(schemes, func(s string) bool { return !tokenNames.MatchString(s) }) {
		return nil, errors.New("one or more schemes with commas between them, such as Bearer, JWT")
	}
	return schemes, nil
}

func trustedOrigin(s string) (string, error) {
	if err := crosssite.CheckEntry(s); err != nil {
		return "", fmt.Errorf("other origins, because one entry %w", err)
	}
	return s, nil
}

func tokenHeader(name string) (string, error) {
	switch {
	case !tokenNames.MatchString(name):
		return "", errors.New("header names with commas between them, such as X-Forwarded-Access-Token")
	case strings.EqualFold(name, "Cookie"):
		return "", errors.New("headers other than Cookie; name the cookie in checks.token-cookie")
	}
	return name, nil
}
