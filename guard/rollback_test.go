package guard_test

// These tests take ordinary releases forward and back. Package histories plays random histories of them.

import (
	"log/slog"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/sqlmodel"
	"rescind/token"
)

const changeUntil = "RESCIND_TOKENS_CHANGE_UNTIL"

func withSessionClaim(cfg guard.Config, claim string) guard.Config {
	cfg.Issuer.SessionClaim = claim
	return cfg
}

func withSecrets(cfg guard.Config, signing []byte, others ...[]byte) guard.Config {
	cfg.Secret = signing
	cfg.OtherSecrets = others
	return cfg
}

// onGossipGuard returns l with programs that import package gossipguard.
func (l sharedList) onGossipGuard() sharedList {
	l.importsGossipGuard = true
	return l
}

// banAsEarlierRelease leaves a ban under a name that the list does not state.
func (l sharedList) banAsEarlierRelease(name, user string) {
	cfg := cluster.Config{
		Name:        "earlier",
		SQL:         l.database.Connect(l).DB,
		MaxLifetime: lifetime,
		Logger:      slog.New(slog.DiscardHandler),
	}
	node := must(cluster.Open(l.Context(), must(cfg.WithStoredKey(l.Context()))))
	defer node.Close()
	must(node.Suspend(l.Context(), rescind.Suspension{Issuer: name, Subject: user}, rescind.AckDefault))
}

func TestTheRollbackOfAnAddedClaimFailsItsStart(t *testing.T) {
	for field, added := range map[string]guard.Config{
		"UserClaim":    {UserClaim: "id"},
		"SessionClaim": withSessionClaim(guard.Config{}, "id"),
	} {
		t.Run(field, func(t *testing.T) {
			withSharedList(t, func(l sharedList) {
				l.serve(guard.Config{}, "").Close()
				api := l.serve(added, "")
				api.ban("eve")
				wantErr(l.T, api.LogoutToken(l.Context(), tokenOf("", "bob")), nil)

				for _, l := range []sharedList{l, l.onGossipGuard()} {
					l.wantRefusal(guard.Config{}, field, `use "id"`, changeUntil)
				}
				_, err := guard.New(l.Context(), api.Node(), guard.Config{Secret: secret, Lifetime: lifetime})
				wantText(l.T, err, field)

				l.serve(added, "").want("", "eve", token.ErrSuspended)
				l.serve(declared(guard.Config{}), "")
			})
		})
	}
}

// The API's rollback imports gossipguard, so a program on sqlguard can only be a script.
func TestAScriptStillBansAfterTheAPIHasAddedAClaim(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		gossiping := l.onGossipGuard()
		gossiping.serve(guard.Config{}, "").Close()
		api := gossiping.serve(guard.Config{UserClaim: "id"}, "")
		api.ban("eve")

		l.start(guard.Config{}).ban("bob")
		api.want("", "bob", token.ErrSuspended)
		gossiping.wantRefusal(guard.Config{}, "UserClaim")
	})
}

func TestASecondServiceOnSQLGuardIsNoScript(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		gossiping := l.onGossipGuard()
		gossiping.serve(guard.Config{}, "").Close()
		l.serve(guard.Config{}, "").Close()
		gossiping.serve(guard.Config{UserClaim: "id"}, "").ban("eve")
		l.wantRefusal(guard.Config{}, "UserClaim")
	})
}

func TestAServiceOnSQLGuardThatHasAdoptedItsNameIsNoScript(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		gossiping := l.onGossipGuard()
		gossiping.serve(namedAs("shop"), "shop")
		l.serve(guard.Config{}, "shop").Close()
		gossiping.serve(withUserClaim(namedAs("shop"), "id"), "shop").ban("eve")
		l.wantRefusal(guard.Config{}, "UserClaim")
	})
}

func TestAGuardThatHasAdoptedItsNameStatesItsFirstWindow(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		api := l.serve(namedAs("shop"), "shop")
		var withWindow guard.Config
		withWindow.Issuer.RefreshWindow = 20 * time.Minute
		l.serve(withWindow, "shop")

		time.Sleep(2 * time.Second)
		if !api.Verifier().NameKeeper().HasWindow("shop") {
			l.Error("the API does not know of the window, so its logouts end at exp")
		}
	})
}

func TestAnIdleApplicationCanScaleUpSoonAfterAnotherHasJoined(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(namedAs("shop"), "shop").ban("eve")
		time.Sleep(10 * time.Minute)
		l.serve(declared(namedAs("blog")), "blog")
		l.serve(namedAs("shop"), "shop").want("shop", "eve", token.ErrSuspended)
	})
}

// No value fits both names, so advice to use the other name's value would lead in a circle.
func TestARollbackWithAnAliasIsNotSentFromOneClaimToTheOther(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		old := l.serve(withUserClaim(namedAs("old"), "id"), "old")
		old.ban("eve")
		old.Close()
		l.serve(declared(withUserClaim(namedAs("new"), "uid or id")), "new").ban("bob")
		time.Sleep(2 * time.Minute)

		l.wantRefusal(withUserClaim(namedAs("old", "new"), "id"), "need different values", changeUntil)
	})
}

func TestOnlyAScriptOnSQLGuardMayLackTheClaims(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(namedAs("shop"), "shop").Close()
		api := l.serve(withSessionClaim(withUserClaim(namedAs("shop"), "id"), "id"), "shop")
		api.ban("eve")

		l.start(guard.Config{}).ban("bob")
		api.want("shop", "bob", token.ErrSuspended)
		l.onGossipGuard().wantRefusal(guard.Config{}, "UserClaim")
		l.wantRefusal(guard.Config{UserClaim: "id"}, "SessionClaim")
	})
}

func TestAnUpgradeThatChangesANameOrAClaimFailsItsStart(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.banAsEarlierRelease("shop", "eve")
		l.recordAsEarlierRelease("shop", `{"subject_claim": "id"}`)

		l.wantRefusal(withUserClaim(namedAs("store"), "id"), `"store" is new`, `the name "shop"`)
		l.wantRefusal(withUserClaim(namedAs("shop"), "uid"), "UserClaim", `use "id"`)
		l.wantRefusal(namedAs("shop"), "UserClaim", `use "id"`)
		l.serve(withUserClaim(namedAs("store", "shop"), "id"), "store").want("store", "eve", token.ErrSuspended)
	})
}

func TestTheRowOfAnApplicationCountsAfterAnotherHasBeenUpgraded(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.banAsEarlierRelease("blog", "eve")
		l.recordAsEarlierRelease("blog", `{"subject_claim": "id"}`)
		l.recordAsEarlierRelease("shop", "{}")
		l.serve(namedAs("shop"), "shop")
		l.wantRefusal(withUserClaim(namedAs("blog"), "uid"), "UserClaim")
	})
}

func TestAnUpgradedProgramWithRecordsNeedsNoRow(t *testing.T) {
	for name, otherRows := range map[string][]string{"alone": nil, "beside another application": {"blog"}} {
		t.Run(name, func(t *testing.T) {
			withSharedList(t, func(l sharedList) {
				l.banAsEarlierRelease("shop", "eve")
				for _, other := range otherRows {
					l.banAsEarlierRelease(other, "bob")
					l.recordAsEarlierRelease(other, "{}")
				}
				l.wantRefusal(namedAs("store"), `"store" is new`, changeUntil)
				l.serve(namedAs("shop"), "shop").want("shop", "eve", token.ErrSuspended)
			})
		})
	}
}

func TestTheRollbackOfADeclaredMoveFailsItsStart(t *testing.T) {
	for name, begin := range map[string]func(sharedList){
		"from a statement": func(l sharedList) {
			old := l.serve(namedAs("old"), "old")
			old.ban("eve")
			old.Close()
		},
		"from a row": func(l sharedList) {
			l.banAsEarlierRelease("old", "eve")
			l.recordAsEarlierRelease("old", "{}")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSharedList(t, func(l sharedList) {
				begin(l)
				l.serve(declared(namedAs("new")), "new").ban("bob")
				time.Sleep(2 * time.Minute)

				l.wantRefusal(namedAs("old"), `replaced it by the name "new"`, "IssuerAliases", changeUntil)
				back := l.serve(namedAs("old", "new"), "old")
				back.want("old", "eve", token.ErrSuspended)
				back.want("old", "bob", token.ErrSuspended)
			})
		})
	}
}

func TestAnApplicationThatWasDownWhileAnotherJoinedDeclaresItsReturn(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		shop := l.serve(namedAs("shop"), "shop")
		shop.ban("eve")
		shop.Close()
		blog := l.serve(declared(namedAs("blog")), "blog")
		blog.ban("bob")
		time.Sleep(2 * time.Minute)

		l.wantRefusal(namedAs("shop"), "a separate application that was down", changeUntil)
		shop = l.serve(declared(namedAs("shop")), "shop")
		time.Sleep(3 * time.Minute)
		shop.want("shop", "eve", token.ErrSuspended)
		shop.want("shop", "bob", nil)
		l.serve(namedAs("blog"), "blog").want("blog", "bob", token.ErrSuspended)
	})
}

var shopWithWindow = guard.Config{Issuer: token.TrustedIssuer{Issuer: "shop", RefreshWindow: 6 * time.Hour}}

func TestAServiceThatIsUpgradedFirstKeepsTheWindowOfItsAPI(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.banAsEarlierRelease("shop", "eve")
		l.recordAsEarlierRelease("shop", `{"refresh_window_ns": 21600000000000}`)
		time.Sleep(time.Second)
		idle := tokenOf("shop", "ada")
		time.Sleep(2 * time.Hour)

		l.serve(namedAs("shop"), "shop")
		wantErr(l.T, errOf(l.serve(shopWithWindow, "shop").CheckRefresh(l.Context(), idle)), nil)
	})
}

func TestAnUpgradeThatSetsAWindowRevivesNoToken(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.banAsEarlierRelease("shop", "eve")
		l.recordAsEarlierRelease("shop", "{}")
		time.Sleep(time.Second)
		expired := tokenOf("shop", "ada") // The record of its logout would have expired with it.
		time.Sleep(2 * time.Hour)

		for range 2 {
			api := l.start(shopWithWindow)
			wantErr(l.T, errOf(api.CheckRefresh(l.Context(), expired)), token.ErrExpired)
			api.Close()
		}
	})
}

func TestALogoutAfterTheRollbackOfAWindowOutlastsThatWindow(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(shopWithWindow, "shop").Close()
		back := l.serve(namedAs("shop"), "shop")
		ended := mint(claims{"iss": "shop", "sub": "ada", "jti": "ended"})
		wantErr(l.T, back.LogoutToken(l.Context(), ended), nil)
		back.Close()

		time.Sleep(2 * time.Hour)
		wantErr(l.T, errOf(l.start(shopWithWindow).CheckRefresh(l.Context(), ended)), token.ErrRevoked)
	})
}

// wantSigned is want for a token that is signed with the second secret.
func (p program) wantSigned(user string, target error) {
	p.t.Helper()
	raw := mintWith(jwt.SigningMethodHS256, secondSecret, claims{"iss": "shop", "sub": user})
	wantErr(p.t, errOf(p.Check(p.t.Context(), raw)), target)
}

// rotated returns cfg with the secrets of each rollout of a rotation.
func rotated(cfg guard.Config) []guard.Config {
	return []guard.Config{
		withSecrets(cfg, secret, secondSecret), withSecrets(cfg, secondSecret, secret), withSecrets(cfg, secondSecret),
	}
}

func TestAGuardKeepsAnAdoptedNameThroughARotation(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		named := l.serve(namedAs("shop"), "shop") // No program with this name runs again.
		named.ban("eve")
		named.Close()

		api := l.serve(guard.Config{}, "shop")
		for _, cfg := range rotated(guard.Config{}) {
			next := l.start(cfg)
			api.Close()
			api = next
			api.wantSigned("ada", nil)
			api.wantSigned("eve", token.ErrSuspended)
		}
	})
}

func TestAScriptFollowsTheRotationOfAnAPIThatSeesNoToken(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		api := l.serve(namedAs("shop"), "shop")
		for _, cfg := range rotated(namedAs("shop")) {
			next := l.start(cfg)
			api.Close()
			api = next
		}
		l.start(withSecondSecret(guard.Config{})).ban("eve")
		api.wantSigned("eve", token.ErrSuspended)
	})
}

func TestAServiceWithoutANameMayReplaceALeakedSecretFirst(t *testing.T) {
	for name, banned := range map[string][]string{"with a ban": {"eve"}, "on an empty list": nil} {
		t.Run(name, func(t *testing.T) {
			withSharedList(t, func(l sharedList) {
				api, service := l.serve(namedAs("shop"), "shop"), l.serve(guard.Config{}, "shop")
				for _, user := range banned {
					api.ban(user)
				}
				api.Close()
				service.Close()

				service = l.start(withSecondSecret(guard.Config{}))
				service.wantSigned("ada", nil)
				time.Sleep(time.Second)
				api = l.start(withSecondSecret(namedAs("shop")))
				service.ban("bob")
				for _, user := range append(banned, "bob") {
					api.wantSigned(user, token.ErrSuspended)
					service.wantSigned(user, token.ErrSuspended)
				}
			})
		})
	}
}

func TestADeclaredApplicationWithAnotherSecretAdoptsNoName(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(namedAs("shop"), "shop").ban("eve")
		l.serve(guard.Config{}, "shop").Close()
		other := l.start(declared(withSecondSecret(guard.Config{})))
		raw := mintWith(jwt.SigningMethodHS256, secondSecret, claims{"sub": "eve"})
		wantErr(l.T, errOf(other.Check(l.Context(), raw)), nil)
	})
}

func TestAScriptFollowsTheRollbackOfAFirstName(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(namedAs("shop", "app"), "shop").ban("eve")
		api := l.serve(namedAs("", "shop"), "shop")

		script := l.start(guard.Config{})
		script.ban("bob")
		api.want("shop", "bob", token.ErrSuspended)
		wantErr(l.T, script.CheckUser("eve"), token.ErrSuspended)
	})
}

func TestASecondGuardNeedsTheSessionClaimBeforeTheFirstLogout(t *testing.T) {
	api := withSessionClaim(namedAs("shop"), "login")
	t.Run("it starts last", func(t *testing.T) {
		withSharedList(t, func(l sharedList) {
			running := l.serve(api, "shop")
			l.wantRefusal(namedAs("shop"), "SessionClaim", changeUntil)

			running.Close() // A claim without records may go if nobody else can use it.
			l.serve(namedAs("shop"), "shop")
			l.serve(namedAs("shop"), "shop")
		})
	})
	t.Run("it starts first", func(t *testing.T) {
		withSharedList(t, func(l sharedList) {
			second := l.start(namedAs("shop"))
			l.serve(api, "shop")
			raw := mint(claims{"iss": "shop", "sub": "ada", "login": "phone"})
			wantText(l.T, second.LogoutToken(l.Context(), raw), "SessionClaim")
		})
	})
}

func TestStagingOnACopyOfProductionDeclaresItsIssuer(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		production := l.serve(namedAs("shop"), "shop")
		production.ban("eve")
		staging := sharedList{T: l.T, database: new(sqlmodel.Database)}
		staging.database.Restore(l.database.Dump())

		staging.wantRefusal(namedAs("staging"), `"staging" is new`, changeUntil)
		staging.serve(declared(namedAs("staging")), "staging").Close()
		time.Sleep(2 * time.Minute)
		staging.serve(namedAs("staging"), "staging")
		production.want("shop", "eve", token.ErrSuspended)
	})
}

func TestTheRollbackOfARenameNeedsTheNewNameWhileItsReplicasRun(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(namedAs("old"), "old").ban("eve")
		renamed := l.serve(namedAs("new", "old"), "new")
		l.wantRefusal(namedAs("old"), `the name "new"`, "IssuerAliases")
		renamed.want("new", "eve", token.ErrSuspended)
	})
}

func TestALoneRollbackGivesTheNewNameUp(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(namedAs("new", "old"), "new").Close()
		l.serve(namedAs("old"), "old").ban("eve")
		l.wantRefusal(namedAs("new"), `the name "old"`)
	})
}

func TestADeclarationLetsNoServiceOfTheAPIFileUnderTheDefaultName(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		l.serve(namedAs("old"), "old").ban("eve")
		l.serve(declared(namedAs("new")), "new")
		time.Sleep(30 * time.Second) // The former replica takes its name back.
		l.wantRefusal(declared(guard.Config{}), "cannot adopt a name", "Issuer.Issuer")
	})
}

func TestARunningServiceAdoptsANewNameWithinSeconds(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		service := l.serve(guard.Config{}, "")
		time.Sleep(70 * time.Second)
		api := l.serve(namedAs("shop", "app"), "shop")
		api.ban("eve")
		time.Sleep(time.Second)
		service.want("", "eve", token.ErrSuspended)
	})
}

func TestAServiceAdoptsADeclaredFirstNameWithAnotherClaim(t *testing.T) {
	withSharedList(t, func(l sharedList) {
		api := l.serve(guard.Config{UserClaim: "id"}, "")
		api.ban("eve")
		api.Close()

		l.serve(declared(withUserClaim(namedAs("shop"), "sid")), "shop").ban("phone of bob")
		l.serve(guard.Config{UserClaim: "sid"}, "shop").want("shop", "bob", token.ErrSuspended)
	})
}
