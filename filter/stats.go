package filter

// Stats describes a set.
type Stats struct {
	Bytes int // the memory that the Bloom filters and the tables use

	// Fill is the fraction of the Bloom filters' bits that are set. The filters grow with the tables, so it never
	// exceeds 1/8. It does not count each shard's most recent records, and is 0 during a bulk load.
	Fill float64

	// FalsePositives counts the lookups, since the set was created, that matched in the Bloom filter but not in the
	// exact table.
	FalsePositives uint64
}

// Stats returns the set's current statistics. It is cheap, but not meant to be called for every check.
func (s *Set) Stats() Stats {
	return Stats{
		Bytes:          int(s.counts.bytes.Load()),
		Fill:           float64(s.filterOnes.Load()) / float64(max(1, s.filterBits.Load())),
		FalsePositives: s.falsePositives.Load(),
	}
}
