package duration

import (
	"strconv"
	"strings"
	"time"
)

// MaxUnix is the last second of the year 9999, and so the last one that RFC 3339 can write.
const MaxUnix = 253402300799

// ParseUnix reads decimal Unix seconds from 0 to MaxUnix, and rounds a fraction down to a nanosecond. The result is in
// UTC. It does not pass through a float, which would turn 1700000000.123 into .122, and it takes no sign or exponent.
func ParseUnix(text string) (t time.Time, ok bool) {
	whole, fraction, _ := strings.Cut(text, ".")
	seconds, err := strconv.ParseUint(whole, 10, 63)
	if err != nil || seconds > MaxUnix {
		return time.Time{}, false
	}
	if fraction == "" {
		return time.Unix(int64(seconds), 0).UTC(), true
	}
	if strings.Trim(fraction, "0123456789") != "" {
		return time.Time{}, false
	}
	nanoseconds, _ := strconv.ParseInt((fraction + "00000000")[:9], 10, 64)
	return time.Unix(int64(seconds), nanoseconds).UTC(), true
}
