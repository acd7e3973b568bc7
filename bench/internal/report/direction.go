package report

import (
	"slices"
	"strings"
)

// Better says which way a figure should go.
type Better string

// The directions. Unknown is for figures that are neither good nor bad.
const (
	Unknown Better = ""
	Lower   Better = "lower"
	Higher  Better = "higher"
)

// Direction returns whether a lower or a higher figure is better. Unless the result states that, the last part of the
// figure's name decides.
func (r *Result) Direction(figure string) Better {
	if b, ok := r.Better[figure]; ok {
		return b
	}
	for _, rule := range directions {
		if endsWith(figure, rule.parts) {
			return rule.better
		}
	}
	return Unknown
}

// endsWith reports whether the name of a figure ends with one of the words in list, after a dot or an underscore.
func endsWith(figure, list string) bool {
	last := figure[strings.LastIndexByte(figure, '.')+1:]
	return slices.ContainsFunc(strings.Fields(list), func(word string) bool {
		return last == word || strings.HasSuffix(last, "_"+word)
	})
}

// mustBeZero lists the figures that count events which must never happen. They are compared exactly.
const mustBeZero = "lost leaked violations understated false_negatives allocs failed wrong refused_live skipped " +
	"deadlocks never"

var directions = []struct {
	parts  string
	better Better
}{
	{"rps per_second per_core rate adds_per_second scaling2", Higher},
	{"cpu wakeups ns us ms s seconds bytes mb negatives bytes_per_entry per_million round_trips " + mustBeZero, Lower},
}
