package issuer

import (
	"log/slog"
	"strings"
	"testing"

	"rescind"
	"rescind/token"
	"rescind/token/internal/tokentest"
)

func TestLogoutFailsIfAWrapperHidesAShorterLifetime(t *testing.T) {
	var log strings.Builder
	w := newWorld(t, func(c *Config) {
		c.Logger = slog.New(slog.NewTextHandler(&log, nil))
		c.Checker, c.SessionLifetime = struct{ token.Checker }{c.Checker}, 2*tokentest.MaxLifetime
	})
	_, err := w.issuer.LogoutAll(t.Context(), "alice", rescind.AckDefault)
	if err == nil || !strings.Contains(err.Error(), "MaxLifetime") {
		t.Errorf("the record ends before the sessions do, and the error is %v", err)
	}
	if strings.Count(log.String(), "lacks optional methods") != 1 {
		t.Errorf("want one warning of the wrapper:\n%s", &log)
	}
}
