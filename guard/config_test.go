package guard_test

import (
	"bytes"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

var (
	longSecret    = []byte("Zr8Kq2Vb6Nx1Ld5Tf9Hs3Wc7Jm0Gp4Ye-uA_oI8zR2kQ6vB1nX5lD9tF3hS7wC0jM")
	refreshSecret = []byte("m4Tz8Qw1Ep6Rk9Yb3Uv7Ic2Oa5Sd0FgHjLx")
)

// mintWith is mint with another algorithm and key.
func mintWith(method jwt.SigningMethod, key any, extra claims) string {
	all := claims{"iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, extra)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	return must(jwt.NewWithClaims(method, all).SignedString(key))
}

func TestOtherSecretsVerifyWhateverTheirLength(t *testing.T) {
	log, node, short := captureLog(t), rescindtest.NewNode(time.Now), secret[:14]
	open := func(first []byte, others ...[]byte) *guard.Guard {
		g := must(guard.New(t.Context(), node, guard.Config{Secret: first, OtherSecrets: others, Lifetime: lifetime}))
		t.Cleanup(func() { g.Close() })
		return g
	}
	before, after := open(secret[:32], longSecret, short, nil), open(longSecret, secret[:32], short, []byte{})
	for _, raw := range []string{
		mintWith(jwt.SigningMethodHS256, secret[:32], claims{"sub": "ada"}),
		mintWith(jwt.SigningMethodHS512, longSecret, claims{"sub": "bob"}),
		mintWith(jwt.SigningMethodHS256, short, claims{"sub": "eve"}),
	} {
		want(t, call(me(before), "/", raw), 200, "")
		want(t, call(me(after), "/", raw), 200, "")
		want(t, call(before.Logout, "/", raw), 200, "")
		want(t, call(me(after), "/", raw), 401, "revoked")
	}
	want(t, call(me(after), "/", mintWith(jwt.SigningMethodHS256, []byte{}, nil)), 401, "signature")
	if !bytes.Contains(log.Bytes(), []byte("shorter than 32 bytes")) {
		t.Error("the short secret is not logged")
	}
}

func TestRefreshSecretSignsOnlyRefreshTokens(t *testing.T) {
	cfg := guard.Config{RefreshSecret: refreshSecret, OtherSecrets: [][]byte{refreshSecret}}
	cfg.Issuer.RefreshSecrets = [][]byte{longSecret}
	withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		wantErr(t, errOf(g.CheckRefresh(t.Context(), mint(claims{"sub": "ada"}))), token.ErrType)
		for _, key := range [][]byte{refreshSecret, longSecret} {
			for _, mark := range []any{nil, "refresh", "access"} {
				raw := mintWith(jwt.SigningMethodHS256, key, claims{"sub": len(key), "token_type": mark})
				wantErr(t, errOf(g.Check(t.Context(), raw)), token.ErrType)
				wantErr(t, errOf(g.CheckRefresh(t.Context(), raw)), nil)
				wantErr(t, g.LogoutToken(t.Context(), raw), nil)
				wantErr(t, errOf(g.CheckRefresh(t.Context(), raw)), token.ErrRevoked)
			}
		}
	})
}

func TestBadSecretsNameTheirField(t *testing.T) {
	for text, cfg := range map[string]guard.Config{
		"Config.RefreshSecret: ":  {Secret: secret, RefreshSecret: secret[:8]},
		"Issuer.AllowShortSecret": {Secret: secret[:20]},
		"equals Config.Secret":    {Secret: secret, RefreshSecret: secret},
		"Config.OtherSecrets: ":   {Secret: secret, OtherSecrets: [][]byte{[]byte("replace-with-random-value")}},
		"Config.Secret: ":         {Secret: secret[:8], OtherSecrets: [][]byte{secret}},
		"set Config.Secret too":   {OwnParser: true, RefreshSecret: secret},
	} {
		cfg.Lifetime = lifetime
		_, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
		wantText(t, err, text)
	}
}

func TestAllowShortSecretAcceptsSixteenBytes(t *testing.T) {
	log := captureLog(t)
	cfg := guard.Config{Secret: secret[:16], Lifetime: lifetime}
	_, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
	wantText(t, err, "Config.Secret")

	cfg.Issuer.AllowShortSecret = true
	g := must(guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg))
	defer g.Close()
	want(t, call(me(g), "/", mintWith(jwt.SigningMethodHS256, cfg.Secret, claims{"sub": "ada", "sid": "phone"})), 200, "")
	if !strings.Contains(log.String(), "WARN") {
		t.Errorf("the log has no warning: %s", log)
	}
}

func TestCacheSizeIsBounded(t *testing.T) {
	for _, size := range []int{-1, 10_000_001} {
		cfg := guard.Config{Secret: secret, Lifetime: lifetime, CacheSize: size}
		_, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
		wantText(t, err, "Config.CacheSize")
	}
}
