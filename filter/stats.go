package filter

// Stats describes a set.
type Stats struct {
	Bytes int // the memory that the Bloom filter and the tables use

	// Fill is the fraction of the Bloom filter's bits that are set. It is 0.27 at the filter's design capacity, and
	// the filter is enlarged before it exceeds 0.29.
	Fill float64

	// FalsePositives counts the lookups, since the set was created, that matched in the Bloom filter but not in the
	// exact table.
	FalsePositives uint64
}

// Stats returns the set's current statistics. It is cheap, but not meant to be called for every check.
func (s *Set) Stats() Stats {
	return Stats{
		Bytes: int(s.counts.bytes.Load()), Fill: s.filter.Load().fill(),
		FalsePositives: s.falsePositives.Load(),
	}
}
