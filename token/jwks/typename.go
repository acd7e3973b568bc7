package jwks

// typeName makes fmt and log/slog print the name of a Remote in place of its fields, which hold
// the credentials in its URL. It is embedded, so that it also covers a copy, and copies no lock.
type typeName struct{}

// String hides the secrets from fmt.
func (typeName) String() string { return "jwks.Remote" }

// GoString hides the secrets from fmt's %#v.
func (n typeName) GoString() string { return n.String() }
