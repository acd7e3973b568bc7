package sqllog

// Setup is what a replica knows about its list besides the name and the key. The zero value suits a replica whose
// operator has given both.
type Setup struct {
	// IsUnnamed says that the cluster has the default name. Such a replica founds no list beside another one.
	IsUnnamed bool

	// StoredKey is the cluster key if it comes from FetchKey. The replica writes it back if the database loses it.
	StoredKey []byte

	// IsFounder says that FetchKey has just drawn the key, and so has already waited for running replicas.
	IsFounder bool
}
