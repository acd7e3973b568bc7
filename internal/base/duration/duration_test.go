package duration

import (
	"strings"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"30d": 720 * time.Hour, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "0d": 0, "+1d": Day, ".5d": Day / 2,
		"-1d1h": -25 * time.Hour, "1d1h1m1s": Day + 3661*time.Second, "106751d": 106751 * Day, "500ms": time.Second / 2,
	} {
		if got, err := Parse(text); got != want || err != nil {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "d", ".d", "30", "30 d", "30days", "30D", "1d1d", "1h1d", "1d-1h", "1d+1h", "--1d", "-+1d", "1d12", "1w",
		"1.2.3d", "106752d", "106751d24h", "9999999999999999999d",
	} {
		if got, err := Parse(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

func TestParseOrSeconds(t *testing.T) {
	for text, want := range map[string]time.Duration{"1.5": 1500 * time.Millisecond, "2d": 2 * Day, "": 0, ".": 0} {
		if got, err := ParseOrSeconds(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
}

// FuzzParse checks that Parse agrees with the standard library without days, and that days never overflow.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"30d", "-1.5d3m", "1h", "106751d23h48m"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse(text)
		want, wantErr := time.ParseDuration(text)
		if !strings.Contains(text, "d") && (got != want || (err == nil) != (wantErr == nil)) {
			t.Errorf("%q: got %v, %v; want %v, %v", text, got, err, want, wantErr)
		}
		if got != 0 && (got < 0) != strings.HasPrefix(text, "-") {
			t.Errorf("%q: got %v", text, got)
		}
	})
}
