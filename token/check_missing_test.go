package token

import (
	"log/slog"
	"strings"
	"testing"
)

func TestAMissingAudienceIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	issuer := hsIssuer()
	issuer.Audience = nil
	v := newVerifier(t, nil, func(c *VerifierConfig) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) }, issuer)
	for range 3 {
		_, err := v.Verify(signHS(hsHeader, payload("")))
		wantError(t, err, ErrNotReady)
	}
	if strings.Count(log.String(), "AllowAnyAudience") != 1 {
		t.Errorf("want one warning that names the cure:\n%s", &log)
	}
}
