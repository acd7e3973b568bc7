package config

import (
	"strings"

	"rescind/internal/network/natsconn"
)

// NATS holds the settings of the section nats. At most one of CredsFile, NKeyFile, TokenFile and User is set.
type NATS struct {
	URL      string // URLs separated by commas, perhaps with credentials; empty: none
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

func natsRows(c *Config) []setting {
	return []setting{
		row("nats.url", "", natsURLs(&c.NATS.URL),
			"comma-separated URLs of NATS servers, each host:port or nats://host:port (or tls, ws, wss); if the first has "+
				"ws or wss, so has each without a scheme; user:password@ or token@ may precede the host, and is never "+
				"printed; if unset, no external NATS server is used", perNode),
		row("nats.embedded", "false", embedded(&c.NATS.Embedded),
			"run a NATS server in this process: false, the host:port to listen on, or true to listen on the address in "+
				"nats.url (127.0.0.1:4222 if that is unset)", perNode, notAuto),
		row("nats.creds-file", "", text(&c.NATS.CredsFile, anyText),
			"credentials file with the JWT and seed of this node's NATS user, as written by nsc; this file and the other "+
				"NATS credential and TLS files are reloaded when they change", perNode),
		row("nats.nkey-file", "", text(&c.NATS.NKeyFile, anyText),
			"file with the NKey seed (SU...) of this node's NATS user, instead of nats.creds-file", perNode),
		row("nats.token-file", "", text(&c.NATS.TokenFile, anyText),
			"file with the NATS authentication token, instead of nats.creds-file", perNode),
		row("nats.user", "", text(&c.NATS.User, anyText),
			"NATS user name, instead of nats.creds-file; requires nats.password-file", perNode),
		row("nats.password-file", "", text(&c.NATS.PasswordFile, anyText),
			"file with the password for nats.user", perNode),
		row("nats.tls-ca-file", "", text(&c.NATS.CAFile, anyText),
			"file with the CA certificates that verify the NATS servers, in PEM; setting it makes TLS mandatory; if unset, "+
				"the system's CAs are used", perNode),
		row("nats.tls-cert-file", "", text(&c.NATS.CertFile, anyText),
			"file with this node's client certificate chain for NATS, in PEM; requires nats.tls-key-file", perNode),
		row("nats.tls-key-file", "", text(&c.NATS.KeyFile, anyText),
			"file with the private key for nats.tls-cert-file, in PEM", perNode),
	}
}

// oneLogin refuses two login methods for NATS. An incomplete method is detected when the files are checked.
func (r *reading) oneLogin(c *Config) {
	n := c.NATS
	login := natsconn.Login{CredsFile: n.CredsFile, NKeyFile: n.NKeyFile, TokenFile: n.TokenFile, User: n.User}
	if given := login.Methods(); len(given) > 1 {
		r.refuse(given[0],
			"set only one of "+strings.Join(given, ", ")+"; a node uses one NATS authentication method")
	}
}
