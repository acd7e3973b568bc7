package server

import (
	"strings"
	"testing"

	"rescind/internal/wiring/config"
)

func TestDeprecatedMetricsHaveASetting(t *testing.T) {
	for args, want := range map[string]bool{"": false, "--metrics.deprecated false": true} {
		cfg, err := config.Loader{Args: strings.Fields(args)}.Load()
		if err != nil {
			t.Fatal(err)
		}
		if api, err := APIConfig(cfg); err != nil || api.NoDeprecatedMetrics != want {
			t.Errorf("%q: NoDeprecatedMetrics is %v (%v), want %v", args, api.NoDeprecatedMetrics, err, want)
		}
	}
}

func TestTrustedOriginsHaveASetting(t *testing.T) {
	cfg, err := config.Loader{Args: []string{"--checks.trusted-origins", "https://a.test, https://b.test"}}.Load()
	if err != nil {
		t.Fatal(err)
	}
	if api, err := APIConfig(cfg); err != nil || len(api.ForwardAuth.TrustedOrigins) != 2 {
		t.Errorf("got %q, %v", api.ForwardAuth.TrustedOrigins, err)
	}
}
