package bans

// In these tests, a program joins a list whose other programs have other settings.

import (
	"crypto"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/internal/client"
	"rescind/guard"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

func TestAKeyPairOrANewAddressNeedsTheFormerName(t *testing.T) {
	t.Parallel()
	const first, second = "https://login.example", "https://id.example"
	public, private, err := ed25519.GenerateKey(nil)
	launch.Must(t, err)

	onEachDatabase(t, func(s *site) {
		open := func(name string, aliases ...string) (*guard.Guard, error) {
			cfg := configOf(s.T, s.db, settings{})
			cfg.Secret = nil
			cfg.Issuer = token.TrustedIssuer{
				Issuer:        name,
				IssuerAliases: aliases,
				Algorithms:    []string{"EdDSA"},
				PublicKeys:    []crypto.PublicKey{public},
			}
			return sqlguard.Open(s.Context(), cfg)
		}
		wantRefusal := func(name string, aliases ...string) {
			g, err := open(name, aliases...)
			if err == nil {
				g.Close()
			}
			if !strings.Contains(fmt.Sprint(err), "guard.Config.Issuer.IssuerAliases") {
				s.Fatalf("with the name %s and the aliases %q, the start returns %v", name, aliases, err)
			}
		}
		wantBanned := func(g *guard.Guard, iss, user string) {
			claims := jwt.MapClaims{
				"iss": iss, "sub": user, "sid": "phone", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
			}
			raw, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(private)
			launch.Must(s, err)
			fixtures.Eventually(s, user+" is banned", func() bool {
				_, err := g.Check(s.Context(), raw)
				return errors.Is(err, token.ErrSuspended)
			})
		}

		api := s.serving(s.launchMember(unnamed, false), unnamed)
		s.ban(api, "eve")
		api.stop()
		wantRefusal(first)

		g, err := open(first, guard.DefaultIssuer)
		launch.Must(s, err)
		wantBanned(g, first, "eve")
		launch.Must(s, fixtures.UntilConfirmed(func() error { return g.Suspend(s.Context(), "bob") }))
		launch.Must(s, g.Close())
		wantRefusal(second)
		wantRefusal(second, first)
		wantRefusal(second, guard.DefaultIssuer)

		g, err = open(second, first, guard.DefaultIssuer)
		launch.Must(s, err)
		defer g.Close()
		wantBanned(g, second, "eve")
		wantBanned(g, second, "bob")
	})
}

func TestAServerFollowsOnlyWithItsParentsNameAndClaim(t *testing.T) {
	t.Parallel()
	s := newSiteOn(t, sqltest.Postgres)
	own := shop.withUserClaim("uid")
	parent := s.serving(s.launchMember(own, false, s.asParent()...), own)
	follow := func(as settings) func() *program {
		return func() *program { return s.serve(s.serverSettings(as), s.asFollower()...) }
	}

	s.wantRefusal(follow(shop), "subject-claim")
	s.wantRefusal(follow(shop.withUserClaim("email")), "subject-claim")
	s.wantRefusal(follow(blog.withUserClaim("uid")), `the name "shop"`)

	follower := s.serving(follow(own)(), own)
	s.ban(parent, "eve")
	s.awaitBanned(follower, own, "eve")
}

func TestAFollowerWithoutANameKeepsItsParentsTwoIssuersApart(t *testing.T) {
	t.Parallel()
	s := newSiteOn(t, sqltest.Postgres)
	parent := s.serve(s.serverSettings(shop, blog), append(s.inDatabase(), s.asParent()...)...)
	s.serving(parent, shop)
	s.mustCommand("suspend", "eve", "--iss", "shop")

	follower := s.serving(s.launchFollower(unnamed), shop)
	s.mustCommand("suspend", "bob", "--iss", "blog")
	s.awaitBanned(follower, shop, "eve")
	s.awaitBanned(follower, blog, "bob")
	s.awaitValid(follower, blog, "eve")
	s.awaitValid(follower, shop, "bob")

	// The follower cannot know whose user a ban means.
	if r := s.do(methodsOf(func() *program { return follower }, "the follower", ""), ban, "ada"); r.isSuccess {
		s.Error("the follower's ban succeeds")
	}

	ada := blog.token("ada")
	if w := send(follower.routes, "POST /logout", ada, ""); isSuccess(w.Code) {
		fixtures.Eventually(s, "the parent refuses the token that the follower has logged out", func() bool {
			return send(parent.routes, "GET /v1/check", ada, "").Code == http.StatusUnauthorized
		})
	}
}

// checkConfig runs 'rescind config check' for a server with the database.
func (s *site) checkConfig(file string) launch.Result {
	cmd := exec.Command(launch.Rescind(s), "config", "check", "--config", file)
	cmd.Env = s.inDatabase()
	return launch.Try(s, cmd)
}

func TestAServerBesideGuardsWithOnlyASecretNeedsTheirName(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(s *site) {
		api := s.serving(s.launchMember(unnamed, false), unnamed)
		s.ban(api, "eve")

		file := s.serverSettings(shop)
		s.wantRefusal(func() *program { return s.serve(file, s.inDatabase()...) }, `"app"`)
		if got := s.checkConfig(file); got.Code != client.ExitUsage || !strings.Contains(got.Output(), `"app"`) {
			s.Errorf("config check ends with %+v", got)
		}

		file = s.serverSettings(settings{name: guard.DefaultIssuer, alias: "shop", secret: sharedSecret})
		if got := s.checkConfig(file); got.Code != client.ExitOK {
			s.Errorf("with the guards' name, config check ends with %+v", got)
		}
		server := s.started(s.serve(file, s.inDatabase()...))
		s.awaitBanned(server, shop, "eve")
		s.ban(server, "bob")
		s.awaitBanned(api, unnamed, "bob")
		s.started(s.launchMember(unnamed, false))
	})
}

func TestAServerThatStartsBeforeTheGuardsFirstTokenDoesNotStartAgain(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(s *site) {
		api := s.started(s.launchMember(unnamed, false))
		file := s.serverSettings(shop)
		server := s.started(s.serve(file, s.inDatabase()...))
		s.awaitRow("shop", "true")

		s.awaitValid(api, unnamed, "ada")
		s.ban(api, "eve")
		fixtures.Eventually(s, "the server has read the ban", func() bool {
			question := `{"sub": "eve", "iss": "app"}`
			isRead := replyOf(send(server.admin, "POST /v1/explain", adminToken, question)).saysSuspended()
			return isRead || server.process.HasExited()
		})
		if w := send(server.routes, "GET /v1/check", shop.token("eve"), ""); isSuccess(w.Code) {
			s.Error("the server accepts the banned user")
		}
		server.process.Kill()

		s.wantRefusal(func() *program { return s.serve(file, s.inDatabase()...) }, `"app"`)
		if got := s.checkConfig(file); got.Code != client.ExitUsage {
			s.Errorf("config check ends with %+v", got)
		}
	})
}

func TestAScriptWithAClaimThatTheAPILacksStoresNothing(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(s *site) {
		api := s.serving(s.launchMember(shop, false), shop)
		s.ban(api, "bob")
		for _, own := range []settings{shop, unnamed} {
			got := s.runScript(own.withUserClaim("uid"), false, "ban", "eve")
			if got.Code == 0 || !strings.Contains(got.Output(), "guard.Config.UserClaim") {
				s.Errorf("the script with the name %q ends with %+v", own.name, got)
			}
		}
		api.stop()

		api = s.started(s.launchMember(shop, false))
		s.awaitBanned(api, shop, "bob")
		s.awaitValid(api, shop, "eve")
	})
}

func TestAScriptWithOnlyTheSecretBansBesideAnAPIWithAUserClaim(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(s *site) {
		own := unnamed.withUserClaim("uid")
		api := s.serving(s.launchMember(own, false), own)
		s.call(api, "POST /everywhere/ada", "")

		for _, user := range []string{"eve", "bob"} {
			if output := s.mustRunScript(unnamed, false, "ban", user); strings.Contains(output, "WARN") {
				s.Errorf("the script warns: %s", output)
			}
			s.awaitBanned(api, own, user)
		}
		api.stop()

		s.mustRunScript(unnamed, false, "reinstate", "bob")
		api = s.started(s.launchMember(own, false))
		s.awaitBanned(api, own, "eve")
		s.awaitValid(api, own, "bob")
	})
}

func TestACommandWithAFormerNameActsUnderThePresentOne(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(s *site) {
		store := settings{name: "store", secret: sharedSecret}
		s.serving(s.launchMember(shop, false), shop).stop()
		s.serving(s.launchMember(store.withAlias("shop"), false), store).stop()
		s.mustCommand("suspend", "eve", "--iss", "shop")

		// The former name has no records, so its alias can go.
		api := s.serving(s.launchMember(store, false), store)
		s.awaitBanned(api, store, "eve")
		s.mustCommand("suspend", "bob", "--iss", "shop")
		s.awaitBanned(api, store, "bob")
		s.mustCommand("reinstate", "eve", "--iss", "shop")
		s.awaitValid(api, store, "eve")
	})
}

func TestRunsOfTestsWithAMockProviderEachNeedTheirOwnList(t *testing.T) {
	t.Parallel()
	s := newSiteOn(t, sqltest.Postgres)
	first := settings{name: "http://127.0.0.1:40001", secret: sharedSecret}
	second := settings{name: "http://127.0.0.1:40002", secret: sharedSecret}
	run := s.serving(s.launchMember(first, false), first)
	s.ban(run, "eve")
	run.stop()

	s.wantRefusal(func() *program { return s.launchMember(second, false) }, "RESCIND_CLUSTER_NAME")
	s.serving(s.launchMember(second, false, "RESCIND_CLUSTER_NAME=run-2"), second)
}
