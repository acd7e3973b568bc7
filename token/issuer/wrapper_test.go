package issuer

import (
	"strings"
	"testing"

	"rescind"
	"rescind/token"
	"rescind/token/internal/tokentest"
)

func TestLogoutFailsIfAWrapperHidesAShorterLifetime(t *testing.T) {
	w := newWorld(t, func(c *Config) {
		c.Checker, c.SessionLifetime = struct{ token.Checker }{c.Checker}, 2*tokentest.MaxLifetime
	})
	_, err := w.issuer.LogoutAll(t.Context(), "alice", rescind.AckDefault)
	if err == nil || !strings.Contains(err.Error(), "MaxLifetime") {
		t.Errorf("the record ends before the sessions do, and the error is %v", err)
	}
}
