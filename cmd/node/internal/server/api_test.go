package server

import (
	"strings"
	"testing"

	"rescind/internal/config"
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
