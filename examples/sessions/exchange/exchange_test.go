package exchange

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/golang-jwt/jwt/v5"
	_ "github.com/jackc/pgx/v5/stdlib"

	"rescind"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/rescindtest"
	"rescind/token"
)

const oldLifetime = 7 * day

var (
	accessSecret  = []byte(rand.Text() + rand.Text())
	refreshSecret = []byte(rand.Text() + rand.Text())
)

func TestMain(m *testing.M) {
	code := m.Run()
	sqltest.StopShared()
	os.Exit(code)
}

var scenarios = map[string]func(r *rig){
	"tabs share one session and displace no device": func(r *rig) {
		phone := r.refresh(r.a, r.oldToken(2*day), http.StatusOK)
		old := r.oldToken(day)
		tabs := make([]sessions.Tokens, 8)
		var group sync.WaitGroup
		for i := range tabs {
			group.Go(func() { tabs[i] = r.refresh([]App{r.a, r.b}[i%2], old, http.StatusOK) })
		}
		group.Wait()

		for _, tab := range tabs {
			if tab.RefreshToken != tabs[0].RefreshToken {
				r.Error("two tabs have different refresh tokens")
			}
		}
		r.wantSessions(2)
		r.refresh(r.b, phone.RefreshToken, http.StatusOK)
	},

	"a retry works until the successor is replaced": func(r *rig) {
		old := r.oldToken(day)
		lost := r.refresh(r.a, old, http.StatusOK)
		r.setClaim(old, time.Now().Add(-time.Hour))
		retried := r.refresh(r.b, old, http.StatusOK)
		if retried.RefreshToken != lost.RefreshToken {
			r.Error("the retry has another refresh token")
		}

		// A salt without a time makes the rotation count as old.
		_, err := r.database.Admin("UPDATE rescind_sessions SET salt = 'old' WHERE id = '" + lost.SessionID + "'")
		if err != nil {
			r.Fatal(err)
		}
		next := r.refresh(r.a, retried.RefreshToken, http.StatusOK)
		if next.RefreshToken == retried.RefreshToken {
			r.Error("the session has not rotated")
		}
		r.refresh(r.b, old, http.StatusUnauthorized)
		r.refresh(r.a, next.RefreshToken, http.StatusUnauthorized)
	},

	"the old token dies with its session": func(r *rig) {
		old := r.oldToken(day)
		tokens := r.refresh(r.a, old, http.StatusOK)
		check(r, r.a.Guard.LogoutToken(r.Context(), tokens.AccessToken))
		r.refresh(r.b, old, http.StatusUnauthorized)
		r.wantSessions(0)
	},

	"a stale tab logs out with the old token": func(r *rig) {
		old := r.oldToken(day)
		tokens := r.refresh(r.a, old, http.StatusOK)
		for range 2 {
			tokens = r.refresh(r.a, tokens.RefreshToken, http.StatusOK)
		}
		check(r, r.a.Logout(r.Context(), old))
		r.refresh(r.b, tokens.RefreshToken, http.StatusUnauthorized)
		r.refresh(r.b, old, http.StatusUnauthorized)
		r.wantSessions(0)
	},

	"a device logs out before its exchange": func(r *rig) {
		other := r.refresh(r.a, r.oldToken(2*day), http.StatusOK)
		old := r.oldToken(day)
		check(r, r.a.Logout(r.Context(), old))
		check(r, r.b.Logout(r.Context(), old))
		r.refresh(r.b, old, http.StatusUnauthorized)
		r.refresh(r.b, other.RefreshToken, http.StatusOK)
		r.wantSessions(1)
	},

	"a device logs out with a new token": func(r *rig) {
		tokens := r.refresh(r.a, r.oldToken(day), http.StatusOK)
		check(r, r.a.Logout(r.Context(), tokens.RefreshToken))
		r.refresh(r.b, tokens.RefreshToken, http.StatusUnauthorized)
	},

	"the old token dies with a displaced session": func(r *rig) {
		old := r.oldToken(day)
		r.refresh(r.a, old, http.StatusOK)
		for range SessionsConfig.MaxPerUser {
			_, err := r.a.Sessions.Login(r.Context(), r.user, sessions.Options{})
			check(r, err)
		}
		r.refresh(r.b, old, http.StatusUnauthorized)
	},

	"a logout before the exchange": func(r *rig) {
		old := r.oldToken(day)
		r.logOutAsOf(time.Now().Add(-time.Hour))
		r.refresh(r.b, old, http.StatusUnauthorized)
		r.refresh(r.b, r.oldToken(time.Minute), http.StatusOK)
	},

	"a logout just before the old token's issue": func(r *rig) {
		r.logOutAsOf(time.Now().Add(-4 * time.Second))
		r.refresh(r.b, r.oldToken(0), http.StatusOK)
	},

	"a logout during the exchange": func(r *rig) {
		racing := r.b
		racing.CheckOld = func(ctx context.Context, raw string) (Old, error) {
			defer func() { check(r, r.a.Guard.LogoutUser(ctx, r.user)) }()
			return r.b.CheckOld(ctx, raw)
		}
		r.refresh(racing, r.oldToken(day), http.StatusUnauthorized)
		r.wantSessions(0)
	},

	"a logout that arrives after the exchange": func(r *rig) {
		loggedOut := time.Now().Add(-time.Second)
		tokens := r.refresh(r.b, r.oldToken(day), http.StatusOK)
		r.logOutAsOf(loggedOut)
		r.refresh(r.b, tokens.RefreshToken, http.StatusUnauthorized)
	},

	"the session lives from the exchange": func(r *rig) {
		tokens := r.refresh(r.a, r.oldToken(oldLifetime-5*time.Minute), http.StatusOK)
		if tokens.ExpiresIn != int(SessionsConfig.AccessLifetime.Seconds()) {
			r.Errorf("the access token lives %d s", tokens.ExpiresIn)
		}
		if age := time.Since(r.wantSessions(1)[0].LoggedInAt); age > time.Minute {
			r.Errorf("the session is %v old", age)
		}
	},

	"an outage consumes nothing": func(r *rig) {
		old := r.oldToken(day)
		closed, err := sql.Open("pgx", "")
		check(r, err)
		check(r, closed.Close())
		cutOff := r.a
		cutOff.DB = closed
		r.refresh(cutOff, old, http.StatusInternalServerError)

		r.failingUsers.Store(r.user, true)
		r.refresh(r.a, old, http.StatusServiceUnavailable)
		r.wantNoClaim(old)
		r.failingUsers.Delete(r.user)
		r.refresh(r.b, old, http.StatusOK)
		r.wantSessions(1)
	},

	"the claim of a crashed replica expires": func(r *rig) {
		old := r.oldToken(day)
		_, err := r.a.exec(r.Context(), "INSERT INTO exchanges (id) VALUES ($1)", r.idOf(old))
		check(r, err)
		r.setClaim(old, time.Now().Add(-20*time.Second))

		checked, err := r.b.CheckOld(r.Context(), old)
		check(r, err)
		check(r, r.b.tryLogin(r.Context(), checked, old, sessions.Options{}))
		r.wantSessions(1)
		r.refresh(r.b, old, http.StatusOK)
	},

	"a dump holds no token and no key": func(r *rig) {
		old := r.oldToken(day)
		r.refresh(r.a, old, http.StatusOK)
		first, err := r.a.firstToken(r.Context(), old, sessions.Options{})
		check(r, err)
		key := sha256.Sum256([]byte("exchange key:" + old))

		dump, err := r.database.Dump()
		check(r, err)
		for _, secret := range []string{old, first, string(key[:])} {
			hasHex := strings.Contains(strings.ToLower(dump), hex.EncodeToString([]byte(secret)))
			if hasHex || strings.Contains(dump, secret) {
				r.Error("the dump holds a secret")
			}
		}
	},

	"signing out others ends old devices": func(r *rig) {
		unexchanged := r.oldToken(time.Hour)
		oldAccess := r.sign(accessSecret, time.Now().Add(time.Hour))
		other := r.refresh(r.a, r.oldToken(2*day), http.StatusOK)
		own := r.refresh(r.a, r.oldToken(day), http.StatusOK)

		err := r.a.EndOthers(r.Context(), r.verify(oldAccess))
		if token.Status(err) != http.StatusUnauthorized {
			r.Errorf("a caller without a session gets %v", err)
		}
		check(r, r.a.EndOthers(r.Context(), r.verify(own.AccessToken)))

		if _, err := r.b.Guard.Check(r.Context(), oldAccess); !errors.Is(err, token.ErrRevoked) {
			r.Errorf("the old access token gets %v", err)
		}
		r.refresh(r.b, unexchanged, http.StatusUnauthorized)
		r.refresh(r.b, other.RefreshToken, http.StatusUnauthorized)
		r.verify(own.AccessToken)
		r.refresh(r.b, own.RefreshToken, http.StatusOK)
	},

	"signing out others ends a device that logged in after the caller": func(r *rig) {
		own := r.refresh(r.a, r.oldToken(day), http.StatusOK)
		later := r.oldToken(0)
		check(r, r.a.EndOthers(r.Context(), r.verify(own.AccessToken)))
		r.refresh(r.b, later, http.StatusUnauthorized)
		r.refresh(r.b, own.RefreshToken, http.StatusOK)
		r.wantSessions(1)
	},

	"expired and unknown tokens": func(r *rig) {
		access := r.sign(accessSecret, time.Now().Add(time.Hour))
		for _, raw := range []string{r.oldToken(oldLifetime + time.Hour), access, "", "unknown", "a.b.c", "\x00\xff"} {
			r.refresh(r.a, raw, http.StatusUnauthorized)
		}
		r.wantSessions(0)
	},
}

func TestExchange(t *testing.T) {
	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			shared := newRig(t, kind)
			for name, scenario := range scenarios {
				t.Run("JWT/"+name, func(t *testing.T) { scenario(shared.forTest(t, false)) })
				t.Run("row/"+name, func(t *testing.T) { scenario(shared.forTest(t, true)) })
			}
		})
	}
}

func TestExpirySlides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := GuardConfig(nil, accessSecret, refreshSecret)
		config.Lifetime = 30 * day                 // A node of rescindtest allows no more.
		config.Issuer.AccessLifetime = time.Minute // It does not limit the sessions' access tokens.
		g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), config)
		check(t, err)
		defer g.Close()
		s, err := sessions.New(t.Context(), g, SessionsConfig)
		check(t, err)

		tokens, err := s.Login(t.Context(), "1", sessions.Options{})
		check(t, err)
		for range 3 {
			time.Sleep(6 * day) // The clock is virtual.
			tokens, err = s.Refresh(t.Context(), tokens.RefreshToken)
			check(t, err)
		}

		time.Sleep(7*day + time.Second)
		if _, err := s.Refresh(t.Context(), tokens.RefreshToken); !errors.Is(err, token.ErrExpired) {
			t.Errorf("an idle session gets %v", err)
		}
	})
}

// rig is two replicas of an application, and one of its users.
type rig struct {
	*testing.T
	a, b         App
	database     *sqltest.Database
	failingUsers *sync.Map // Config.Claims fails for these users.
	user         string
	hasRows      bool
}

func newRig(t *testing.T, kind sqltest.Kind) rig {
	r := rig{T: t, database: sqltest.New(t, kind), failingUsers: new(sync.Map)}
	r.a = r.openReplica()
	r.b = r.openReplica()

	name := "PostgreSQL"
	oldTable := "(hash bytea PRIMARY KEY, user_id text, created_at timestamptz, expires_at timestamptz)"
	if r.a.IsMySQL {
		name = "MySQL and MariaDB"
		oldTable = "(hash binary(32) PRIMARY KEY, user_id text, created_at datetime, expires_at datetime)"
	}
	_, err := r.a.DB.Exec("CREATE TABLE refresh_tokens " + oldTable)
	check(t, err)

	page, err := os.ReadFile("../../../docs/reference/existing-logins.md")
	check(t, err)
	ddl := regexp.MustCompile("-- " + name + "\n[^;]+").Find(page)
	_, err = r.a.DB.Exec(string(ddl))
	check(t, err)
	return r
}

func (r *rig) openReplica() App {
	isMySQL := r.database.Server.Kind == sqltest.MariaDB
	driver := "pgx"
	dsn := r.database.DSN()
	if isMySQL {
		driver = "mysql"
		dsn += "?parseTime=true"
	}
	db, err := sql.Open(driver, dsn)
	check(r, err)
	r.Cleanup(func() { db.Close() })

	guardConfig := GuardConfig(db, accessSecret, refreshSecret)
	guardConfig.Logger = slog.New(slog.DiscardHandler)
	firstDeployment := map[string]string{"RESCIND_STORE_EMPTY_UNTIL": fixtures.EmptyUntilText()}
	guardConfig.Getenv = func(name string) string { return firstDeployment[name] }
	g, err := sqlguard.Open(r.Context(), guardConfig)
	check(r, err)
	r.Cleanup(func() { g.Close() })

	config := SessionsConfig
	config.Claims = func(_ context.Context, user string) (map[string]any, error) {
		if _, fails := r.failingUsers.Load(user); fails {
			return nil, errors.New("the table of users is unavailable")
		}
		return nil, nil
	}
	s, err := sessions.New(r.Context(), g, config)
	check(r, err)
	return App{DB: db, IsMySQL: isMySQL, Guard: g, Sessions: s}
}

// forTest returns a copy of r with a new user, whose old tokens are rows or JWTs.
func (r rig) forTest(t *testing.T, hasRows bool) *rig {
	r.T = t
	r.user = rand.Text()
	r.hasRows = hasRows
	for _, app := range []*App{&r.a, &r.b} {
		app.CheckOld = app.CheckJWT
		if hasRows {
			app.CheckOld = app.CheckRow
		}
	}
	return &r
}

// oldToken returns an old refresh token of the given age.
func (r *rig) oldToken(age time.Duration) string {
	issued := time.Now().Add(-age).Truncate(time.Second)
	expires := issued.Add(oldLifetime)
	if !r.hasRows {
		return r.sign(refreshSecret, expires)
	}

	raw := rand.Text()
	hash := sha256.Sum256([]byte(raw))
	const insert = "INSERT INTO refresh_tokens VALUES ($1, $2, $3, $4)"
	_, err := r.a.exec(r.Context(), insert, hash[:], r.user, issued, expires)
	check(r, err)
	return raw
}

// sign returns a JWT without sub, iat and sid.
func (r *rig) sign(secret []byte, expires time.Time) string {
	claims := jwt.MapClaims{"id": r.user, "exp": expires.Unix()}
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
	check(r, err)
	return raw
}

func (r *rig) idOf(raw string) []byte {
	old, err := r.a.CheckOld(r.Context(), raw)
	check(r, err)
	return old.ID[:]
}

func (r *rig) setClaim(raw string, at time.Time) {
	_, err := r.a.exec(r.Context(), "UPDATE exchanges SET claimed_at = $1 WHERE id = $2", at.Unix(), r.idOf(raw))
	check(r, err)
}

func (r *rig) wantNoClaim(raw string) {
	r.Helper()
	const count = "SELECT count(*) FROM exchanges WHERE id = $1 AND claimed_at <> 0"
	var claims int
	check(r, r.a.DB.QueryRowContext(r.Context(), r.a.sql(count), r.idOf(raw)).Scan(&claims))
	if claims > 0 {
		r.Error("the token is still claimed, so the next exchange has to wait")
	}
}

// logOutAsOf stores the record of a LogoutUser that was called at an earlier time.
func (r *rig) logOutAsOf(at time.Time) {
	key := rescind.Key{Scope: rescind.ScopeSub, Issuer: guard.DefaultIssuer, ID: r.user}
	_, err := r.a.Guard.Node().Revoke(r.Context(), rescind.Revocation{Key: key, IssuedBefore: at}, rescind.AckDefault)
	check(r, err)
}

func (r *rig) verify(access string) rescind.Token {
	r.Helper()
	verified, err := r.b.Guard.Check(r.Context(), access)
	check(r, err)
	return verified.Token
}

func (r *rig) refresh(app App, raw string, status int) sessions.Tokens {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), fixtures.Patience)
	defer cancel()
	tokens, err := app.Refresh(ctx, raw, sessions.Options{})
	if got := token.Status(err); got != status {
		r.Errorf("the refresh gets the status %d (%v), want %d", got, err, status)
	}
	return tokens
}

func (r *rig) wantSessions(count int) []sessions.Session {
	r.Helper()
	list, err := r.b.Sessions.List(r.Context(), r.user)
	check(r, err)
	if len(list) != count {
		r.Fatalf("the user has %d sessions, want %d", len(list), count)
	}
	return list
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
