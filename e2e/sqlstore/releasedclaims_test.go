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
				v := verifierOfSettings(t, onlyRowOfSettings(t, d))
				wantRecordedClaims(t, v)
				wantUndatedRefresh(t, v, r)
			})
		}
	})
}

func onlyRowOfSettings(t *testing.T, d *sqltest.Database) sqllog.Settings {
	_, rows, err := sqllog.Inspect(t.Context(), poolOf(t, d.URL()), "rescind", nil, time.Now)
	if err != nil || len(rows) != 1 {
		t.Fatalf("the stored settings are %v: %v", rows, err)
	}
	return rows[0]
}

// verifierOfSettings returns a verifier that has only the recorded secret, and a row of settings.
func verifierOfSettings(t *testing.T, row sqllog.Settings) *token.Verifier {
	empty := cluster.Config{Memory: &cluster.Memory{EmptyUntil: fixtures.EmptyUntil()}, MaxLifetime: row.Lifetime}
	node := must(cluster.Open(t.Context(), empty))(t)
	t.Cleanup(func() { node.Close() })

	issuer := must(issuertext.Issuer(row.Issuer, row.Claims))(t)
	issuer.Algorithms = []string{"HS256"}
	issuer.HS256Secret = recorded.Secret
	v := must(token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers:     []token.TrustedIssuer{issuer},
		Checker:     node,
		MaxLifetime: row.Lifetime,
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

// wantUndatedRefresh checks that a refresh token needs iat exactly if the recorded release has required it.
func wantUndatedRefresh(t *testing.T, v *token.Verifier, r *recorded.Recording) {
	claims := jwt.MapClaims{
		"iss": recorded.Issuer, "uid": "alice", "token_type": "refresh", "exp": time.Now().Add(time.Minute).Unix(),
	}
	undated := must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(recorded.Secret))(t)

	var want error
	if r.NeedsRefreshIat {
		want = token.ErrNotReady
	}
	if _, err := v.ForRefresh().Verify(undated); !errors.Is(err, want) {
		t.Errorf("a refresh token without iat gets %v, want %v", err, want)
	}
}
