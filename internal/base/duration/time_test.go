package duration

import (
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	want := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	for _, text := range []string{
		"2030-01-31T12:00:00Z", "2030-01-31 12:00:00Z", "2030-01-31T12:00:00+0000", "2030-01-31 13:00:00+01:00",
		"2030-01-31 12:00:00.000+00", "2030-01-31 06:30:00 -0530", "2030-01-31 13:00:00 +01:00", "2030-01-31 12:00:00 UTC",
	} {
		if got, ok := ParseTime(text); !ok || !got.Equal(want) {
			t.Errorf("%q gives %v, %t; want %v", text, got, ok, want)
		}
	}

	for _, text := range []string{
		"", "3d", "2030-01-31", "2030-01-31 ", "2030-01-31 12:00:00", "2030-01-31T12:00:00", "2030-01-31 12:00:00 CST",
		"2030-01-31T12:00:00 0100", "31.01.2030 12:00:00Z",
	} {
		if got, ok := ParseTime(text); ok {
			t.Errorf("%q gives %v, want a refusal", text, got)
		}
	}
}
