package duration_test

import (
	"testing"
	"time"

	"rescind/internal/base/duration"
)

func TestParseUnix(t *testing.T) {
	for text, want := range map[string]time.Time{
		"0":                     time.Unix(0, 0),
		"1700000000.123":        time.Unix(1700000000, 123_000_000),
		"1700000000.9999999999": time.Unix(1700000000, 999_999_999),
		"253402300799.5":        time.Unix(duration.MaxUnix, 500_000_000),
	} {
		if got, ok := duration.ParseUnix(text); !ok || !got.Equal(want) {
			t.Errorf("%s: got %v, %v, want %v", text, got, ok, want)
		}
	}
	for _, text := range []string{"", ".5", "-1", "+1", "1e9", "1.5e9", "1.-5", "1_000", "253402300800"} {
		if got, ok := duration.ParseUnix(text); ok {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}
