package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cmd/node/internal/database"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/sessions"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

var (
	onlySecret = token.TrustedIssuer{}
	shopIssuer = token.TrustedIssuer{Issuer: "shop", SessionClaim: "device"}
	blogIssuer = token.TrustedIssuer{Issuer: "blog", SessionClaim: "device"}
)

func TestScriptOrBackOfficeWithOnlyTheSecret(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, l sharedList) {
		api := l.openAPI(shopIssuer)
		backOffice := l.open(onlySecret)
		backOffice.Protect(http.NotFoundHandler())
		l.banAndLift(backOffice, backOffice, api, "shop")
		l.banAndLift(api, backOffice, api, "shop")

		l.do(backOffice.LogoutSession, "phone of ada")
		l.await(api, l.mint("shop", "ada"), token.ErrRevoked)

		fixtures.Eventually(t, "the route Logout succeeds", func() bool {
			r, w := httptest.NewRequest(http.MethodPost, "/", nil), httptest.NewRecorder()
			r.Header.Set("Authorization", "Bearer "+l.mint("shop", "bob"))
			backOffice.Logout(w, r)
			return w.Code == http.StatusOK
		})
		l.await(api, l.mint("shop", "bob"), token.ErrRevoked) // This is another token of the same session.

		l.awaitRow("app", "claims NOT LIKE '%tentative%'")
		script, eve := l.open(onlySecret), l.mint("shop", "eve")
		l.do(script.LogoutUser, "eve")
		l.await(api, eve, token.ErrRevoked)
	})
}

func TestScriptThatSawATokenBeforeTheAPIsFirstStart(t *testing.T) {
	onEachDatabase(t, func(_ *testing.T, l sharedList) {
		worker := l.openAPI(onlySecret)
		api := l.open(shopIssuer)
		l.awaitRow("shop", "true")
		l.banAndLift(worker, worker, api, "shop")
	})
}

func TestScriptThatNamesTheIssOfAnUnnamedAPI(t *testing.T) {
	onEachDatabase(t, func(_ *testing.T, l sharedList) {
		api := l.openAPI(onlySecret)
		script := l.open(shopIssuer)
		l.awaitRow("shop", "true")
		l.banAndLift(script, api, api, "shop")
		l.banAndLift(api, script, api, "")
	})
}

func TestScriptThatIsRenamedBeforeItsAPI(t *testing.T) {
	onEachDatabase(t, func(_ *testing.T, l sharedList) {
		l.openAPI(token.TrustedIssuer{Issuer: "former"}).Close()
		worker := l.open(shopIssuer)
		l.wantIssuerError(worker.Suspend, "ada")
		l.banAndLift(worker, worker, l.openAPI(shopIssuer), "shop")
	})
}

func TestScriptWithSessions(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, l sharedList) {
		managerOf := func(g *guard.Guard) *sessions.Manager {
			m, err := sessions.New(t.Context(), g, sessions.Config{})
			if err != nil {
				t.Fatal(err)
			}
			return m
		}
		api := l.openAPI(token.TrustedIssuer{Issuer: "shop"})
		logins := managerOf(api)
		var tokens sessions.Tokens
		l.do(func(ctx context.Context, user string) (err error) {
			tokens, err = logins.Login(ctx, user, sessions.Options{})
			return err
		}, "ada")

		script := managerOf(l.open(onlySecret))
		l.wantIssuerError(func(ctx context.Context, user string) error { return script.EndOthers(ctx, user, "") }, "ada")
		l.do(script.ForceRefresh, "ada")
		l.await(api, tokens.AccessToken, token.ErrExpired)
		l.wantIssuerError(script.Forget, "ada")

		l = newSharedList(t, sqltest.Postgres) // Beside live records, a misspelt script would not start.
		l.openAPI(token.TrustedIssuer{Issuer: "shop"})
		misspelt := managerOf(l.open(token.TrustedIssuer{Issuer: "shop/"}))
		l.wantIssuerError(misspelt.ForceRefresh, "ada")
	})
}

func TestScriptsKeepTwoApplicationsApart(t *testing.T) {
	onEachDatabase(t, func(_ *testing.T, l sharedList) {
		shop := l.openAPI(shopIssuer)
		atShop := []string{l.mint("shop", "1"), l.mint("shop", "2"), l.mint("shop", "3"), l.mint("shop", "4")}

		worker := l.open(blogIssuer)
		l.wantIssuerError(worker.Suspend, "1") // Before its first token, the application looks like a misspelt script.
		blog := l.openAPI(blogIssuer)
		l.awaitRow("blog", "claims NOT LIKE '%tentative%'")
		l.do(shop.Suspend, "banned")
		l.do(worker.Suspend, "2")
		l.do(worker.Reinstate, "banned")

		script := l.open(onlySecret)
		l.wantIssuerError(script.Suspend, "3")
		l.wantIssuerError(script.Reinstate, "banned")
		l.do(script.LogoutToken, l.mint("blog", "4"))

		l.await(blog, l.mint("blog", "4"), token.ErrRevoked)
		l.await(blog, l.mint("blog", "2"), token.ErrSuspended)
		l.await(blog, l.mint("blog", "3"), nil)

		shop = l.open(shopIssuer) // A new replica has all records.
		l.await(shop, l.mint("shop", "banned"), token.ErrSuspended)
		for _, raw := range atShop {
			l.await(shop, raw, nil)
		}
	})
}

func TestScriptRemovesNoRecordedSetting(t *testing.T) {
	onEachDatabase(t, func(_ *testing.T, l sharedList) {
		api := l.openAPI(shopIssuer)
		backOffice := l.openAPI(token.TrustedIssuer{Issuer: "shop", ClientClaim: "added"})
		l.awaitRow("shop", "claims LIKE '%added%' AND claims LIKE '%device%'")

		l.do(backOffice.LogoutToken, l.mint("shop", "ada"))
		l.await(api, l.mint("shop", "ada"), token.ErrRevoked)
	})
}

func TestScriptsDoNotChangeHowAStandbysFollowersJudge(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, l sharedList) {
		l.openAPI(onlySecret) // This back office has recorded its row before the login service's first follower.
		datedByLogin := token.TrustedIssuer{Issuer: "shop", AuthTime: true}
		login := l.openParent(guard.Config{Lifetime: 24 * time.Hour, Issuer: datedByLogin})
		l.awaitRow("shop", "claims LIKE '%parent%'")
		loggedIn := time.Now().Unix() - 600
		l.do(login.LogoutUser, "ada")
		login.Close()

		// With the login service's environment, a program offers its settings before Open returns.
		other := token.TrustedIssuer{Issuer: "shop", IssuedAtOffset: time.Minute}
		cfg := guard.Config{Lifetime: time.Hour, Issuer: other, DB: l.db}
		l.do(openGuard(t, auto.Open, cfg, l.env(freePorts(t, 1)[0])).Suspend, "eve")
		l.do(l.openAPI(other).Suspend, "eve")
		l.awaitRow("shop", "claims NOT LIKE '%offset%'")

		now := time.Now().Unix()
		renewed := signAtLogin(t, jwt.MapClaims{
			"iss": "shop", "sub": "ada", "auth_time": loggedIn, "iat": now, "exp": now + 3600,
		})
		l.await(l.followStandby(), renewed, token.ErrRevoked)
	})
}

func TestALoginServiceThatCallsOnlyMethodsReplacesItsRow(t *testing.T) {
	onEachDatabase(t, func(_ *testing.T, l sharedList) {
		backdated := token.TrustedIssuer{IssuedAtOffset: time.Minute}
		former := l.openParent(guard.Config{Lifetime: 2 * time.Hour, Issuer: backdated})
		l.awaitRow("app", "claims LIKE '%offset%'")
		former.Close()

		login := l.openParent(guard.Config{Lifetime: 24 * time.Hour})
		l.awaitRow("app", "claims NOT LIKE '%offset%' AND lifetime_ms = 86400000")
		raw := l.mint("", "ada")
		l.do(login.LogoutUser, "ada")
		l.await(l.followStandby(), raw, token.ErrRevoked)
	})
}

// The script's first read finds no API, and its second read fails. The first must not stand in for the second.
func TestScriptThatCannotReadTheSettings(t *testing.T) {
	t.Parallel()
	l := newSharedList(t, sqltest.Postgres)
	script := l.open(onlySecret)
	l.do(script.Suspend, "ada")
	keepsEarlyBans := shopIssuer
	keepsEarlyBans.IssuerAliases = []string{guard.DefaultIssuer}
	api := l.openAPI(keepsEarlyBans)

	migrations, err := database.Open(l.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer migrations.Close()
	migration, err := migrations.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := migration.ExecContext(t.Context(), "LOCK TABLE rescind_settings"); err != nil {
		t.Fatal(err)
	}

	fixtures.Eventually(t, "the ban's error names the cause", func() bool {
		err := script.Suspend(t.Context(), "eve")
		if err == nil {
			t.Fatal("the ban reports success")
		}
		return errors.Is(err, rescind.ErrUnavailable) && strings.Contains(fmt.Sprint(err), "could not read the replicas'")
	})

	if err := migration.Rollback(); err != nil {
		t.Fatal(err)
	}
	l.do(script.Suspend, "eve")
	l.await(api, l.mint("shop", "eve"), token.ErrSuspended)
}
