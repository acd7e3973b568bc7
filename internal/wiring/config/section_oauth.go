package config

import (
	"fmt"
	"time"

	"rescind/internal/base/defaults"
)

// OAuth holds the settings of the section oauth.
type OAuth struct {
	ClientsFile string // empty: none
	Issuer      string // a URL
	Resource    string // a URL; empty: challenges name no metadata
	KeyFile     string // empty: answers to introspection are not signed

	StatusListSize int // entries
	StatusListTTL  time.Duration
}

func oauthRows(c *Config) []setting {
	return []setting{
		row("oauth.clients-file", "", text(&c.OAuth.ClientsFile, anyText),
			"YAML file with the list of clients that may use the OAuth endpoints; reloaded when it changes",
			live, perNode).entries(described(clientFields)),
		row("oauth.issuer", "", text(&c.OAuth.Issuer, optional(issuerURL)),
			"public URL of this node; it is the iss claim of responses signed with oauth.key-file and, unless issuer.url is "+
				"set, the issuer in the OAuth metadata; if unset, the metadata uses http.addr", live),
		row("oauth.resource", "", text(&c.OAuth.Resource, optional(issuerURL)),
			"URL of the API that this node protects; if set, rejections by /v1/check point clients to its resource metadata "+
				"(RFC 9728)", live),
		row("oauth.key-file", "", text(&c.OAuth.KeyFile, anyText),
			"file with the keys that sign introspection responses and status lists; must be the same on all nodes; if "+
				"unset, responses are not signed", live, perNode),
		row("oauth.status-list-size", 1<<17, numberWhere(&c.OAuth.StatusListSize,
			fmt.Sprintf("a multiple of 8 from 8 to %d", defaults.MaxListSize), defaults.ValidListSize),
			"number of entries in each published status list (publish-status in tokens.issuers); a multiple of 8", live),
		row("oauth.status-list-ttl", defaults.ListTTL,
			duration(&c.OAuth.StatusListTTL, defaults.MinListTTL, defaults.MaxListTTL),
			"how long clients may cache a published status list; a node whose staleness exceeds this serves no list", live),
	}
}
