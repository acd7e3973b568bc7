package config

import (
	"cmp"
	"slices"
	"time"
)

// Issuing says what tokens this cluster issues itself.
type Issuing struct {
	URL       string   // the iss; empty: none are issued
	KeysFile  string   // not empty with URL
	Algorithm string   // by which KeysFile must sign; empty: by any
	Audience  []string // aud of access tokens

	RotateEvery     time.Duration // 0: only commands rotate the keys
	AccessLifetime  time.Duration // positive
	IdleTimeout     time.Duration // of a session; 0: SessionLifetime
	SessionLifetime time.Duration // 0: Tokens.MaxLifetime
	RefreshGrace    time.Duration // positive, at most 1m
	RetryUntilUsed  bool          // or within RefreshGrace only
	DPoPNonce       bool

	RefreshMode   string // "available" or "strict"
	SingleSession string // "off", "subject" or "client"
	SingleMode    string // "available" or "strict"

	MaxClaims int64 // that a caller adds to a token, in bytes
}

// issuingRows are the settings of section issuer.
func issuingRows() []setting {
	return []setting{
		row("issuer.url", "", text(func(c *Config) *string { return &c.Issuer.URL }, optional(issuerURL)),
			"URL that names this cluster as an issuer, the iss of the tokens that it issues to your backends and "+
				"accepts; empty: it issues none"),
		row("issuer.keys-file", "", text(func(c *Config) *string { return &c.Issuer.KeysFile }, anyText),
			"file with the keys that sign them, as 'rescind keys generate' makes it and 'rescind keys rotate' "+
				"changes it; the same on all nodes; read again when it changes").own(),
		row("issuer.rotate-every", "0s",
			duration(func(c *Config) *time.Duration { return &c.Issuer.RotateEvery }, 0, 0),
			"how often this node writes a new key into issuer.keys-file, which must then reach all other nodes "+
				"within 15 minutes; set it on one node; 0s: only 'rescind keys rotate' does").own(),
		row("issuer.algorithm", "",
			text(func(c *Config) *string { return &c.Issuer.Algorithm }, optional(oneOf("ES256", "RS256", "EdDSA"))),
			"how the tokens are signed: ES256, RS256 or EdDSA; a node whose latest key is for another does not start, and "+
				"'rescind keys rotate --algorithm' adds one; empty: by what there is"),
		row("issuer.audience", "", audience(),
			"aud of access tokens: a list, or separated by commas; empty: none"),
		row("issuer.access-lifetime", "15m",
			duration(func(c *Config) *time.Duration { return &c.Issuer.AccessLifetime }, time.Second, 0),
			"how long an access token lives"),
		row("issuer.idle-timeout", "0s",
			duration(func(c *Config) *time.Duration { return &c.Issuer.IdleTimeout }, 0, 0),
			"how long a session lives without being refreshed; 0s: as issuer.session-lifetime"),
		row("issuer.session-lifetime", "0s",
			duration(func(c *Config) *time.Duration { return &c.Issuer.SessionLifetime }, 0, 0),
			"how long a session lives at the most; 0s: tokens.max-lifetime, which it may not exceed"),
		row("issuer.refresh-grace", "10s",
			duration(func(c *Config) *time.Duration { return &c.Issuer.RefreshGrace }, time.Millisecond, time.Minute),
			"how long a retry with a used refresh token gets the very same answer"),
		row("issuer.retry-until-used", "true", onOff(func(c *Config) *bool { return &c.Issuer.RetryUntilUsed }),
			"a used refresh token may be presented again until its successor is used, so that a lost answer logs "+
				"nobody out; false: within issuer.refresh-grace only, later it is taken for theft"),
		row("issuer.dpop-nonce", "false", onOff(func(c *Config) *bool { return &c.Issuer.DPoPNonce }),
			"DPoP proofs for its tokens must carry a nonce of this cluster, at refreshes and at checks"),
		row("issuer.refresh-mode", "available",
			text(func(c *Config) *string { return &c.Issuer.RefreshMode }, oneOf("available", "strict")),
			"available: nodes that do not hear each other may both answer one refresh token; strict: JetStream "+
				"decides, which needs one-time.strict"),
		row("issuer.single-session", "off",
			text(func(c *Config) *string { return &c.Issuer.SingleSession }, oneOf("off", "subject", "client")),
			"what a login ends: off, the other sessions of the subject, or those at the same client"),
		row("issuer.single-session-mode", "available",
			text(func(c *Config) *string { return &c.Issuer.SingleMode }, oneOf("available", "strict")),
			"available: of two logins within one millisecond at two nodes, both stay once in 64 times; strict: never, "+
				"by JetStream, which needs one-time.strict"),
		row("issuer.claims-max-bytes", "4KiB", size(func(c *Config) *int64 { return &c.Issuer.MaxClaims }, 1),
			"how many bytes of claims a backend may add to a token; at most 6KiB, since proxies take headers of 8 KiB"),
	}
}

func audience() codec {
	return codec{
		store: func(c *Config, v value) error { c.Issuer.Audience = listOf(v); return nil },
		show:  func(c *Config) any { return c.Issuer.Audience },
	}
}

// issuing refuses what does not fit the other settings.
func (r *reading) issuing(c *Config) {
	i := c.Issuer
	strict := c.OneTime.Strict || len(c.Follow.Parents) > 0 // a follower asks its members
	bad := func(key, want string) { r.bad(key, r.values[key], want) }
	switch {
	case i.URL == "" || i.KeysFile == "": // issues nothing, or is refused when it is to start
	case slices.ContainsFunc(c.Tokens.Issuers, func(t Issuer) bool { return t.Issuer == i.URL }):
		bad("issuer.url", "leave it out in tokens.issuers: a node accepts what it issues")
	case i.RefreshMode == "strict" && !strict:
		bad("issuer.refresh-mode", "set one-time.strict: true as well, by which JetStream decides")
	case i.SingleMode == "strict" && !strict:
		bad("issuer.single-session-mode", "set one-time.strict: true as well, by which JetStream decides")
	case i.RotateEvery != 0 && i.RotateEvery < max(time.Hour, c.Tokens.MaxLifetime/200):
		bad("issuer.rotate-every", "at least 1h and a 200th of tokens.max-lifetime, for which old keys are kept")
	case i.MaxClaims > 6<<10:
		bad("issuer.claims-max-bytes", "at most 6KiB")
	}
	session := cmp.Or(i.SessionLifetime, c.Tokens.MaxLifetime)
	idle := cmp.Or(i.IdleTimeout, session)
	if i.URL != "" && idle > session {
		bad("issuer.idle-timeout", "at most issuer.session-lifetime")
	} else if i.URL != "" && i.AccessLifetime > idle {
		bad("issuer.access-lifetime", "at most issuer.idle-timeout, which ends the session")
	}
	if i.SessionLifetime > c.Tokens.MaxLifetime {
		bad("issuer.session-lifetime", "at most tokens.max-lifetime, for which a logout is remembered")
	}
}
