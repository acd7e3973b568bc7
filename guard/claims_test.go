package guard_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// own returns the least claims for a token from the last two minutes.
func own(raw string) guard.Claims {
	return guard.Claims{Raw: raw, IssuedAt: time.Now().Add(-2 * time.Minute), ExpiresAt: time.Now().Add(time.Hour)}
}

func TestAllMethodsNameATokenAlike(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		ctx, n := t.Context(), 0
		byToken := func(ctx context.Context, c guard.Claims) error { return g.LogoutToken(ctx, c.Raw) }
		for _, end := range []func(context.Context, guard.Claims) error{byToken, g.LogoutClaims, g.UseOnce} {
			for has := range 1 << 6 { // The bits say which names the token and the Claims have.
				issue := func() guard.Claims {
					n++
					id := func(bit int, value string) string { return []string{"", value}[has>>bit&1] }
					user, session := fmt.Sprint("user", n), fmt.Sprint("session", n)
					c := own(mint(claims{"n": n, "jti": id(0, "1"), "sub": id(1, user), "sid": id(2, session)}))
					c.ID, c.User, c.Session = id(3, "1"), id(4, user), id(5, session)
					return c
				}
				ended, other := issue(), issue()
				wantErr(t, end(ctx, ended), nil)
				wantErr(t, errOf(g.Check(ctx, ended.Raw)), token.ErrRevoked)
				for _, c := range []guard.Claims{ended, own(ended.Raw), own(ended.Raw + "=\n")} {
					wantErr(t, g.CheckClaims(ctx, c), token.ErrRevoked)
					if g.UseOnce(ctx, c) == nil {
						t.Error("an ended token can be used")
					}
				}
				wantErr(t, errOf(g.Check(ctx, other.Raw)), nil)
				if wantErr(t, g.CheckClaims(ctx, other), nil); t.Failed() {
					t.Fatalf("token %d with the names %06b", n, has)
				}
			}
		}
	})
}

func TestClaimsOfOtherFormats(t *testing.T) {
	withGuard(t, guard.Config{UserClaim: "uid"}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		ctx := t.Context()
		issue := func(text, session string) guard.Claims {
			c := own("v2.local." + text) // PASETO has two dots too.
			c.ID, c.User, c.Session = text, "ada", session
			return c
		}
		wantErr(t, g.UseOnce(ctx, issue("link", "")), nil)
		wantErr(t, g.UseOnce(ctx, issue("link", "")), token.ErrConsumed)
		wantErr(t, g.LogoutClaims(ctx, issue("access", "phone")), nil)
		wantErr(t, g.CheckClaims(ctx, issue("refresh", "phone")), token.ErrRevoked)

		imported := rescind.Key{Scope: rescind.ScopeJTI, Issuer: guard.DefaultIssuer, ID: "imported"}
		must(g.Node().Revoke(ctx, rescind.Revocation{Key: imported}, rescind.AckLocal))
		wantErr(t, g.CheckClaims(ctx, issue("imported", "")), token.ErrRevoked)

		wantErr(t, g.CheckClaims(ctx, issue("other", "laptop")), nil)
		wantErr(t, g.Suspend(ctx, "ada"), nil)
		wantErr(t, g.CheckClaims(ctx, issue("other", "laptop")), token.ErrSuspended)
		wantErr(t, g.UseOnce(ctx, issue("other", "")), token.ErrSuspended)
	})
}

func TestBadClaimsNameTheField(t *testing.T) {
	captureLog(t)
	g := must(guard.New(t.Context(), rescindtest.NewNode(time.Now), guard.Config{OwnParser: true, Lifetime: lifetime}))
	defer g.Close()
	for text, change := range map[string]func(*guard.Claims){
		"Claims.Raw is":        func(c *guard.Claims) { c.Raw = "" },
		"Claims.Raw must not":  func(c *guard.Claims) { c.Raw = strings.Repeat("a", 1<<20+1) },
		"Claims.Raw starts":    func(c *guard.Claims) { c.Raw = "Bearer " + c.Raw },
		"Claims.IssuedAt":      func(c *guard.Claims) { c.IssuedAt = time.Time{} },
		"Claims.IssuedAt must": func(c *guard.Claims) { c.IssuedAt = time.Unix(0, 0) },
		"Claims.ExpiresAt":     func(c *guard.Claims) { c.ExpiresAt = time.Time{} },
		"Claims.User":          func(c *guard.Claims) { c.User = fmt.Sprintf("%2000d", 1) },
		"Config.Lifetime":      func(c *guard.Claims) { c.ExpiresAt = c.ExpiresAt.AddDate(1, 0, 0) },
	} {
		c := own("opaque")
		change(&c)
		wantText(t, g.CheckClaims(t.Context(), c), text)
		wantText(t, g.LogoutClaims(t.Context(), c), text)
		wantText(t, g.UseOnce(t.Context(), c), text)
	}
	wantText(t, errOf(g.Check(t.Context(), mint(nil))), "OwnParser")
	want(t, call(g.Logout, "/", mint(nil)), 500, "")
}

func TestOneUserCannotFillTheListWithLinksOrLogouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		captureLog(t)
		g := newGuard(t, openMember(t, cluster.Config{DataDir: t.TempDir(), MaxRevocations: 500}), guard.Config{})
		for user, spend := range map[string]func(string) error{
			"uses":     func(raw string) error { return g.UseOnce(t.Context(), own(raw)) },
			"logs out": func(raw string) error { return g.LogoutClaims(t.Context(), own(raw)) },
		} {
			var err error
			for n := 0; n < 100 && err == nil; n++ {
				err = spend(mint(claims{"sub": user, "jti": fmt.Sprint(user, n), "token_type": "refresh"}))
			}
			if token.Status(err) != 429 {
				t.Errorf("the user who %s gets %v", user, err)
			}
		}
	})
}

func TestLogoutOfTokenForOwnParserIsNot401(t *testing.T) {
	withNode(t, guard.Config{OwnParser: true, Secret: secret}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		want(t, call(g.Logout, "/", mint(claims{"sub": "ada", "exp": "2000-01-01T01:00:00Z"})), 400, "was not logged out")
		want(t, call(g.Logout, "/", mint(claims{"sub": "ada"})), 200, "")
	})
}
