package httpapi

// typeName makes fmt and log/slog print the name of an API in place of its fields, which hold
// the admin token. It is embedded, so that it also covers a copy, and copies no lock.
type typeName struct{}

// String hides the secrets from fmt.
func (typeName) String() string { return "httpapi.API" }

// GoString hides the secrets from fmt's %#v.
func (n typeName) GoString() string { return n.String() }
