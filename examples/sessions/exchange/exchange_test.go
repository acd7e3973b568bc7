package exchange

import (
	"crypto/rand"
	"crypto/sha256"
	"database/sql"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	_ "github.com/jackc/pgx/v5/stdlib"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

const lifetime = 30 * 24 * time.Hour

var secret = []byte(rand.Text() + rand.Text())

func TestMain(m *testing.M) {
	code := m.Run()
	sqltest.StopShared()
	os.Exit(code)
}

func TestExchange(t *testing.T) {
	app := open(t)
	kinds := map[string]func(t *testing.T, user string, issued time.Time) string{"JWT": mintJWT, "row": app.insertRow}
	lastWeek := time.Now().Add(-7 * 24 * time.Hour)

	for kind, oldToken := range kinds {
		t.Run(kind+" becomes a session", func(t *testing.T) {
			first := app.wantRefresh(t, oldToken(t, t.Name(), lastWeek), http.StatusOK)
			second := app.wantRefresh(t, first.RefreshToken, http.StatusOK)
			verified, err := app.Guard.Check(t.Context(), second.AccessToken)
			check(t, err)
			if verified.Token.Subject != t.Name() {
				t.Errorf("the session belongs to %s", verified.Token.Subject)
			}

			check(t, app.Sessions.End(t.Context(), t.Name(), first.SessionID))
			app.wantRefresh(t, second.RefreshToken, http.StatusUnauthorized)
		})

		t.Run(kind+" works in a second tab", func(t *testing.T) {
			old := oldToken(t, t.Name(), lastWeek)
			app.wantRefresh(t, old, http.StatusOK)
			app.wantRefresh(t, old, http.StatusOK)
		})

		t.Run(kind+" of a user who was logged out", func(t *testing.T) {
			old := oldToken(t, t.Name(), lastWeek)
			check(t, app.Guard.LogoutUser(t.Context(), t.Name()))
			app.wantRefresh(t, old, http.StatusUnauthorized)
		})

		t.Run(kind+" that has expired", func(t *testing.T) {
			app.wantRefresh(t, oldToken(t, t.Name(), lastWeek.Add(-lifetime)), http.StatusUnauthorized)
		})

		t.Run(kind+" outlasts an outage", func(t *testing.T) {
			old := oldToken(t, t.Name(), lastWeek)
			cutOff := app
			cutOff.DB = closedPool(t)
			cutOff.wantRefresh(t, old, http.StatusInternalServerError)
			if app.isRetired(t, old) {
				t.Error("the failed exchange has retired the token")
			}

			app.wantRefresh(t, old, http.StatusOK)
			if !app.isRetired(t, old) {
				t.Error("the exchange has not retired the token")
			}
		})
	}

	t.Run("unknown tokens", func(t *testing.T) {
		for _, raw := range []string{"", "unknown", "a.b.c", "\x00\xff"} {
			app.wantRefresh(t, raw, http.StatusUnauthorized)
		}
	})
}

// open starts an application on PostgreSQL, with the table that holds its old refresh tokens.
func open(t *testing.T) App {
	db, err := sql.Open("pgx", sqltest.New(t, sqltest.Postgres).URL())
	check(t, err)
	t.Cleanup(func() { db.Close() })
	_, err = db.Exec(`CREATE TABLE refresh_tokens
		(hash bytea PRIMARY KEY, user_id text, created_at timestamptz, expires_at timestamptz)`)
	check(t, err)

	g, err := sqlguard.Open(t.Context(), guard.Config{
		Secret:   secret,
		Lifetime: lifetime,
		DB:       db,
		Logger:   slog.New(slog.DiscardHandler),
	})
	check(t, err)
	t.Cleanup(func() { g.Close() })

	s, err := sessions.New(t.Context(), g, sessions.Config{})
	check(t, err)
	return App{DB: db, Guard: g, Sessions: s}
}

func closedPool(t *testing.T) *sql.DB {
	db, err := sql.Open("pgx", "")
	check(t, err)
	check(t, db.Close())
	return db
}

// mintJWT returns a refresh token with the fewest claims that the guard needs.
func mintJWT(t *testing.T, user string, issued time.Time) string {
	claims := jwt.MapClaims{"sub": user, "token_type": "refresh", "exp": issued.Add(lifetime).Unix()}
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
	check(t, err)
	return raw
}

func (a App) insertRow(t *testing.T, user string, issued time.Time) string {
	raw := rand.Text()
	hash := sha256.Sum256([]byte(raw))
	_, err := a.DB.Exec("INSERT INTO refresh_tokens VALUES ($1, $2, $3, $4)", hash[:], user, issued, issued.Add(lifetime))
	check(t, err)
	return raw
}

// isRetired reports whether an old token is neither a JWT that passes, nor a row with more than a minute to live.
func (a App) isRetired(t *testing.T, raw string) bool {
	if _, err := a.Guard.CheckRefresh(t.Context(), raw); err == nil {
		return false
	}

	const count = "SELECT count(*) FROM refresh_tokens WHERE hash = $1 AND expires_at > now() + interval '1 minute'"
	hash := sha256.Sum256([]byte(raw))
	var rows int
	check(t, a.DB.QueryRow(count, hash[:]).Scan(&rows))
	return rows == 0
}

func (a App) wantRefresh(t *testing.T, raw string, status int) sessions.Tokens {
	t.Helper()
	tokens, err := a.Refresh(httptest.NewRequest(http.MethodPost, "/refresh", nil), raw)
	if got := token.Status(err); got != status {
		t.Fatalf("the refresh gets the status %d (%v), want %d", got, err, status)
	}
	return tokens
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
