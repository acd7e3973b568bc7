package nodes

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/internal/database"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/internal/tokens/filing"
	"rescind/token"
)

var (
	onlySecret = token.TrustedIssuer{}
	onlyClaim  = token.TrustedIssuer{SessionClaim: "device"}
	shopIssuer = token.TrustedIssuer{Issuer: "shop", SessionClaim: "device"}
	blogIssuer = token.TrustedIssuer{Issuer: "blog", SessionClaim: "device"}
)

func TestScriptOrBackOfficeWithoutAName(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, l sharedList) {
		api := l.openAPI(shopIssuer)
		backOffice := l.open(onlyClaim)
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

		script, eve := l.open(onlySecret), l.mint("shop", "eve")
		l.do(script.LogoutUser, "eve")
		l.await(api, eve, token.ErrRevoked)
	})
}

func TestScriptThatIsRenamedBeforeItsAPI(t *testing.T) {
	onEachDatabase(t, func(_ *testing.T, l sharedList) {
		l.openAPI(token.TrustedIssuer{Issuer: "former"}).Close()
		worker := l.open(shopIssuer)
		l.wantIssuerError(worker.Suspend, "ada")
		worker.Close()

		api := l.openAPI(shopIssuer)
		worker = l.open(shopIssuer)
		l.banAndLift(worker, worker, api, "shop")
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
		l.do(script.ForceRefresh, "ada")
		l.await(api, tokens.AccessToken, token.ErrExpired)
		l.do(script.Forget, "ada")
		l.await(api, tokens.AccessToken, token.ErrRevoked)

		l = newSharedList(t, sqltest.Postgres) // Beside an API that has seen a token, a misspelt script would not start.
		l.open(token.TrustedIssuer{Issuer: "shop"})
		misspelt := managerOf(l.open(token.TrustedIssuer{Issuer: "shop/"}))
		l.wantIssuerError(misspelt.ForceRefresh, "ada")
	})
}

func TestScriptsKeepTwoApplicationsApart(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, l sharedList) {
		shop := l.openAPI(shopIssuer)
		l.do(shop.Suspend, "banned")

		declared := l.env("")
		declared["RESCIND_TOKENS_CHANGE_UNTIL"] = time.Now().Add(time.Hour).Format(time.RFC3339)
		blog := openGuard(t, sqlguard.Open, guard.Config{Issuer: blogIssuer, Lifetime: 24 * time.Hour, DB: l.db}, declared)
		l.await(blog, l.mint("blog", "banned"), nil)
		l.do(blog.Suspend, "1")

		worker := l.open(blogIssuer)
		l.do(worker.Suspend, "2")
		l.do(worker.Reinstate, "banned")
		l.await(blog, l.mint("blog", "2"), token.ErrSuspended)
		blog.Close() // As long as its change is declared, it retires the other name again.

		fixtures.Eventually(t, "the running replica has taken its name back", func() bool {
			return filing.Read(shop.Node().(filing.Holder)).IsActive("shop")
		})
		shop = l.openAPI(shopIssuer) // A new replica has all records.
		l.await(shop, l.mint("shop", "banned"), token.ErrSuspended)
		l.await(shop, l.mint("shop", "1"), nil)
		l.await(shop, l.mint("shop", "2"), nil)

		l.do(shop.Suspend, "3")
		wantNoStart(t, sqlguard.Open, guard.Config{Lifetime: 24 * time.Hour, DB: l.db}, l.env(""), `"app" is new`)
	})
}

func TestScriptRemovesNoRecordedSetting(t *testing.T) {
	onEachDatabase(t, func(_ *testing.T, l sharedList) {
		withWindow, withClient := shopIssuer, shopIssuer
		withWindow.RefreshWindow = time.Hour
		withClient.ClientClaim = "added"
		api := l.openAPI(withWindow)
		backOffice := l.openAPI(withClient)
		l.awaitRow("shop", "claims LIKE '%added%' AND claims LIKE '%window%'")

		ada := l.mint("shop", "ada")
		l.do(backOffice.LogoutToken, ada)
		l.await(api, ada, token.ErrRevoked)
	})
}

func TestScriptsDoNotChangeHowAStandbysFollowersJudge(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, l sharedList) {
		l.open(onlySecret) // This back office has recorded its row before the login service's first follower.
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
	api := l.openAPI(shopIssuer)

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

	// The script also reads in the background, so it may have found the API just before the lock.
	if err := script.Suspend(t.Context(), "eve"); err == nil {
		l.await(api, l.mint("shop", "eve"), token.ErrSuspended)
	} else if token.Status(err) != http.StatusServiceUnavailable {
		t.Fatalf("the ban returns %v", err)
	}

	if err := migration.Rollback(); err != nil {
		t.Fatal(err)
	}
	l.do(script.Suspend, "eve")
	l.await(api, l.mint("shop", "eve"), token.ErrSuspended)
}
