package duration

import (
	"strings"
	"time"
)

// timeLayouts end with the ways in which RFC 3339, date and psql write a time zone. The names of zones other than UTC
// are ambiguous.
var timeLayouts = []string{
	time.RFC3339,
	"2006-01-02T15:04:05Z0700",
	"2006-01-02T15:04:05Z07",
	"2006-01-02T15:04:05 Z07:00",
	"2006-01-02T15:04:05 Z0700",
	"2006-01-02T15:04:05 UTC",
}

// ParseTime reads a time that a person has typed or pasted. It takes RFC 3339, also with a blank in place of the T,
// and with an offset such as +0000 or +00. The time zone is required, because replicas may run in different zones.
func ParseTime(text string) (t time.Time, ok bool) {
	const dateBytes = len(time.DateOnly)
	if len(text) > dateBytes && text[dateBytes] == ' ' {
		text = strings.Replace(text, " ", "T", 1)
	}

	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}
