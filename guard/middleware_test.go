package guard_test

import (
	"bytes"
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"rescind/guard"
	"rescind/token"
)

func TestMiddlewareTakesOptions(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		teapot := token.ErrorHandler(func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusTeapot)
		})
		handler := g.Middleware(token.Optional(), teapot)(http.NotFoundHandler()).ServeHTTP
		want(t, call(handler, "/", ""), 404, "")
		want(t, call(handler, "/", mint(claims{"exp": nil})), 418, "guard.Config.Issuer.AllowNoExp")
		answer := call(g.Middleware(token.Realm("shop"))(http.NotFoundHandler()).ServeHTTP, "/", "")
		if challenge := answer.Header().Get("WWW-Authenticate"); !strings.Contains(challenge, "shop") {
			t.Errorf("the challenge is %s", challenge)
		}
	})
}

func TestUntilLogout(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		withoutWatcher := newGuard(t, struct{ guard.Node }{g.Node()}, guard.Config{})
		for _, g := range []*guard.Guard{g, withoutWatcher} {
			watch := func(raw string) context.Context {
				ctx, cancel := g.UntilLogout(t.Context(), must(g.Check(t.Context(), raw)))
				t.Cleanup(cancel)
				return ctx
			}
			raw := mint(claims{"sub": "ada"})
			ada, bob := watch(raw), watch(mint(claims{"sub": "bob"}))
			wantErr(t, g.LogoutToken(t.Context(), raw), nil)
			time.Sleep(3 * time.Second)
			wantErr(t, context.Cause(ada), token.ErrRevoked)
			<-bob.Done()
			wantErr(t, context.Cause(bob), token.ErrExpired)
		}
		anonymous, cancel := g.UntilLogout(t.Context(), nil)
		defer cancel()
		wantErr(t, context.Cause(anonymous), token.ErrNoToken)
	})
}
