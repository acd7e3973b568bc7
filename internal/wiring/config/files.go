package config

import (
	"strings"

	"go.yaml.in/yaml/v4"

	"rescind/internal/protocol/parties"
)

// clientFields are the fields of an entry of oauth.clients-file.
var clientFields = []field[parties.Client]{
	in("id", func(c *parties.Client) any { return &c.ID },
		"the client's ID, as in the client_id or azp claim of its tokens; required"),
	in("secret-hash", func(c *parties.Client) any { return &c.SecretHash },
		"bcrypt hash of the client's secret, from 'rescind keys hash --for client'; a client with neither this nor "+
			"public-keys is a public client"),
	in("public-keys", func(c *parties.Client) any { return &c.PublicKeys },
		"public keys that verify the client's assertions (private_key_jwt), as inline JWK Set or PEM text"),
	in("claims", func(c *parties.Client) any { return &c.Claims },
		"claims that introspection returns to the client in addition to those of RFC 7662; if unset, all claims are "+
			"returned"),
	in("introspect", func(c *parties.Client) any { return &c.Introspect },
		"set to true to let the client introspect any token; required for a resource server"),
	in("issue", func(c *parties.Client) any { return &c.Issue },
		"set to true to let the client request tokens for any subject; required for your login backend; see issuer.url"),
	in("audience", func(c *parties.Client) any { return &c.Audience },
		"the client's audiences as a resource server; introspection reports tokens for other audiences as inactive; if "+
			"unset, the audience is not checked"),
}

// adminFields are the fields of an entry of admin.tokens-file.
var adminFields = []field[parties.Admin]{
	in("name", func(a *parties.Admin) any { return &a.Name },
		"the administrator's name in the audit log; required"),
	in("sha256", func(a *parties.Admin) any { return &a.SHA256 },
		"SHA-256 digest of the token, from 'rescind keys hash --for admin'; required"),
}

// receiverFields are the fields of an entry of events.receivers-file.
var receiverFields = []field[parties.Receiver]{
	in("name", func(r *parties.Receiver) any { return &r.Name },
		"the receiver's name in logs and metrics, and its stream_id: 1 to 64 letters, digits, - and _; required"),
	in("audience", func(r *parties.Receiver) any { return &r.Audience },
		"aud claim of the events sent to the receiver; required"),
	in("push", func(r *parties.Receiver) any { return &r.Push },
		"URL to push events to; if unset, the receiver polls for them"),
	in("token-file", func(r *parties.Receiver) any { return &r.TokenFile },
		"file with the bearer token to send with pushed events"),
	in("sha256", func(r *parties.Receiver) any { return &r.SHA256 },
		"SHA-256 digest of the bearer token that the receiver uses to poll and to manage its stream"),
	in("client", func(r *parties.Receiver) any { return &r.Client },
		"client_id of the access tokens that the receiver may use instead of that bearer token; they need the scope "+
			"ssf.manage"),
	in("client-issuer", func(r *parties.Receiver) any { return &r.ClientIssuer },
		"issuer of the receiver's access tokens, one of tokens.issuers; required with client"),
	in("creates-stream", func(r *parties.Receiver) any { return &r.CreatesStream },
		"if true, the receiver gets no events until it creates its stream; if false, its stream exists from the start"),
	in("suspensions", func(r *parties.Receiver) any { return &r.Suspensions },
		"if true, the receiver also gets the RISC events account-disabled, for a suspension without an end, and "+
			"account-enabled, for a reinstatement"),
	in("issuer", func(r *parties.Receiver) any { return &r.Issuer },
		"iss claim of the events that the receiver itself transmits; they are not sent back to it"),
	in("issuers", func(r *parties.Receiver) any { return &r.Issuers },
		"issuers whose revocations the receiver is notified of; if unset, all issuers"),
}

// Clients reads oauth.clients-file. Errors never repeat a value of it.
func (c *Config) Clients() ([]parties.Client, error) {
	return readFileOf(c, "oauth.clients-file", c.OAuth.ClientsFile, clientFields)
}

// Admins reads admin.tokens-file. Errors never repeat a value of it.
func (c *Config) Admins() ([]parties.Admin, error) {
	return readFileOf(c, "admin.tokens-file", c.Admin.TokensFile, adminFields)
}

// Receivers reads events.receivers-file. Errors never repeat a value of it.
func (c *Config) Receivers() ([]parties.Receiver, error) {
	return readFileOf(c, "events.receivers-file", c.Events.ReceiversFile, receiverFields)
}

// readFileOf reads the YAML list in the file that the setting key names, or nothing
// if there is none. The file holds hashes and perhaps, by mistake, secrets.
func readFileOf[T any](c *Config, key, path string, fields []field[T]) ([]T, error) {
	if path == "" {
		return nil, nil
	}
	root, p := document(key, value{text: path, source: c.sources[key]}, c.readFile)
	if p != nil {
		if strings.HasPrefix(p.Want, "use valid YAML") {
			p.Want = "use valid YAML" // and not what the parser found in its place
		}
		return nil, &Error{Problems: []Problem{*p}}
	}
	if root == nil {
		return nil, nil
	}
	r := entryReader{file: path, secret: true}
	all := readEntries(&r, key, root, fields, func(string, *T, *yaml.Node) {})
	if len(r.problems) > 0 {
		return nil, &Error{Problems: r.problems}
	}
	return all, nil
}
