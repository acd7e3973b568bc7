package follower

// typeName makes fmt and log/slog print the name of a Node in place of its fields, which hold
// the followers' key. It is embedded, so that it also covers a copy, and copies no lock.
type typeName struct{}

// String hides the secrets from fmt.
func (typeName) String() string { return "follower.Node" }

// GoString hides the secrets from fmt's %#v.
func (n typeName) GoString() string { return n.String() }
