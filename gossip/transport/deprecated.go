package transport

// Whole reports whether UDP and TCP both work in both directions.
//
// Deprecated: Use [Path.Works].
func (p Path) Whole() bool { return p.Works() }
