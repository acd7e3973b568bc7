// Package parties describes those whom a server knows by name: OAuth clients, administrators and receivers of events.
// The settings read them from files, and package access authenticates them. They stand apart from both, so that a guard
// reads settings and links nothing of the server.
package parties

// Client is an application that may call the OAuth endpoints under its own name.
type Client struct {
	// ID is the client_id or azp claim of the tokens that are issued to the client.
	ID string `yaml:"id"`

	// SecretHash is the bcrypt hash of the client's secret. A client with neither SecretHash nor PublicKeys is
	// public: possession of one of its tokens is enough to revoke that token, and the client may not introspect.
	SecretHash string `yaml:"secret-hash"`

	// PublicKeys holds, as a JWK Set or PEM, the keys that verify the client's assertions. The client sends an
	// assertion instead of a secret (private_key_jwt, RFC 7523 section 2.2).
	PublicKeys string `yaml:"public-keys"`

	// Introspect allows the client to introspect any token, as a resource server needs to.
	Introspect bool `yaml:"introspect"`

	// Issue allows the client to request tokens for any subject, as the backend that authenticates users needs to.
	Issue bool `yaml:"issue"`

	// Audience lists the aud values that identify the client as a resource server. Introspection reports a token as
	// inactive if its aud has none of these values (RFC 9701, section 5). Empty means every audience that this node
	// accepts.
	Audience []string `yaml:"audience"`

	// Claims lists the claims that introspection returns to the client, in addition to cnf and the standard response
	// members of RFC 7662. Empty means all claims.
	Claims []string `yaml:"claims"`
}

// Public reports whether the client has no way to authenticate.
func (c Client) Public() bool { return c.SecretHash == "" && c.PublicKeys == "" }

// Admin is a named administrator, who may use the admin endpoints.
type Admin struct {
	// Name identifies the administrator in the audit log. It must be unique.
	Name string `yaml:"name"`

	// SHA256 is the SHA-256 digest of the token in hexadecimal. Tokens are random rather than chosen by people, so
	// they need no slow hash.
	SHA256 string `yaml:"sha256"`
}
