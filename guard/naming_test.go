package guard_test

// These tests run real members on a model of the database. Package e2e/bans uses real databases and processes.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/guard/internal/member"
	"rescind/guard/internal/opening"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/sqlmodel"
	"rescind/internal/tokens/filing"
	"rescind/internal/tokens/sessiontoken"
	"rescind/rescindtest"
	"rescind/token"
)

var secondSecret = []byte("Zr4Tq9WmB2xKc7HnV5yLd8JfP3sGa6Eu1NoXiC0tbQ7k")

// sharedList is one database, and the programs that use it.
type sharedList struct {
	*testing.T
	database *sqlmodel.Database

	importsGossipGuard bool // Otherwise the programs import sqlguard.
}

// program is a guard on a sharedList.
type program struct {
	*guard.Guard
	t      *testing.T
	client *sqlmodel.Client
	log    *sharedLog
}

func withSharedList(t *testing.T, test func(sharedList)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(sharedList{T: t, database: new(sqlmodel.Database)}) })
}

func namedAs(name string, aliases ...string) guard.Config {
	return guard.Config{Issuer: token.TrustedIssuer{Issuer: name, IssuerAliases: aliases}}
}

func withUserClaim(cfg guard.Config, claim string) guard.Config {
	cfg.UserClaim = claim
	return cfg
}

func withSecondSecret(cfg guard.Config) guard.Config {
	cfg.Secret = secondSecret
	return cfg
}

// declared declares a change for the next minute.
func declared(cfg guard.Config) guard.Config {
	values := map[string]string{"RESCIND_TOKENS_CHANGE_UNTIL": time.Now().Add(time.Minute).Format(time.RFC3339)}
	cfg.Getenv = func(name string) string { return values[name] }
	return cfg
}

func (l sharedList) try(cfg guard.Config) (program, error) {
	p := program{t: l.T, client: l.database.Connect(l), log: new(sharedLog)}
	if cfg.Secret == nil {
		cfg.Secret = secret
	}
	if cfg.Getenv == nil {
		cfg.Getenv = func(string) string { return "" }
	}
	cfg.Lifetime = lifetime
	cfg.DB = p.client.DB
	cfg.Logger = slog.New(slog.NewTextHandler(p.log, &slog.HandlerOptions{Level: slog.LevelWarn}))

	open := sqlguard.Open
	if l.importsGossipGuard {
		open = openLikeGossipGuard
	}

	var err error
	if p.Guard, err = open(l.Context(), cfg); err == nil {
		l.Cleanup(func() { p.Close() })
	}
	time.Sleep(time.Second) // A new list refuses the tokens of its first second.
	return p, err
}

// openLikeGossipGuard opens a member as gossipguard does without gossip. An import of that package here would add its
// modules to the go.sum of every application. Package histories uses the real one.
func openLikeGossipGuard(ctx context.Context, cfg guard.Config) (*guard.Guard, error) {
	app, cfg := opening.Split(cfg)
	describe := func() (cluster.Config, error) {
		return cluster.Config{
			Name: opening.UniqueName(), SQL: app.DB, MaxLifetime: app.Lifetime, RememberLifetime: true,
			TokenSecrets: app.Secrets, Issuers: []string{app.Issuer}, Logger: app.Logger,
		}, nil
	}
	return member.Kind{Package: "gossipguard", Describe: describe}.Open(ctx, cfg)
}

func (l sharedList) start(cfg guard.Config) program {
	l.Helper()
	p, err := l.try(cfg)
	if err != nil {
		l.Fatal(err)
	}
	return p
}

// serve starts a program, and lets it check a token with this iss.
func (l sharedList) serve(cfg guard.Config, iss string) program {
	l.Helper()
	p := l.start(cfg)
	p.want(iss, "first", nil)
	time.Sleep(time.Second)
	return p
}

func (l sharedList) wantRefusal(cfg guard.Config, parts ...string) {
	l.Helper()
	for range 2 { // A refused start must leave nothing that lets the next one pass.
		_, err := l.try(cfg)
		for _, part := range parts {
			if !strings.Contains(fmt.Sprint(err), part) {
				l.Fatalf("the start returns %v, want an error with %q", err, part)
			}
		}
	}
}

// recordAsEarlierRelease leaves the row of a program of release 0.14 that has checked tokens.
func (l sharedList) recordAsEarlierRelease(name, settings string) {
	const insert = "INSERT INTO rescind_settings (cluster, issuer, lifetime_ms, fingerprints, claims) " +
		"VALUES ($1, $2, $3, $4, $5)"
	must(l.database.Connect(l).DB.Exec(insert, "rescind", name, lifetime.Milliseconds(), int64(0), settings))
}

func tokenOf(iss, user string) string {
	all := claims{"sub": user, "id": user, "sid": "phone of " + user}
	if iss != "" {
		all["iss"] = iss
	}
	return mint(all)
}

func (p program) want(iss, user string, target error) {
	p.t.Helper()
	wantErr(p.t, errOf(p.Check(p.t.Context(), tokenOf(iss, user))), target)
}

func (p program) ban(user string) {
	p.t.Helper()
	wantErr(p.t, p.Suspend(p.t.Context(), user), nil)
}

func TestANewNameNeedsAnAliasWhileRecordsLive(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		api := l.serve(guard.Config{}, "")
		api.ban("eve")
		api.Close()

		l.wantRefusal(namedAs("shop"), `"shop" is new`, `"app"`, "IssuerAliases", "RESCIND_TOKENS_CHANGE_UNTIL")
		l.wantRefusal(withSecondSecret(namedAs("shop")), `"shop" is new`)

		first := l.serve(namedAs("app", "shop"), "shop")
		second := l.serve(namedAs("shop", "app"), "shop")
		second.want("shop", "eve", token.ErrSuspended)
		second.ban("bob")
		first.want("shop", "bob", token.ErrSuspended)
		l.wantRefusal(namedAs("shop"), `under "app"`)
		l.wantRefusal(namedAs("app"), `under the name "shop"`)

		wantErr(l.T, second.Reinstate(l.Context(), "eve"), nil)
		first.Close()
		second.Close()
		time.Sleep(2 * lifetime)
		l.serve(namedAs("shop"), "shop").want("shop", "bob", token.ErrSuspended)
	})
}

func TestAClaimMayBeAddedButNotChanged(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		shop := namedAs("shop")
		old := l.serve(shop, "shop")
		old.ban("eve")
		l.serve(withUserClaim(shop, "id"), "shop").ban("bob")

		old.want("shop", "ada", nil)
		old.ban("joe")
		time.Sleep(2 * time.Minute)
		if log := old.log.take(); strings.Count(log, "would not start again") != 1 {
			l.Errorf("the replica that no longer fits has logged: %s", log)
		}

		l.wantRefusal(shop, "guard.Config.UserClaim")
		l.wantRefusal(withUserClaim(shop, "uid"), "guard.Config.UserClaim")
		l.serve(withUserClaim(shop, "id or uid"), "shop").want("shop", "eve", token.ErrSuspended)
	})
}

func TestAMemberStatesTheClaimByWhichItFiles(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		shop := namedAs("shop")
		api := l.serve(withUserClaim(shop, "id"), "shop")
		l.serve(declared(shop), "shop").Close()
		api.ban("eve")
		l.wantRefusal(shop, "guard.Config.UserClaim")
	})
}

func TestADeclaredChangeIsNeededOnce(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		old := l.serve(namedAs("old"), "old")
		old.ban("eve")

		script := l.start(namedAs("old"))
		l.start(declared(namedAs("new")))
		l.start(namedAs("new"))
		old.want("old", "ada", nil)
		old.Close()
		time.Sleep(2 * time.Minute)
		l.serve(namedAs("new"), "new").want("new", "eve", nil)

		wantText(l.T, script.Suspend(l.Context(), "bob"), `"old" is new to this list again`)
		l.wantRefusal(namedAs("old"), `"old" is new to this list again`)
	})
}

func TestARunningApplicationTakesItsRetiredNameBack(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		shop := l.serve(namedAs("shop"), "shop")
		l.wantRefusal(namedAs("blog"), `the name "shop"`, "RESCIND_CLUSTER_NAME")
		l.serve(declared(namedAs("blog")), "blog")

		time.Sleep(3 * time.Minute)
		l.start(namedAs("shop")).ban("eve")
		shop.want("shop", "eve", token.ErrSuspended)
		l.serve(namedAs("blog"), "blog").want("blog", "eve", nil)
	})
}

func TestADeclarationMayHaveTheFormThatDatePrints(t *testing.T) {
	until := time.Now().Add(time.Hour).Format("2006-01-02 15:04:05-0700")
	newGuard(t, rescindtest.NewNode(time.Now), guard.Config{Getenv: func(string) string { return until }})
}

func TestAWrongDeclarationFailsTheStart(t *testing.T) {
	for _, until := range []string{"tomorrow", time.Now().AddDate(0, 0, 8).Format(time.RFC3339)} {
		cfg := guard.Config{Secret: secret, Lifetime: lifetime, Getenv: func(string) string { return until }}
		_, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
		wantText(t, err, "RESCIND_TOKENS_CHANGE_UNTIL")
	}
}

func TestTheLaterOfTwoNewNamesGets503(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		blog := l.start(namedAs("blog"))
		l.serve(namedAs("shop"), "shop")

		blog.want("blog", "ada", token.ErrNotReady)
		want(l.T, call(blog.Ready, "/", ""), 503, "")
		want(l.T, call(blog.Logout, "/", tokenOf("blog", "ada")), 503, "")
		if log := blog.log.take(); !strings.Contains(log, `the name \"shop\"`) {
			l.Errorf("the log has: %s", log)
		}
		l.wantRefusal(namedAs("blog"), `"blog" is new`)
	})
}

func TestOnlyARealTokenStatesAName(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		cfg := namedAs("misspelt")
		cfg.Issuer.Audience = []string{"api"}
		p := l.start(cfg)
		for _, raw := range []string{
			"forged",
			mint(claims{"iss": "misspelt", "aud": "other", "sub": "ada"}),
			mint(claims{"iss": "misspelt", "aud": "api"}),
			mint(claims{"iss": "misspelt", "aud": "api", "sub": "ada", "sid": sessiontoken.TrialSession}),
		} {
			call(me(p.Guard), "/", raw)
		}
		time.Sleep(time.Minute)
		l.serve(namedAs("shop"), "shop")
	})
}

func TestAListWithoutRecordsAdmitsALoneMember(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		killed := l.serve(namedAs("http://localhost:8080"), "http://localhost:8080")
		l.wantRefusal(namedAs("http://localhost:9090"), "is new")
		killed.client.SetFaults(sqlmodel.Faults{IsDown: true})

		api := l.serve(namedAs("http://localhost:9090"), "http://localhost:9090")
		l.start(namedAs("http://localhost:9090")).ban("eve")
		api.want("http://localhost:9090", "eve", token.ErrSuspended)
		l.wantRefusal(namedAs("http://localhost:8080"), "is new")
	})
}

func TestTwoApplicationsOfAnEarlierReleaseKeepSharingAList(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.start(namedAs("shop")).Close()
		l.recordAsEarlierRelease("blog", "{}")
		l.serve(namedAs("shop"), "shop").ban("eve")

		l.start(namedAs("blog")).ban("bob")
		blog := l.serve(namedAs("blog"), "blog")
		blog.want("blog", "eve", nil)
		blog.want("blog", "bob", token.ErrSuspended)
	})
}

func TestAScriptWithOnlyTheSecretAdoptsTheName(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(namedAs("former"), "former").ban("joe")
		api := l.serve(namedAs("shop", "former"), "shop")

		script := l.start(guard.Config{})
		script.ban("eve")
		api.want("shop", "eve", token.ErrSuspended)
		wantErr(l.T, script.Reinstate(l.Context(), "joe"), nil)
		api.want("former", "joe", nil)

		_, hasCopy := script.Node().(interface {
			SuspendedUntil(issuer, subject string) (time.Time, bool)
		}).SuspendedUntil(guard.DefaultIssuer, "eve")
		if log := script.log.take(); hasCopy || log != "" {
			l.Errorf("the ban has a copy: %v; the script has logged: %s", hasCopy, log)
		}
		l.wantRefusal(withSecondSecret(guard.Config{}), `"app" is new`)
	})
}

func TestAScriptWithoutTheAPIsClaimOnlyBans(t *testing.T) {
	for _, name := range []string{"", "shop"} {
		t.Run("name="+name, func(t *testing.T) {
			withSharedList(t, func(l sharedList) {
				api := l.serve(withUserClaim(namedAs(name), "id"), name)
				for _, user := range []string{"eve", "bob"} {
					script := l.start(guard.Config{})
					script.ban(user)
					api.want(name, user, token.ErrSuspended)
					if log := script.log.take(); log != "" {
						l.Errorf("the script has logged: %s", log)
					}
					script.Close()
				}

				script := l.start(guard.Config{})
				script.want(name, "ada", token.ErrNotReady)
				want(l.T, call(script.LogoutEverywhere, "/", tokenOf(name, "ada")), 503, "")
				api.want(name, "ada", nil)
				l.wantRefusal(guard.Config{UserClaim: "email"}, "guard.Config.UserClaim")
			})
		})
	}
}

func TestAScriptWithOtherSettingsStoresNothing(t *testing.T) {
	for name, c := range map[string]struct {
		script     guard.Config
		isAPITried bool
		cure       string
	}{
		"a claim":                {script: withUserClaim(namedAs("shop"), "id"), isAPITried: true, cure: "UserClaim"},
		"a claim, before tokens": {script: withUserClaim(namedAs("shop"), "id"), cure: "UserClaim"},
		"a claim and no name":    {script: guard.Config{UserClaim: "id"}, isAPITried: true, cure: "UserClaim"},
		"a name, before tokens":  {script: namedAs("shoop"), cure: "their issuer's name"},
	} {
		t.Run(name, func(t *testing.T) {
			withSharedList(t, func(l sharedList) {
				if c.isAPITried {
					l.serve(namedAs("shop"), "shop")
				} else {
					l.start(namedAs("shop"))
				}

				script := l.start(c.script)
				err := script.Suspend(l.Context(), "eve")
				wantText(l.T, err, c.cure)
				if _, isInvalid := errors.AsType[*rescind.InvalidError](err); isInvalid || token.Status(err) != 503 {
					l.Errorf("the error %v is not the node's fault", err)
				}
				l.serve(namedAs("shop"), "shop").want("shop", "eve", nil)
			})
		})
	}
}

func TestAScriptWritesTheFirstStatementOfANewList(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		script := l.start(namedAs("shop"))
		script.ban("eve")
		script.Close()

		l.wantRefusal(namedAs("shoop"), `the name "shop"`)
		l.serve(withUserClaim(namedAs("shop"), "id"), "shop").want("shop", "eve", token.ErrSuspended)
	})
}

func TestAScriptMayUseAnAliasUntilItIsDropped(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(namedAs("old"), "old").Close()
		l.serve(namedAs("new", "old"), "new").Close()
		script := l.start(namedAs("old"))
		wantErr(l.T, script.LogoutUser(l.Context(), "eve"), nil)
		script.Close()

		time.Sleep(2 * lifetime)
		l.serve(namedAs("new"), "new").Close()
		wantText(l.T, l.start(namedAs("old")).Suspend(l.Context(), "eve"), "do not look up")
	})
}

func TestABackOfficeThatStartsBeforeItsAPIAdoptsTheNameLater(t *testing.T) {
	api := namedAs("shop")
	api.Issuer.AllowNoIss = true
	for name, act := range map[string]func(l sharedList, office, api program){
		"it bans": func(l sharedList, office, api program) { office.ban("eve") },
		"it checks a token, and bans": func(l sharedList, office, api program) {
			office.want("", "ada", nil)
			time.Sleep(time.Second)
			office.ban("eve")
		},
		"the API bans": func(l sharedList, office, api program) { api.ban("eve") },
	} {
		t.Run(name, func(t *testing.T) {
			withSharedList(t, func(l sharedList) {
				office := l.start(guard.Config{})
				api := l.start(api)
				act(l, office, api)
				for _, p := range []program{office, api} {
					p.want("", "eve", token.ErrSuspended)
					p.want("", "ada", nil)
				}
			})
		})
	}
}

func TestARunningBackOfficeFollowsARename(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(namedAs("old"), "old").Close()
		office := l.serve(guard.Config{}, "old")
		api := l.serve(namedAs("new", "old"), "old")
		api.ban("eve")

		time.Sleep(2 * time.Minute)
		office.want("old", "eve", token.ErrSuspended)
		office.ban("bob")
		api.want("new", "bob", token.ErrSuspended)
	})
}

func TestAScriptSparesTheApplicationThatHasTheDefaultName(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		other := l.start(withSecondSecret(guard.Config{}))
		other.ban("eve")
		time.Sleep(time.Minute) // Bans that end together count as copies.
		shop := l.serve(declared(namedAs("shop")), "shop")
		time.Sleep(2 * time.Minute)

		script := l.start(guard.Config{})
		script.ban("eve")
		shop.want("shop", "eve", token.ErrSuspended)
		wantErr(l.T, script.Reinstate(l.Context(), "eve"), nil)
		eve := rescind.Token{Issuer: guard.DefaultIssuer, Subject: "eve", IssuedAt: rescind.MillisOf(time.Now())}
		if verdict := other.Node().Check(eve); verdict != rescind.Revoked {
			l.Errorf("the other application's user is %v", verdict)
		}
	})
}

func TestTheFirstLogoutTakesEffectAtOnceInAnOutage(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		api := l.start(guard.Config{})
		api.client.SetFaults(sqlmodel.Faults{IsSilent: true})
		time.Sleep(5 * time.Second)

		ada := tokenOf("", "ada")
		go call(api.Logout, "/", ada)
		synctest.Wait()
		wantErr(l.T, errOf(api.Check(l.Context(), ada)), token.ErrRevoked)

		api.client.SetFaults(sqlmodel.Faults{})
		time.Sleep(time.Minute)
		l.wantRefusal(namedAs("shop"), "is new")
	})
}

func TestAFirstRefreshWindowRevivesNoToken(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		sessionless := func(user string) string { return mint(claims{"sub": user, "jti": user}) }
		api := l.start(guard.Config{})
		ended := sessionless("ada")
		wantErr(l.T, api.LogoutToken(l.Context(), ended), nil)
		api.Close()
		time.Sleep(2 * time.Hour)

		withWindow := guard.Config{Issuer: token.TrustedIssuer{RefreshWindow: 6 * time.Hour}}
		api = l.start(withWindow)
		later := sessionless("bob")
		wantErr(l.T, errOf(api.CheckRefresh(l.Context(), ended)), token.ErrExpired)
		api.Close()

		time.Sleep(2 * time.Hour)
		l.serve(guard.Config{}, "").Close() // A program that omits the window does not remove it.
		api = l.start(withWindow)
		wantErr(l.T, errOf(api.CheckRefresh(l.Context(), ended)), token.ErrExpired)
		wantErr(l.T, errOf(api.CheckRefresh(l.Context(), later)), nil)
	})
}

func TestARefreshWindowFromTheFirstStatementAppliesToEveryToken(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		withWindow := guard.Config{Issuer: token.TrustedIssuer{RefreshWindow: 6 * time.Hour}}
		l.start(withWindow).Close()
		idle := tokenOf("", "ada")
		time.Sleep(2 * time.Hour)
		for range 2 {
			api := l.serve(withWindow, "")
			wantErr(l.T, errOf(api.CheckRefresh(l.Context(), idle)), nil)
			api.Close()
		}
	})
}

func TestABackOfficeStatesNoNameWhileItCannotReadTheSettings(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		office := l.start(guard.Config{})
		api := l.start(namedAs("shop"))
		office.client.SetFaults(sqlmodel.Faults{IsDown: true})
		office.want("shop", "ada", nil)
		time.Sleep(5 * time.Second)
		office.client.SetFaults(sqlmodel.Faults{})

		time.Sleep(time.Minute)
		office.ban("eve")
		api.want("shop", "eve", token.ErrSuspended)
	})
}

func TestTwoApplicationsThatDeclareDoNotFightOverTheStatement(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		shop := l.serve(declared(namedAs("shop")), "shop")
		l.serve(declared(namedAs("blog")), "blog")
		time.Sleep(20 * time.Second)

		statement := filing.Read(shop.Node().(filing.Holder))
		settled := statement.Version()
		time.Sleep(20 * time.Second)
		if statement.Version() != settled {
			l.Error("the statement keeps changing")
		}

		time.Sleep(5 * time.Minute)
		if !statement.IsActive("shop") || !statement.IsActive("blog") {
			l.Error("a running application has lost its name")
		}
	})
}
