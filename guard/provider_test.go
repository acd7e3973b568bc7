package guard_test

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

func TestProvidersLongSessionIsReportedOnce(t *testing.T) {
	const advice = "raise guard.Config.Lifetime to the issuer's longest session"
	public, private, err := ed25519.GenerateKey(nil)
	wantErr(t, err, nil)
	keys := fmt.Sprintf(`{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(public))
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, keys) }))
	defer provider.Close()
	file := filepath.Join(t.TempDir(), "keys.json")
	wantErr(t, os.WriteFile(file, []byte(keys), 0o600), nil)
	publicKeys := []crypto.PublicKey{public}

	for name, c := range map[string]struct {
		issuer   token.TrustedIssuer
		loginAge time.Duration
		reports  int
	}{
		"an older login": {issuer: token.TrustedIssuer{JWKSURL: provider.URL}, loginAge: 2 * lifetime, reports: 1},
		"a recent login": {issuer: token.TrustedIssuer{JWKSURL: provider.URL}, loginAge: lifetime / 2},
		"a key set":      {issuer: token.TrustedIssuer{JWKS: []byte(keys)}, loginAge: 2 * lifetime, reports: 1},
		"a file":         {issuer: token.TrustedIssuer{JWKSFile: file}, loginAge: 2 * lifetime, reports: 1},
		"a key":          {issuer: token.TrustedIssuer{PublicKeys: publicKeys}, loginAge: 2 * lifetime, reports: 1},

		"an ignored auth_time": {
			issuer: token.TrustedIssuer{JWKSURL: provider.URL, IgnoreAuthTime: true}, loginAge: 2 * lifetime, reports: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer
			c.issuer.Issuer = "https://login.example"
			c.issuer.Algorithms = []string{"EdDSA"}
			cfg := guard.Config{Issuer: c.issuer, Lifetime: lifetime, Logger: slog.New(slog.NewTextHandler(&log, nil))}
			node := openMember(t, cluster.Config{DataDir: t.TempDir(), MaxLifetime: lifetime})
			g := must(guard.New(t.Context(), node, cfg))
			defer g.Close()
			fixtures.Poll(func() bool { return call(g.Ready, "/", "").Code == http.StatusOK })

			for _, user := range []string{"ada", "bob"} {
				of := claims{"iss": c.issuer.Issuer, "sub": user, "sid": "of " + user, "auth_time": in(-c.loginAge)}
				wantErr(t, errOf(g.Check(t.Context(), mintWith(jwt.SigningMethodEdDSA, private, of))), nil)
			}
			g.Close() // The fetch of the keys may write to the log until now.
			if got := strings.Count(log.String(), advice); got != c.reports {
				t.Errorf("the log has %d reports, want %d: %s", got, c.reports, &log)
			}
		})
	}
}

func TestALongSessionOfTheAPIsOwnSecretIsNotReported(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		raw := mint(claims{"sub": "ada", "sid": "phone", "auth_time": in(-2 * token.DefaultMaxLifetime)})
		wantErr(t, errOf(g.Check(t.Context(), raw)), nil)
		if strings.Contains(log.String(), "longest session") {
			t.Errorf("the log reports the session: %s", log)
		}
	})
}
