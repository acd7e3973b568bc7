package config

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestDurationsTakeDays(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []*Config{
		mustLoad(t, []string{"--tokens.max-lifetime=3d"}, nil, ""),
		mustLoad(t, nil, []string{"RESCIND_TOKENS_MAX_LIFETIME=2d24h"}, ""),
		mustLoad(t, nil, nil, "tokens: {max-lifetime: 3d}"),
	} {
		if c.Tokens.MaxLifetime != 3*day {
			t.Errorf("%s: got %v", c.sources["tokens.max-lifetime"], c.Tokens.MaxLifetime)
		}
	}
	c := mustLoad(t, nil, nil, "tokens: {issuers: [{issuer: a, jwks-file: f, refresh-window: 14d, access-lifetime: 1d}]}")
	if i := c.Tokens.Issuers[0]; i.RefreshWindow != 14*day || i.AccessLifetime != day {
		t.Errorf("got %v and %v", i.RefreshWindow, i.AccessLifetime)
	}
}

func TestChoicesIgnoreLetterCase(t *testing.T) {
	flags := []string{"--log.level=DEBUG", "--log.format=Json", "--revocations.ack=ALL", "--checks.on-stale=Serve"}
	c := mustLoad(t, flags, nil, "tokens: {issuers: [{issuer: a, jwks-file: f, algorithms: [eddsa, rs256], "+
		"logout-ends: BOTH, sender-constrained: Ignore}]}")
	i := c.Tokens.Issuers[0]
	got := fmt.Sprintln(c.Log.Level, c.Log.Format, c.Revocations.Ack, c.Checks.OnStale, i.Algorithms, i.LogoutEnds,
		i.SenderConstrained)
	if want := "DEBUG json all serve [EdDSA RS256] both ignore\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A message blames the form of a value only if the form is wrong, and its range only if the range is.
func TestMessagesNameTheMistake(t *testing.T) {
	for _, c := range []struct{ flag, says, omits string }{
		{"--store.empty-until=" + time.Now().AddDate(0, 0, 2).Format(time.DateOnly), "a time of day", "seven days"},
		{"--store.empty-until=2001-01-01T10:00:00", "a time zone", "seven days"},
		{"--store.empty-until=2999-01-01T00:00:00Z", "seven days", "time zone"},
		{"--tokens.max-lifetime=2w", "30d", "from"},
		{"--tokens.max-lifetime=2000d", "from 1m to 1830d", "unit"},
	} {
		_, err := load([]string{"--store.kind=memory", c.flag}, nil, "")
		refused, _ := err.(*Error)
		if refused == nil || !strings.Contains(refused.Problems[0].Want, c.says) ||
			strings.Contains(refused.Problems[0].Want, c.omits) {
			t.Errorf("%s: got %v, want %q and not %q", c.flag, err, c.says, c.omits)
		}
	}
}
