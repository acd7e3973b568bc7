package token_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/logout"
	"rescind/internal/tokens/issuernames"
	"rescind/rescindtest"
	"rescind/token"
)

// history is one list, and the process that uses it now. Each change of the issuers is a restart or a reload.
type history struct {
	*testing.T
	service
	node    *rescindtest.Node
	reloads bool
}

func atStartAndReload(t *testing.T, test func(*history)) {
	for _, reloads := range []bool{false, true} {
		t.Run(fmt.Sprint("reloads=", reloads), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(&history{T: t, node: rescindtest.NewNode(time.Now), reloads: reloads}) })
		})
	}
}

func entry(name string, aliases ...string) token.TrustedIssuer {
	return token.TrustedIssuer{
		Issuer: name, IssuerAliases: aliases, Algorithms: []string{"HS256"}, HS256Secret: namesSecret,
	}
}

func withOtherKey(entry token.TrustedIssuer) token.TrustedIssuer {
	entry.HS256Secret = []byte("Zr4Tq9WmB2xKc7HnV5yLd8JfP3sGa6Eu1NoXiC0t")
	return entry
}

func (h *history) change(entries ...token.TrustedIssuer) error {
	if h.reloads && h.Verifier != nil {
		return h.SetIssuers(entries)
	}

	if h.Verifier != nil {
		h.Verifier.NameKeeper().RenewLinks(h.Context())
	}

	log := slog.New(slog.DiscardHandler)
	v, err := token.NewVerifier(h.Context(), token.VerifierConfig{Checker: h.node, Issuers: entries, Logger: log})
	if err != nil {
		h.Fatal(err)
	}
	h.Cleanup(v.Close)
	v.NameKeeper().RequireNames(issuernames.Rules{})
	err = v.NameKeeper().CheckNames()
	if err == nil {
		h.service = service{v, logout.New(h.node, v, log)}
	}
	return err
}

func (h *history) use(entries ...token.TrustedIssuer) {
	h.Helper()
	if err := h.change(entries...); err != nil {
		h.Fatal(err)
	}
}

func (h *history) wantRefusal(cure string, entries ...token.TrustedIssuer) {
	h.Helper()
	for range 2 { // A refused attempt must leave nothing that lets the next one pass.
		if err := h.change(entries...); !strings.Contains(fmt.Sprint(err), cure) {
			h.Fatalf("got %v, want an error with %q", err, cure)
		}
	}
}

func (h *history) store(action logout.Action, scope rescind.Scope, issuer, id string) {
	h.Helper()
	time.Sleep(time.Second)
	key := rescind.Key{Scope: scope, Issuer: issuer, ID: id}
	h.do(h.T, logout.Target{Revocation: rescind.Revocation{Key: key}, Action: action})
}

func TestARenameNeedsAnAliasWhileRecordsLive(t *testing.T) {
	for _, scope := range []rescind.Scope{rescind.ScopeJTI, rescind.ScopeSID, rescind.ScopeSub, rescind.ScopeClientID} {
		atStartAndReload(t, func(h *history) {
			h.use(entry("first"))
			h.use(entry("old")) // Nothing is stored yet.
			h.store(logout.Revoke, scope, "old", "x")
			h.wantRefusal("issuer-aliases", entry("new"))

			h.use(entry("old", "new"))
			h.use(entry("new", "old"))
			h.store(logout.Revoke, scope, "new", "y")
			h.wantRefusal("issuer-aliases", entry("new"))

			time.Sleep(token.DefaultMaxLifetime + time.Hour)
			h.use(entry("new"))
		})
	}
}

func TestEndingAllTokensPermitsARename(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		old := entry("old")
		old.AllowAnyIss = true
		h.use(old)
		ended := signClaims(jwt.MapClaims{"iss": "new", "sub": "ada", "sid": "phone"})
		h.store(logout.Revoke, rescind.ScopeSID, "old", "phone")
		h.store(logout.Revoke, rescind.ScopeIss, "old", "")
		h.store(logout.Revoke, rescind.ScopeJTI, "old", "of a later login")
		h.wantRefusal("--scope iss", entry("new"))

		h.store(logout.Revoke, rescind.ScopeIss, "old", "")
		time.Sleep(time.Second)
		later := signClaims(jwt.MapClaims{"iss": "new", "sub": "ada", "sid": "laptop"})
		h.use(entry("new"))
		expect(h.T, "a token that was ended under the old name", h.refusal(ended), token.ErrRevoked)
		expect(h.T, "a later token", h.refusal(later), nil)
	})
}

func TestANameThatHoldsBansStaysAnAlias(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		h.use(entry("old"))
		h.store(logout.Suspend, rescind.ScopeSub, "old", "eve")
		h.store(logout.Revoke, rescind.ScopeIss, "old", "")
		h.wantRefusal("has bans", entry("new"))

		h.use(entry("new", "old"))
		h.watchFor(h.T, token.DefaultMaxLifetime+time.Hour)
		h.wantRefusal("has bans", entry("new"))

		h.store(logout.Reinstate, rescind.ScopeSub, "new", "eve")
		h.wantRefusal("has logouts", entry("new"))
		h.store(logout.Revoke, rescind.ScopeIss, "new", "")
		h.use(entry("new"))
	})
}

func TestRemovingAnIssuerOrAKeyIsNeverRefused(t *testing.T) {
	rotating := withOtherKey(entry("a"))
	rotating.OtherSecrets = [][]byte{namesSecret}
	type entries = []token.TrustedIssuer
	a, b := entry("a"), withOtherKey(entry("b"))
	for name, c := range map[string]struct{ before, after entries }{
		"one of two":       {entries{a, b}, entries{b}},
		"two with one key": {entries{a, entry("b")}, entries{entry("b")}},
		"a replacement":    {entries{a}, entries{b}},
		"the last one":     {entries{a}, nil},
		"a key":            {entries{rotating}, entries{withOtherKey(a)}},
	} {
		t.Run(name, func(t *testing.T) {
			atStartAndReload(t, func(h *history) {
				h.use(c.before...)
				h.store(logout.Suspend, rescind.ScopeSub, "a", "eve")
				h.watchFor(h.T, 2*time.Minute)
				h.use(c.after...)
			})
		})
	}
}

func TestRemovingAnIssuerThatOnceHadTheKeyAlone(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		h.use(entry("a"))
		h.store(logout.Suspend, rescind.ScopeSub, "a", "eve")
		h.watchFor(h.T, 2*time.Minute)
		h.use(entry("a"), entry("b"))
		h.use(entry("b"))
	})
}

func TestAQuietApplicationWithTheSameKeyKeepsStarting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := rescindtest.NewNode(time.Now)
		shop, blog := &history{T: t, node: node}, &history{T: t, node: node}
		shop.use(entry("shop"))
		blog.use(entry("blog"))
		shop.store(logout.Suspend, rescind.ScopeSub, "shop", "eve")
		shop.watchFor(t, 2*time.Minute)
		blog.watchFor(t, 2*time.Minute)
		blog.use(entry("blog"))
	})
}

func TestAnotherClaimNeedsTheEndOfAllTokens(t *testing.T) {
	for setting, c := range map[string]struct {
		scope rescind.Scope
		set   func(*token.TrustedIssuer, string)
	}{
		"subject-claim":        {rescind.ScopeSub, func(i *token.TrustedIssuer, c string) { i.SubjectClaim = c }},
		"subject-prefix-claim": {rescind.ScopeSub, func(i *token.TrustedIssuer, c string) { i.SubjectPrefixClaim = c }},
		"session-claim":        {rescind.ScopeSID, func(i *token.TrustedIssuer, c string) { i.SessionClaim = c }},
	} {
		by := func(claim string) token.TrustedIssuer {
			issuer := entry("a")
			c.set(&issuer, claim)
			return issuer
		}
		for _, next := range []string{"", "other"} {
			atStartAndReload(t, func(h *history) {
				h.use(by("unused"))
				h.store(logout.Revoke, rescind.ScopeJTI, "a", "needs no claim")
				h.use(by(""))
				h.store(logout.Revoke, c.scope, "a", "by the standard claim")
				h.use(by("first"))
				h.store(logout.Revoke, c.scope, "a", "7")
				h.wantRefusal(setting, by(next))

				h.store(logout.Revoke, rescind.ScopeIss, "a", "")
				h.use(by(next))
				h.store(logout.Revoke, c.scope, "a", "8")
				h.reloads = false
				h.use(by(next))
			})
		}
	}
}

func TestAnAliasMovesOnlyAfterTheEndOfItsTokens(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		h.use(entry("a", "moved"), entry("b"))
		ended := signClaims(jwt.MapClaims{"iss": "moved", "sub": "ada"})
		h.store(logout.Revoke, rescind.ScopeSub, "moved", "ada")
		h.wantRefusal("give issuer-aliases back", entry("a"), entry("b", "moved"))

		h.store(logout.Revoke, rescind.ScopeIss, "a", "")
		h.use(entry("a"), entry("b", "moved"))
		expect(h.T, "the ended token", h.refusal(ended), token.ErrRevoked)
		h.store(logout.Revoke, rescind.ScopeSub, "a", "bob")
		h.reloads = false
		h.use(entry("a"), entry("b", "moved"))
	})
}

func TestAReloadKeepsTokensWithoutIssAtTheirEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &history{T: t, node: rescindtest.NewNode(time.Now), reloads: true}
		a, b := entry("a"), entry("b")
		a.AllowNoIss, b.AllowNoIss = true, true
		h.use(a)
		h.store(logout.Revoke, rescind.ScopeSub, "a", "ada")
		h.wantRefusal("give allow-no-iss back", entry("a"), b)
	})
}

func TestABanKeepsItsClaim(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		byID, byEither := entry("a"), entry("a")
		byID.SubjectClaim, byEither.SubjectClaim = "id", "id or uid"
		h.use(byID)
		h.store(logout.Suspend, rescind.ScopeSub, "a", "7")
		h.store(logout.Revoke, rescind.ScopeIss, "a", "")
		h.wantRefusal("lift all bans", entry("a"))
		h.use(byEither)
	})
}

func TestABanKeepsItsNameAndClaimThroughALongStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := rescindtest.NewNode(time.Now)
		h, quiet := &history{T: t, node: node}, &history{T: t, node: node}
		byID := entry("a")
		byID.SubjectClaim = "id"
		stop := func() {
			for _, each := range []*history{h, quiet} {
				each.Verifier.NameKeeper().RenewLinks(t.Context())
				each.service = service{}
			}
			time.Sleep(1000 * 24 * time.Hour)
		}

		h.use(byID)
		quiet.use(entry("quiet"))
		h.store(logout.Suspend, rescind.ScopeSub, "a", "7")
		stop()
		h.wantRefusal("subject-claim", entry("a"))
		h.wantRefusal("has bans", entry("new"))
		quiet.use(entry("quiet"))

		h.use(byID)
		h.store(logout.Reinstate, rescind.ScopeSub, "a", "7")
		h.store(logout.Revoke, rescind.ScopeIss, "a", "")
		h.use(entry("a"))
		h.store(logout.Suspend, rescind.ScopeSub, "a", "eve")
		stop()
		h.use(entry("a"))
	})
}

func TestARenameIsNoticedAfterAKillThatFollowsTheFirstLogout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &history{T: t, node: rescindtest.NewNode(time.Now)}
		h.use(entry("old"))
		h.store(logout.Revoke, rescind.ScopeSID, "old", "phone")
		h.watchFor(t, time.Millisecond)
		h.service = service{}
		h.wantRefusal("issuer-aliases", entry("new"))
	})
}

func TestNoTokenPassesBeforeTheComparison(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &history{T: t, node: rescindtest.NewNode(time.Now)}
		h.use(entry("old"))
		h.store(logout.Suspend, rescind.ScopeSub, "old", "eve")
		h.watchFor(t, 2*time.Minute)

		h.node.SetTrouble(rescindtest.Trouble{NotReady: true})
		renamed := startService(t, h.node, entry("new"))
		renamed.Verifier.NameKeeper().RequireNames(issuernames.Rules{})
		if err := renamed.Verifier.NameKeeper().CheckNames(); !errors.Is(err, token.ErrNotReady) {
			t.Errorf("while the node loads: %v", err)
		}

		h.node.SetTrouble(rescindtest.Trouble{})
		eve := signClaims(jwt.MapClaims{"iss": "new", "sub": "eve"})
		expect(t, "the banned user", renamed.refusal(eve), token.ErrNotReady)
		renamed.watchFor(t, time.Hour)
		h.wantRefusal("has bans", entry("new"))
	})
}
