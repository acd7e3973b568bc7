package config

import "strings"

// NATS says which servers this node uses, and who it is there. At most one of
// CredsFile, NKeyFile, TokenFile and User is set.
type NATS struct {
	URL      string // URLs separated by commas; empty: none
	Embedded string // host:port; empty: no embedded server

	CredsFile    string
	NKeyFile     string
	TokenFile    string
	User         string // with PasswordFile
	PasswordFile string

	CAFile   string // empty: the system's authorities
	CertFile string // with KeyFile
	KeyFile  string
}

// natsRows are the settings of section nats.
func natsRows() []setting {
	file := func(key string, field func(*NATS) *string, doc string) setting {
		return row(key, "", text(func(c *Config) *string { return field(&c.NATS) }, anyText), doc)
	}
	return []setting{
		row("nats.url", "", text(func(c *Config) *string { return &c.NATS.URL }, optional(natsURLs)),
			"comma-separated URLs of NATS servers, each nats://host:port (or tls, ws, wss); if unset, no external NATS "+
				"server is used").own(),
		row("nats.embedded", "false", embedded(),
			"run a NATS server in this process: false, the host:port to listen on, or true to listen on the address in "+
				"nats.url (127.0.0.1:4222 if that is unset)").own(),
		file("nats.creds-file", func(n *NATS) *string { return &n.CredsFile },
			"credentials file with the JWT and seed of this node's NATS user, as written by nsc; this file and the other "+
				"NATS credential and TLS files are reloaded when they change").own(),
		file("nats.nkey-file", func(n *NATS) *string { return &n.NKeyFile },
			"file with the NKey seed (SU...) of this node's NATS user, instead of nats.creds-file").own(),
		file("nats.token-file", func(n *NATS) *string { return &n.TokenFile },
			"file with the NATS authentication token, instead of nats.creds-file").own(),
		file("nats.user", func(n *NATS) *string { return &n.User },
			"NATS user name, instead of nats.creds-file; requires nats.password-file").own(),
		file("nats.password-file", func(n *NATS) *string { return &n.PasswordFile },
			"file with the password for nats.user").own(),
		file("nats.tls-ca-file", func(n *NATS) *string { return &n.CAFile },
			"file with the CA certificates that verify the NATS servers, in PEM; setting it makes TLS mandatory; if "+
				"unset, the system's CAs are used").own(),
		file("nats.tls-cert-file", func(n *NATS) *string { return &n.CertFile },
			"file with this node's client certificate chain for NATS, in PEM; requires nats.tls-key-file").own(),
		file("nats.tls-key-file", func(n *NATS) *string { return &n.KeyFile },
			"file with the private key for nats.tls-cert-file, in PEM").own(),
	}
}

// oneLogin refuses two ways to log in at NATS. Halves of one are found with the files.
func (r *reading) oneLogin(c *Config) {
	n := c.NATS
	var given []string
	for _, w := range []struct{ key, value string }{
		{"nats.creds-file", n.CredsFile}, {"nats.nkey-file", n.NKeyFile}, {"nats.token-file", n.TokenFile},
		{"nats.user", n.User},
	} {
		if w.value != "" {
			given = append(given, w.key)
		}
	}
	if len(given) > 1 {
		r.bad(given[0], r.values[given[0]],
			"set only one of "+strings.Join(given, ", ")+"; a node uses one NATS authentication method")
	}
}
