package cluster

// typeName is secret.Named for a Node.
type typeName struct{}

// String returns the name of the type.
func (typeName) String() string { return "cluster.Node" }

// GoString returns the name of the type.
func (n typeName) GoString() string { return n.String() }
