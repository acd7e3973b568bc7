// Package duration parses the durations that people write: in settings, flags, requests and forms. The syntax is that
// of [time.ParseDuration] with one more unit, d, for a day of 24 hours. The package also has [Later] and
// [ParseUnix], which package time lacks.
package duration

import (
	"errors"
	"math"
	"strings"
	"time"
)

// Day is the unit d. It is always 24 hours, whatever the calendar says.
const Day = 24 * time.Hour

// Form describes the syntax, for error messages.
const Form = "a duration with a unit, such as 500ms, 10s, 1h or 30d"

// errInvalid does not quote the input, which may be a secret in the wrong place.
var errInvalid = errors.New("use " + Form)

// Parse parses a duration such as 500ms, 30d or 1d12h. Days come before the other units.
func Parse(s string) (time.Duration, error) {
	days, rest, hasDays := strings.Cut(s, "d")
	if !hasDays {
		d, err := time.ParseDuration(s)
		if err != nil {
			return 0, errInvalid
		}
		return d, nil
	}
	days, negative := strings.CutPrefix(days, "-")
	if !negative {
		days = strings.TrimPrefix(days, "+")
	}
	asHours, err := time.ParseDuration(days + "h")
	if err != nil || !isNumber(days) || asHours > math.MaxInt64/24 {
		return 0, errInvalid
	}
	d := 24 * asHours
	if rest != "" {
		more, err := time.ParseDuration("+" + rest) // With this sign, a sign in rest is an error.
		if err != nil || more > math.MaxInt64-d {
			return 0, errInvalid
		}
		d += more
	}
	if negative {
		d = -d
	}
	return d, nil
}

// ParseOrSeconds is like Parse, but reads a number without a unit as seconds.
func ParseOrSeconds(s string) (time.Duration, error) {
	if isNumber(s) {
		s += "s"
	}
	return Parse(s)
}

func isNumber(s string) bool { return strings.Trim(s, "0123456789.") == "" }

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
