package guard_test

import (
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/logout"
	"rescind/rescindtest"
	"rescind/token"
)

// A wrapper hides the node's lifetime from New. A logout must then last as long as its token, or fail.
func TestLogoutThroughAWrapperOutlastsItsTokenOrFails(t *testing.T) {
	for _, kept := range []time.Duration{time.Hour, lifetime} {
		log, dir := captureLog(t), t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			node := openMember(t, cluster.Config{DataDir: dir, MaxLifetime: kept})
			g, ctx := newGuard(t, struct{ guard.Node }{node}, guard.Config{}), t.Context()
			expiry := time.Now().Add(lifetime)
			forADay := func(user string, session any) string {
				return mint(claims{"sub": user, "sid": session, "exp": expiry.Unix()})
			}
			post := func(handler http.HandlerFunc, raw string) error {
				if w := call(handler, "/logout", raw); w.Code != http.StatusOK {
					return errors.New(log.String()) // Only the log has the cure.
				}
				return nil
			}
			ownClaims := guard.Claims{Raw: "opaque", Session: "5", IssuedAt: time.Now(), ExpiresAt: expiry}
			for name, err := range map[string]error{
				"session":     post(g.Logout, forADay("a", "1")),
				"token":       post(g.Logout, forADay("b", nil)),
				"everywhere":  post(g.LogoutEverywhere, forADay("c", "3")),
				"LogoutToken": g.LogoutToken(ctx, forADay("d", "4")),
				"claims":      g.LogoutClaims(ctx, ownClaims),
				"user":        g.LogoutUser(ctx, "f"),
			} {
				if (err == nil) != (kept == lifetime) || err != nil && !strings.Contains(err.Error(), "wrapper") {
					t.Errorf("%s, at a node that keeps a logout for %v: %v", name, kept, err)
				}
			}
			if _, err := g.Check(ctx, forADay("a", "1")); err == nil {
				t.Error("the session's record was not stored")
			}

			suspended := must(g.Check(ctx, forADay("g", "7")))
			err := errors.Join(g.Suspend(ctx, "g"), g.Reinstate(ctx, "g"))
			found := node.Explain(suspended.Token)
			lasts := func(f rescind.Finding) bool { return f.Covers && !f.Record.ExpiresAt.Time().Before(expiry) }
			if (err == nil) != slices.ContainsFunc(found, lasts) {
				t.Errorf("a lifted suspension, at a node that keeps a logout for %v: %v, %+v", kept, err, found)
			}
		})
		if text := log.String(); strings.Count(text, "lacks optional") != 1 || !strings.Contains(text, " MaxLifetime ") {
			t.Errorf("want one warning that names MaxLifetime:\n%s", text)
		}
	}
}

// withOwnRetention hides a method of its node by another signature.
type withOwnRetention struct{ *rescindtest.Node }

func (withOwnRetention) Retention() string { return "a week" }

// forwardsExplain embeds only the interface, and has one further method of the node.
type forwardsExplain struct{ guard.Node }

func (forwardsExplain) Explain(rescind.Token) []rescind.Finding { return nil }

func TestAWrapperMustNotHideAMethodOfItsNode(t *testing.T) {
	node := rescindtest.NewNode(time.Now)
	for method, wrapper := range map[string]guard.Node{
		"Retention": withOwnRetention{Node: node},
		"Holdings": struct {
			*rescindtest.Node
			Holdings int
		}{Node: node},
		"HasStrictMode": struct {
			*rescindtest.Node
			HasStrictMode bool
		}{Node: node},
		"RecentPause": struct {
			*rescindtest.Node
			RecentPause bool
		}{Node: node},
	} {
		_, err := guard.New(t.Context(), wrapper, guard.Config{Secret: secret, Lifetime: lifetime})
		wantText(t, err, "hides the method "+method+" of")
		_, err = token.NewVerifier(t.Context(), token.VerifierConfig{Checker: wrapper})
		wantText(t, err, "hides the method "+method+" of")
	}

	captureLog(t)
	for _, wrapper := range []guard.Node{
		struct{ *rescindtest.Node }{node}, struct{ guard.Node }{node}, forwardsExplain{Node: node},
	} {
		wantErr(t, errOf(newGuard(t, wrapper, guard.Config{}).Check(t.Context(), mint(nil))), nil)
	}
}

// changingLifetime is a wrapper that forwards only MaxLifetime. A follower's value changes when it finds a parent.
type changingLifetime struct {
	guard.Node
	isLowered atomic.Bool
}

func (n *changingLifetime) MaxLifetime() time.Duration {
	if n.isLowered.Load() {
		return time.Hour
	}
	return lifetime
}

func TestLogoutFailsAfterAWrappedLifetimeHasFallen(t *testing.T) {
	log := captureLog(t)
	node := &changingLifetime{Node: openMember(t, cluster.Config{DataDir: t.TempDir(), MaxLifetime: time.Hour})}
	g := newGuard(t, node, guard.Config{})
	node.isLowered.Store(true)
	want(t, call(g.Logout, "/logout", access(claims{"sub": "ada", "sid": "phone"})), 500, "could not be handled")
	if text := log.String(); !strings.Contains(text, "max-lifetime") {
		t.Errorf("the log does not name the cure:\n%s", text)
	}
	if text := log.String(); !strings.Contains(text, "digest") {
		t.Errorf("the audit log does not show the stored record:\n%s", text)
	}
}

// A verifier that cannot see the node's lifetime accepts tokens of 30 days. Only a token that needs them must fail.
func TestDefaultLifetimeFailsOnlyTheLogoutOfALongToken(t *testing.T) {
	member := openMember(t, cluster.Config{DataDir: t.TempDir(), MaxLifetime: time.Hour})
	wrapped := struct{ guard.Node }{member}
	verifier := must(token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: wrapped, Issuers: []token.TrustedIssuer{{
			Issuer: "app", Audience: []string{"api"}, Algorithms: []string{"HS256"}, HS256Secret: secret,
		}},
	}))
	defer verifier.Close()
	for _, node := range []guard.Node{member, wrapped} {
		service := logout.New(node, verifier, slog.New(slog.DiscardHandler))
		for lasts, fits := range map[time.Duration]bool{time.Minute: true, lifetime: false} {
			raw := mint(claims{"iss": "app", "aud": "api", "sid": lasts.String(), "exp": time.Now().Add(lasts).Unix()})
			plan := verifier.PlanLogout(token.OwnLogout{Tokens: []string{raw}})
			if _, err := service.CarryOut(t.Context(), plan, logout.Sender{}, logout.Wait{}); (err == nil) != fits {
				t.Errorf("%T, a token that lasts %v: %v", node, lasts, err)
			}
		}
	}
}
