package blacklist

import "strings"

// maxSample bounds the rows that Open holds. It is enough for a sorted list of ten million random identifiers.
const maxSample = 1 << 18

// base64Sample recognises base64url identifiers in the first rows. Their alphabet includes "-" and "_", so some of them
// look as if they had a key prefix.
type base64Sample struct {
	rows               int
	withSeparatorFirst int // This many identifiers begin with "-" or "_".

	length        int // This is the length of the last identifier, or 0 before the first.
	lengthsDiffer bool
	hasUnderscore bool
}

func (s *base64Sample) add(row Row) {
	s.rows++
	id, _ := row.identifier()
	if id == "" {
		return
	}

	if s.length != 0 && s.length != len(id) {
		s.lengthsDiffer = true
	}
	s.length = len(id)

	if strings.Contains(id, "_") {
		s.hasUnderscore = true
	}
	if id[0] == '-' || id[0] == '_' {
		s.withSeparatorFirst++
	}
}

// mayBeSortedStart reports whether the sample needs more rows. A sorted list of base64url identifiers can begin with
// many that start with a separator, and those look as if they shared a prefix.
func (s *base64Sample) mayBeSortedStart() bool {
	if s.lengthsDiffer || s.rows >= maxSample {
		return false
	}
	return s.withSeparatorFirst > s.rows/2
}

// usualLength returns the length of all identifiers if they seem to be base64url, or else 0.
func (s *base64Sample) usualLength() int {
	if s.lengthsDiffer || !s.hasUnderscore {
		return 0
	}
	return s.length
}
