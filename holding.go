package rescind

// Holding summarises the records in effect that a node holds under one issuer name. A node knows that name only by
// its [Digest.Issuer] bits.
type Holding struct {
	Records int
	Scopes  uint8    // has the bit 1<<scope set for each scope of the records
	Sample  []Digest // the digests of up to 64 of the records
}
