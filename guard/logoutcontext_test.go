package guard_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// openRequest serves a request whose handler runs until the end of the test, and returns the handler's context. Nobody
// has waited on that context yet.
func openRequest(
	t *testing.T, protect func(http.Handler) http.Handler, method, raw string, cookies ...string,
) context.Context {
	r := httptest.NewRequestWithContext(t.Context(), method, "/", nil)
	r.Header = http.Header{"Authorization": {"Bearer " + raw}, "Cookie": cookies}
	var ctx context.Context
	go protect(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		ctx = r.Context()
		<-t.Context().Done()
	})).ServeHTTP(httptest.NewRecorder(), r)

	synctest.Wait()
	if ctx == nil {
		t.Fatal("the request was refused")
	}
	return ctx
}

// waitOn returns a child of ctx, as a handler makes one that calls a database.
func waitOn(t *testing.T, ctx context.Context) context.Context {
	child, cancel := context.WithCancel(ctx)
	t.Cleanup(cancel)
	return child
}

func TestALogoutEndsTheContextOfAGet(t *testing.T) {
	for name, end := range map[string]func(ctx context.Context, g *guard.Guard) error{
		"session": func(ctx context.Context, g *guard.Guard) error { return g.LogoutSession(ctx, "laptop") },
		"user":    func(ctx context.Context, g *guard.Guard) error { return g.LogoutUser(ctx, "ada") },
		"ban":     func(ctx context.Context, g *guard.Guard) error { return g.Suspend(ctx, "ada") },
	} {
		for _, age := range []time.Duration{2 * time.Second, 2 * time.Hour} { // The token lasts one hour.
			t.Run(fmt.Sprint(name, " after ", age), func(t *testing.T) {
				withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
					ada := mint(claims{"sub": "ada", "sid": "laptop"})
					withoutWatcher := newGuard(t, struct{ guard.Node }{g.Node()}, guard.Config{})
					stream := waitOn(t, openRequest(t, g.Protect, "GET", ada))
					polled := waitOn(t, openRequest(t, withoutWatcher.Protect, "GET", ada))
					unwatched := openRequest(t, g.Protect, "GET", ada)
					unaffected := []context.Context{
						waitOn(t, openRequest(t, g.Protect, "GET", mint(claims{"sub": "bob", "sid": "phone"}))),
						waitOn(t, openRequest(t, g.Protect, "POST", ada)),
					}

					synctest.Sleep(age)
					wantErr(t, stream.Err(), nil)
					wantErr(t, end(t.Context(), g), nil)
					synctest.Wait()
					wantErr(t, context.Cause(stream), token.ErrRevoked)
					wantErr(t, unwatched.Err(), context.Canceled)
					wantErr(t, context.Cause(unwatched), token.ErrRevoked)

					synctest.Sleep(2 * time.Second)
					wantErr(t, context.Cause(polled), token.ErrRevoked)
					for _, ctx := range unaffected {
						wantErr(t, ctx.Err(), nil)
					}
				})
			})
		}
	}
}

func TestTheLogoutOfAFurtherTokenEndsTheContext(t *testing.T) {
	withNode(t, inCookieToo, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		other := mint(claims{"sub": "ada", "sid": "old"})
		stream := waitOn(t, openRequest(t, g.Protect, "GET", mint(claims{"sub": "ada", "sid": "new"}), "jwt="+other))
		synctest.Sleep(2 * time.Second)
		wantErr(t, g.LogoutToken(t.Context(), other), nil)
		synctest.Wait()
		wantErr(t, context.Cause(stream), token.ErrRevoked)
	})
}

func TestARequestHasOneSecondOfGrace(t *testing.T) {
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		raw := mint(claims{"sub": "ada", "sid": "laptop"})
		request := openRequest(t, g.Protect, "GET", raw)
		wantErr(t, g.LogoutToken(t.Context(), raw), nil)

		synctest.Sleep(600 * time.Millisecond)
		wantErr(t, request.Err(), nil)
		synctest.Sleep(399 * time.Millisecond)
		wantErr(t, request.Err(), nil)
		synctest.Sleep(time.Millisecond)
		wantErr(t, context.Cause(request), token.ErrRevoked)
	})
}

func TestANodeThatRefusesChecksEndsTheContext(t *testing.T) {
	for want, trouble := range map[error]rescindtest.Trouble{
		token.ErrStale:    {Stale: true},
		token.ErrNotReady: {NotReady: true},
	} {
		for _, age := range []time.Duration{0, 2 * time.Hour} { // The token lasts one hour.
			withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, node *rescindtest.Node) {
				raw := mint(claims{"sub": "ada"})
				stream := waitOn(t, openRequest(t, g.Protect, "GET", raw))
				lenient := waitOn(t, openRequest(t, g.Middleware(token.AcceptStale()), "GET", raw))
				synctest.Sleep(age)
				node.SetTrouble(trouble)
				synctest.Sleep(time.Second)

				wantErr(t, context.Cause(stream), want)
				if isOpen := lenient.Err() == nil; isOpen != trouble.Stale {
					t.Errorf("with %+v, a route with AcceptStale has %v", trouble, context.Cause(lenient))
				}
			})
		}
	}
}

func TestARotationDoesNotEndTheContext(t *testing.T) {
	cfg := guard.Config{Issuer: token.TrustedIssuer{RefreshWindow: time.Hour}}
	withNode(t, cfg, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		raw := mint(claims{"sub": "ada", "sid": "laptop"})
		early := waitOn(t, openRequest(t, g.Protect, "GET", raw))
		late := openRequest(t, g.Protect, "GET", raw)
		synctest.Sleep(2 * time.Second)
		must(g.Rotate(t.Context(), raw))
		synctest.Sleep(time.Minute)
		wantErr(t, errOf(g.Check(t.Context(), raw)), token.ErrReused)
		wantErr(t, early.Err(), nil)
		wantErr(t, late.Err(), nil)

		wantErr(t, g.LogoutSession(t.Context(), "laptop"), nil)
		synctest.Wait()
		wantErr(t, context.Cause(early), token.ErrRevoked)
		wantErr(t, context.Cause(late), token.ErrRevoked)
	})
}

func TestARouteCanOutliveTheLogout(t *testing.T) {
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, node *rescindtest.Node) {
		raw := mint(claims{"sub": "ada", "sid": "laptop"})
		route := g.Middleware(token.OutliveLogout())
		inRouter := func(next http.Handler) http.Handler { return g.Protect(g.Protect(route(next))) }
		downloads := []context.Context{
			waitOn(t, openRequest(t, route, "GET", raw)),
			waitOn(t, openRequest(t, inRouter, "GET", raw)),
		}

		wantErr(t, g.LogoutToken(t.Context(), raw), nil)
		node.SetTrouble(rescindtest.Trouble{Stale: true})
		synctest.Sleep(time.Minute)
		for _, download := range downloads {
			wantErr(t, download.Err(), nil)
		}
	})
}

// serveGet passes a GET through g.Protect, and returns the context of the handler, which has returned.
func serveGet(parent context.Context, g *guard.Guard, raw string, handle func(context.Context)) (ctx context.Context) {
	r := httptest.NewRequestWithContext(parent, "GET", "/", nil)
	r.Header.Set("Authorization", "Bearer "+raw)
	g.Protect(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		ctx = r.Context()
		handle(ctx)
	})).ServeHTTP(httptest.NewRecorder(), r)
	return ctx
}

func neverWait(context.Context)    {}
func waitOnce(ctx context.Context) { ctx.Done() }

// Some routers run their handler after the middleware has returned.
func TestTheContextOutlivesProtect(t *testing.T) {
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		raw := mint(claims{"sub": "ada", "sid": "laptop"})
		ofServer := context.WithValue(t.Context(), http.ServerContextKey, new(http.Server))
		streams := []context.Context{
			waitOn(t, serveGet(t.Context(), g, raw, neverWait)),
			waitOn(t, serveGet(ofServer, g, raw, waitOnce)),
		}
		limited, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		timed := waitOn(t, serveGet(limited, g, mint(claims{"sub": "bob"}), waitOnce))

		synctest.Sleep(time.Minute)
		for _, ctx := range append(streams, timed) {
			wantErr(t, ctx.Err(), nil)
		}
		wantErr(t, g.LogoutToken(t.Context(), raw), nil)
		synctest.Sleep(time.Hour)
		for _, stream := range streams {
			wantErr(t, context.Cause(stream), token.ErrRevoked)
		}
		wantErr(t, timed.Err(), context.DeadlineExceeded)
	})
}

// watchCounter counts the watches that were ever opened, and those that are open.
type watchCounter struct {
	*rescindtest.Node
	ever, open atomic.Int64
}

func (c *watchCounter) WatchToken(t rescind.Token, revoked func()) (stop func()) {
	c.ever.Add(1)
	c.open.Add(1)
	stopWatch := c.Node.WatchToken(t, revoked)
	return sync.OnceFunc(func() {
		c.open.Add(-1)
		stopWatch()
	})
}

// endlessContext ends only with its server, like that of fasthttp. Each attached child costs a goroutine.
type endlessContext struct {
	context.Context
	done chan struct{}
}

func (c endlessContext) Done() <-chan struct{} { return c.done }

func TestOnlyALongWaitCostsAWatchAndNoneStaysBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // The test fails if a goroutine stays behind.
		node := &watchCounter{Node: rescindtest.NewNode(time.Now)}
		g, raw := newGuard(t, node, guard.Config{}), mint(claims{"sub": "ada"})
		serveEach := func(handle func(context.Context)) {
			ofServer, endRequest := context.WithCancel(context.WithValue(t.Context(), http.ServerContextKey, new(http.Server)))
			serveGet(ofServer, g, raw, handle)
			endRequest()
			serveGet(context.WithoutCancel(ofServer), g, raw, handle)
			serveGet(context.Background(), g, raw, handle)
			serveGet(endlessContext{Context: context.Background(), done: make(chan struct{})}, g, raw, handle)
			synctest.Sleep(time.Minute)
		}

		serveEach(func(context.Context) { synctest.Sleep(time.Minute) })
		serveEach(waitOnce)
		if ever := node.ever.Load(); ever != 0 {
			t.Errorf("requests that are short, or never wait, have opened %d watches", ever)
		}

		serveEach(func(ctx context.Context) {
			waitOnce(ctx)
			synctest.Sleep(time.Minute)
		})
		if ever, left := node.ever.Load(), node.open.Load(); ever == 0 || left != 0 {
			t.Errorf("long requests have opened %d watches and left %d, want some and none", ever, left)
		}
	})
}

func TestALogoutEndsAStreamOfARealServer(t *testing.T) {
	t.Parallel()
	g := newGuard(t, rescindtest.NewNode(time.Now), guard.Config{})
	server := httptest.NewServer(g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
		fmt.Fprintln(w, token.Status(context.Cause(r.Context())))
	})))
	defer server.Close()

	raw := mint(claims{"sub": "ada", "sid": "laptop"})
	r := must(http.NewRequestWithContext(t.Context(), "GET", server.URL, nil))
	r.Header.Set("Authorization", "Bearer "+raw)
	stream := must(server.Client().Do(r))
	defer stream.Body.Close()

	wantErr(t, g.LogoutToken(t.Context(), raw), nil)
	if last, err := bufio.NewReader(stream.Body).ReadString('\n'); last != "401\n" {
		t.Errorf("the stream ends with %q, %v; want 401", last, err)
	}
}
