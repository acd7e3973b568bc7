package blacklist

import "strings"

// maxSample bounds the rows that Open holds. It is enough for a sorted list of ten million random identifiers.
const maxSample = 1 << 18

// base64Sample recognises base64url identifiers in the first rows. Their alphabet includes "-" and "_", so some of them
// look as if they had a key prefix.
type base64Sample struct {
	rows, withSeparatorFirst int

	length                       int
	lengthsDiffer, hasUnderscore bool
}

func (s *base64Sample) add(row Row) {
	s.rows++
	id, _ := row.identifier()
	if id == "" {
		return
	}
	s.lengthsDiffer = s.lengthsDiffer || s.length != 0 && s.length != len(id)
	s.length, s.hasUnderscore = len(id), s.hasUnderscore || strings.Contains(id, "_")
	if id[0] == '-' || id[0] == '_' {
		s.withSeparatorFirst++
	}
}

// mayBeSortedStart reports whether only further rows can tell a shared prefix from the start of a sorted list.
func (s *base64Sample) mayBeSortedStart() bool {
	return !s.lengthsDiffer && 2*s.withSeparatorFirst > s.rows && s.rows < maxSample
}

// usualLength returns the length of all identifiers if they seem to be base64url, or else 0.
func (s *base64Sample) usualLength() int {
	if s.lengthsDiffer || !s.hasUnderscore {
		return 0
	}
	return s.length
}
