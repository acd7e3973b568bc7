package sqlstore

import (
	"errors"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/internal/logout/issuertext"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/recorded"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// The application allows a missing sid, and ignores auth_time; .ci/recorder/claims.go describes it.
func TestReleasedSettingsSayWhichClaimsCount(t *testing.T) {
	recorded.Each(t, func(t *testing.T, r *recorded.Recording) {
		if !r.HasClaims {
			return
		}
		for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				d := sqltest.New(t, kind)
				admin(t, d, string(r.Read(t, "claims/"+string(kind)+".sql")))
				wantRecordedClaims(t, verifierOfSettings(t, d))
			})
		}
	})
}

// verifierOfSettings returns a verifier that has only the recorded secret, and the database's row of settings.
func verifierOfSettings(t *testing.T, d *sqltest.Database) *token.Verifier {
	_, rows, err := sqllog.Inspect(t.Context(), poolOf(t, d.URL()), "rescind", nil, time.Now)
	if err != nil || len(rows) != 1 {
		t.Fatalf("the stored settings are %v: %v", rows, err)
	}

	empty := cluster.Config{Memory: &cluster.Memory{EmptyUntil: fixtures.EmptyUntil()}, MaxLifetime: rows[0].Lifetime}
	node := must(cluster.Open(t.Context(), empty))(t)
	t.Cleanup(func() { node.Close() })

	issuer := must(issuertext.Issuer(rows[0].Issuer, rows[0].Claims))(t)
	issuer.Algorithms = []string{"HS256"}
	issuer.HS256Secret = recorded.Secret
	v := must(token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers:     []token.TrustedIssuer{issuer},
		Checker:     node,
		MaxLifetime: rows[0].Lifetime,
	}))(t)
	t.Cleanup(v.Close)
	return v
}

func wantRecordedClaims(t *testing.T, v *token.Verifier) {
	now := time.Now().Unix()
	mint := func(claims jwt.MapClaims) string {
		claims["iss"] = recorded.Issuer
		claims["exp"] = now + 600
		return must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(recorded.Secret))(t)
	}

	if _, err := v.Verify(mint(jwt.MapClaims{"iat": now})); !errors.Is(err, token.ErrNotReady) {
		t.Errorf("a token without a user gets %v", err)
	}
	if _, err := v.Verify(mint(jwt.MapClaims{"uid": "alice"})); !errors.Is(err, token.ErrNotReady) {
		t.Errorf("a token without iat gets %v", err)
	}
	withoutSession := mint(jwt.MapClaims{"uid": "alice", "iat": now, "token_type": "refresh"})
	if _, err := v.ForRefresh().Verify(withoutSession); err != nil {
		t.Errorf("a refresh token without sid gets %v", err)
	}

	refreshed := must(v.Verify(mint(jwt.MapClaims{"uid": "alice", "iat": now, "auth_time": now - 600})))(t)
	if issuedAt := refreshed.Token.IssuedAt.Time().Unix(); issuedAt != now {
		t.Errorf("a token with an earlier auth_time counts as issued at %d, want %d", issuedAt, now)
	}
}
