package nodes

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/internal/database"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// sharedList is a database that applications and their scripts use. All of them have the same secret.
type sharedList struct {
	t *testing.T
	*sqltest.Database
	db *sql.DB
}

func onEachDatabase(t *testing.T, test func(*testing.T, sharedList)) {
	t.Parallel()
	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			test(t, newSharedList(t, kind))
		})
	}
}

func newSharedList(t *testing.T, kind sqltest.Kind) sharedList {
	d := sqltest.New(t, kind)
	db, err := database.Open(d.URL())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return sharedList{t: t, Database: d, db: db}
}

// open starts a program that has seen no token.
func (l sharedList) open(issuer token.TrustedIssuer) *guard.Guard {
	return openGuard(l.t, sqlguard.Open, guard.Config{Issuer: issuer, Lifetime: 24 * time.Hour, DB: l.db}, l.env(""))
}

// env returns a member's variables. listen may be empty.
func (l sharedList) env(listen string) map[string]string {
	return map[string]string{
		"RESCIND_CLUSTER_KEY":       base64.StdEncoding.EncodeToString(loginKey),
		"RESCIND_GOSSIP_OFF":        "true",
		"RESCIND_STORE_EMPTY_UNTIL": fixtures.EmptyUntilText(),
		"RESCIND_FOLLOW_LISTEN":     listen,
	}
}

// openAPI starts a program, lets it check a token, and waits for its row.
func (l sharedList) openAPI(issuer token.TrustedIssuer) *guard.Guard {
	api := l.open(issuer)
	l.await(api, l.mint(issuer.Issuer, "first"), nil)
	l.awaitRow(cmp.Or(issuer.Issuer, guard.DefaultIssuer), "claims NOT LIKE '%tentative%'")
	return api
}

// openParent starts a login service, and a follower of it.
func (l sharedList) openParent(cfg guard.Config) *guard.Guard {
	login := &loginService{t: l.t, addr: freePorts(l.t, 1)[0]}
	cfg.DB = l.db
	parent := openGuard(l.t, auto.Open, cfg, l.env(login.addr))
	openGuard(l.t, followguard.Open, guard.Config{}, login.followerEnv())
	return parent
}

// followStandby starts a standby, and returns a follower of it that has only the secret.
func (l sharedList) followStandby() *guard.Guard {
	standby := &loginService{t: l.t, addr: freePorts(l.t, 1)[0]}
	keyFile := filepath.Join(l.t.TempDir(), "key")
	put(l.t, keyFile, base64.StdEncoding.EncodeToString(loginKey))
	serveIn(l.t, fmt.Sprintf("store: {url: %q}\ncluster: {key-file: %q}\nfollow: {listen: %q}\n"+
		"gossip: {off: true}\ntokens: {max-lifetime: 24h}", l.URL(), keyFile, standby.addr))
	return openGuard(l.t, followguard.Open, guard.Config{}, standby.followerEnv())
}

// awaitRow waits until the row of an issuer meets a condition in SQL.
func (l sharedList) awaitRow(issuer, condition string) {
	l.t.Helper()
	query := fmt.Sprintf("SELECT 1 FROM rescind_settings WHERE issuer = '%s' AND %s", issuer, condition)
	fixtures.Eventually(l.t, query, func() bool { return l.db.QueryRow(query).Scan(new(int)) == nil })
}

// mint returns a new token. Its session is in a claim that a guard does not read by default.
func (l sharedList) mint(iss, user string) string {
	now := time.Now().Unix()
	claims := jwt.MapClaims{"sub": user, "device": "phone of " + user, "jti": rand.Text(), "iat": now, "exp": now + 3600}
	if iss != "" {
		claims["iss"] = iss
	}
	return signAtLogin(l.t, claims)
}

// await waits until the check of a token has the result want.
func (l sharedList) await(g *guard.Guard, raw string, want error) {
	l.t.Helper()
	fixtures.Eventually(l.t, fmt.Sprint("the check has the result ", want), func() bool {
		_, err := g.Check(l.t.Context(), raw)
		return errors.Is(err, want)
	})
}

// try calls a method again while the database is too slow, and returns the first other result.
func (l sharedList) try(method func(context.Context, string) error, argument string) (err error) {
	l.t.Helper()
	fixtures.Eventually(l.t, "the database answers", func() bool {
		err = method(l.t.Context(), argument)
		return token.Status(err) != http.StatusServiceUnavailable || strings.Contains(err.Error(), "issuer")
	})
	return err
}

func (l sharedList) do(method func(context.Context, string) error, argument string) {
	l.t.Helper()
	if err := l.try(method, argument); err != nil {
		l.t.Fatal(err)
	}
}

// wantIssuerError calls a method, whose error must ask for another name.
func (l sharedList) wantIssuerError(method func(context.Context, string) error, argument string) {
	l.t.Helper()
	if err := l.try(method, argument); !strings.Contains(fmt.Sprint(err), "use their issuer's name") {
		l.t.Fatalf("got the error %v, want one about the name", err)
	}
}

// banAndLift lets one program ban a user and another lift the ban. api must follow both.
func (l sharedList) banAndLift(bans, lifts, api *guard.Guard, iss string) {
	l.t.Helper()
	user := rand.Text()
	l.do(bans.Suspend, user)
	l.await(api, l.mint(iss, user), token.ErrSuspended)
	l.do(lifts.Reinstate, user)
	l.await(api, l.mint(iss, user), nil)
}
