package guard_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

var repeatedDigits = []byte("12345678901234567890123456789012")

func TestARepeatedPatternFailsTheStart(t *testing.T) {
	inIssuer := token.TrustedIssuer{Issuer: "a", Algorithms: []string{"HS256"}, HS256Secret: repeatedDigits}
	for _, c := range []struct {
		cfg         guard.Config
		field, cure string
	}{
		{cfg: guard.Config{Secret: repeatedDigits}, field: "guard: Config.Secret:", cure: "in guard.Config.OtherSecrets"},
		{
			cfg:   guard.Config{Issuer: inIssuer},
			field: "guard: Config.Issuer:",
			cure:  "in guard.Config.OtherSecrets",
		},
		{
			cfg:   guard.Config{Secret: secret, RefreshSecret: repeatedDigits},
			field: "replace Config.RefreshSecret",
			cure:  "in Config.Issuer.RefreshSecrets",
		},
	} {
		c.cfg.Lifetime = lifetime
		_, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), c.cfg)
		wantText(t, err, c.field)
		wantText(t, err, c.cure)
	}
}

func TestARotationAwayFromARepeatedPatternLogsNobodyOut(t *testing.T) {
	mintOld := func() string { return mintWith(jwt.SigningMethodHS256, repeatedDigits, claims{"sub": "ada"}) }
	wantWarning := func(log *bytes.Buffer) {
		if !strings.Contains(log.String(), "repeats a short pattern") {
			t.Errorf("the log has no warning: %s", log)
		}
	}

	cfg := guard.Config{OtherSecrets: [][]byte{repeatedDigits}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		wantErr(t, errOf(g.Check(t.Context(), mintOld())), nil)
		wantWarning(log)
	})

	cfg = guard.Config{RefreshSecret: refreshSecret, Issuer: token.TrustedIssuer{RefreshSecrets: [][]byte{repeatedDigits}}}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		wantErr(t, errOf(g.CheckRefresh(t.Context(), mintOld())), nil)
		wantWarning(log)
	})
}
