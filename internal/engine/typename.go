package engine

// typeName makes fmt and log/slog print the type's name in place of the fields of a Node.
// Those fields hold the cluster key.
//
// It is an embedded empty struct, so its methods also apply to a copy of the outer value, and copy no mutex.
type typeName struct{}

// String hides the secrets from fmt.
func (typeName) String() string { return "cluster.Node" }

// GoString hides the secrets from fmt's %#v.
func (n typeName) GoString() string { return n.String() }
