package guard_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/rescindtest"
	"rescind/token"
)

const exportRow = "a row\n"

// interruptible is a handler that calls wait where the context ends, and what its client must get.
type interruptible struct {
	serve func(w http.ResponseWriter, wait func() (cause error))

	// isRight judges the download. refusal is the status of the context's cause.
	isRight func(got download, refusal int) bool
}

func isBroken(got download, _ int) bool { return got.isBroken }

func isWhole(status int, body string) func(download, int) bool {
	return func(got download, _ int) bool { return !got.isBroken && got.status == status && got.body == body }
}

func isRefusal(got download, refusal int) bool {
	return !got.isBroken && got.status == refusal && got.header.Get("Content-Disposition") == ""
}

// export writes some of 5,000 rows, and returns when its context ends.
func export(rows int, hasLength bool) func(http.ResponseWriter, func() error) {
	return func(w http.ResponseWriter, wait func() error) {
		w.Header().Set("Content-Disposition", "attachment")
		if hasLength {
			w.Header().Set("Content-Length", strconv.Itoa(5000*len(exportRow)))
		}
		for range rows {
			io.WriteString(w, exportRow)
		}
		wait()
	}
}

var interruptibles = map[string]interruptible{
	"no-row":             {export(0, false), isRefusal},
	"no-row-with-length": {export(0, true), isRefusal},
	"buffered-rows":      {export(15, false), isBroken},
	"sent-rows":          {export(3000, false), isBroken},
	"rows-with-length":   {export(15, true), isBroken},
	"all-with-length":    {export(5000, true), isWhole(http.StatusOK, strings.Repeat(exportRow, 5000))},
	"only-a-status": {func(w http.ResponseWriter, wait func() error) {
		w.WriteHeader(http.StatusOK)
		wait()
	}, isBroken},
	"late-error": {func(w http.ResponseWriter, wait func() error) {
		io.WriteString(w, exportRow)
		http.Error(w, wait().Error(), http.StatusInternalServerError)
	}, isBroken},
	"panic": {func(w http.ResponseWriter, wait func() error) { // httputil.ReverseProxy ends like this.
		io.WriteString(w, exportRow)
		wait()
		panic(http.ErrAbortHandler)
	}, isBroken},
	"own-error": {func(w http.ResponseWriter, wait func() error) {
		wait()
		http.Error(w, "gone", http.StatusGone)
	}, isWhole(http.StatusGone, "gone\n")},
	"no-news": {func(w http.ResponseWriter, wait func() error) {
		wait()
		w.WriteHeader(http.StatusNoContent)
	}, isWhole(http.StatusNoContent, "")},
	"events": {func(w http.ResponseWriter, wait func() error) {
		w.Header().Set("Content-Type", "Text/Event-Stream; charset=utf-8")
		fmt.Fprintf(w, "data: %d\n\n", token.Status(wait()))
	}, func(got download, refusal int) bool {
		return isWhole(http.StatusOK, fmt.Sprintf("data: %d\n\n", refusal))(got, refusal)
	}},
}

// surrounding is the middleware outside the guard's.
type surrounding struct {
	wrap middleware

	// hidesStatus says that the guard cannot see the response's status, so any failure of the request will do.
	hidesStatus bool
}

func recoveringAround(wrap func(http.ResponseWriter) http.ResponseWriter) middleware {
	return func(next http.Handler) http.Handler { return recovering(wrapping(wrap)(next)) }
}

var surroundings = map[string]surrounding{
	"recovering": {wrap: recovering},
	"unwrapping": {wrap: recoveringAround(func(w http.ResponseWriter) http.ResponseWriter {
		return unwrappingWriter{hidingWriter{inner: w}}
	})},
	"embedding": {wrap: recoveringAround(func(w http.ResponseWriter) http.ResponseWriter {
		return &embeddingWriter{ResponseWriter: w}
	})},
	"compressing": {hidesStatus: true, wrap: recoveringAround(func(w http.ResponseWriter) http.ResponseWriter {
		return &gzipWriter{ResponseWriter: w}
	})},
	"hiding": {hidesStatus: true, wrap: wrapping(func(w http.ResponseWriter) http.ResponseWriter {
		return hidingWriter{inner: w}
	})},
	"timeout": {hidesStatus: true, wrap: func(next http.Handler) http.Handler {
		return http.TimeoutHandler(next, fixtures.Patience, "")
	}},
}

// guardings returns the middleware that ends a context, by name.
func guardings(g *guard.Guard) map[string]middleware {
	endWithToken := g.Middleware(token.EndWithToken(g.Node().(token.Watcher)))
	return map[string]middleware{
		"Protect":      g.Protect,
		"EndWithToken": endWithToken,
		"nested":       func(next http.Handler) http.Handler { return g.Protect(endWithToken(g.Protect(next))) },
	}
}

func TestAnInterruptedResponseIsNoCleanSuccess(t *testing.T) {
	t.Parallel()
	for _, protocol := range protocols {
		for _, refusal := range []int{http.StatusUnauthorized, http.StatusServiceUnavailable} {
			t.Run(fmt.Sprint(protocol, " ", refusal), func(t *testing.T) {
				t.Parallel()
				interruptAll(t, protocol, refusal)
			})
		}
	}
}

// interruptAll starts every handler behind every middleware, and then causes the refusal.
func interruptAll(t *testing.T, protocol string, refusal int) {
	node := rescindtest.NewNode(time.Now)
	g, raw := newGuard(t, node, guard.Config{}), mint(claims{"sub": "ada", "sid": "laptop"})
	mux := http.NewServeMux()
	send := serveOver(t, protocol, mux)

	// HTTP/2 needs its connection first. Otherwise each request dials one, and the client closes some that are in use.
	if got := send("GET", "/", raw); got.status != http.StatusNotFound {
		t.Fatalf("the first request gives %v", got)
	}

	var waiting, clients sync.WaitGroup
	for guarding, protect := range guardings(g) {
		for outside, s := range surroundings {
			for name, h := range interruptibles {
				path := "/" + guarding + "/" + outside + "/" + name
				waiting.Add(1)
				isWaiting := sync.OnceFunc(waiting.Done)
				mux.Handle(path, s.wrap(protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					h.serve(w, func() error {
						isWaiting()
						<-r.Context().Done()
						return context.Cause(r.Context())
					})
				}))))

				clients.Go(func() {
					defer isWaiting()
					got := send("GET", path, raw)
					mayFail := s.hidesStatus && name != "events"
					hasFailed := got.isBroken || got.status >= http.StatusBadRequest
					if !h.isRight(got, refusal) && !(mayFail && hasFailed) {
						t.Errorf("%s gives %v", path, got)
					}
				})
			}
		}
	}

	waiting.Wait()
	if refusal == http.StatusUnauthorized {
		wantErr(t, g.LogoutToken(t.Context(), raw), nil)
	} else {
		node.SetTrouble(rescindtest.Trouble{Stale: true})
	}
	clients.Wait()
}

func TestAHandlerThatIgnoresItsContextFinishes(t *testing.T) {
	g := newGuard(t, rescindtest.NewNode(time.Now), guard.Config{})
	for _, name := range []string{"Protect", "EndWithToken"} {
		protect, raw := guardings(g)[name], mint(claims{"sub": name, "sid": name})
		stream, stop := g.UntilLogout(t.Context(), must(g.Check(t.Context(), raw)))
		defer stop()

		send := serveOver(t, "HTTP/1.1", protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			wantErr(t, g.LogoutToken(t.Context(), raw), nil)
			<-stream.Done()
			io.WriteString(w, exportRow)
		})))
		if got := send("GET", "/", raw); !isWhole(http.StatusOK, exportRow)(got, 0) {
			t.Errorf("%s gives %v", name, got)
		}
	}
}

func TestAHandlerMayLogItsOwnCallerOut(t *testing.T) {
	t.Parallel()
	fake := newGuard(t, rescindtest.NewNode(time.Now), guard.Config{})
	member := newGuard(t, openMember(t, cluster.Config{DataDir: t.TempDir()}), guard.Config{})
	for kind, g := range map[string]*guard.Guard{"fake": fake, "member": member} {
		mux := http.NewServeMux()
		send := serveOver(t, "HTTP/1.1", mux)
		var clients sync.WaitGroup
		defer clients.Wait()

		for how, logOut := range map[string]func(ctx context.Context, user string) error{
			"session": g.LogoutSession,
			"user":    g.LogoutUser,
			"ban":     g.Suspend,
			"node": func(ctx context.Context, user string) error {
				key := rescind.Key{Scope: rescind.ScopeSID, Issuer: guard.DefaultIssuer, ID: user}
				_, err := g.Node().Revoke(ctx, rescind.Revocation{Key: key}, rescind.AckLocal)
				return err
			},
		} {
			for guarding, protect := range guardings(g) {
				user := guarding + "-" + how
				mux.Handle("/"+user, protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					wantErr(t, logOut(context.WithoutCancel(r.Context()), user), nil)
					<-r.Context().Done()
					io.WriteString(w, "goodbye")
				})))
				clients.Go(func() {
					got := send("GET", "/"+user, mint(claims{"sub": user, "sid": user}))
					if !isWhole(http.StatusOK, "goodbye")(got, 0) {
						t.Errorf("at the %s, %s gives %v", kind, user, got)
					}
				})
			}
		}
	}
}

// The handler passes its connection on, as many WebSocket servers do.
func TestAHijackedConnectionStaysUsable(t *testing.T) {
	g := newGuard(t, rescindtest.NewNode(time.Now), guard.Config{})
	for _, outside := range []string{"recovering", "unwrapping", "hiding"} {
		raw := mint(claims{"sub": outside, "sid": outside})
		var sayGoodbye func()
		hijack := guardings(g)["EndWithToken"](http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			conn, _, err := http.NewResponseController(w).Hijack()
			wantErr(t, err, nil)
			sayGoodbye = func() {
				io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\ngoodbye")
				conn.Close()
			}
			wantErr(t, g.LogoutToken(t.Context(), raw), nil)
			<-r.Context().Done()
		}))

		send := serveOver(t, "HTTP/1.1", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			surroundings[outside].wrap(hijack).ServeHTTP(w, r)
			sayGoodbye()
		}))
		if got := send("GET", "/", raw); !isWhole(http.StatusOK, "goodbye")(got, 0) {
			t.Errorf("%s gives %v", outside, got)
		}
	}
}

func TestATunnelOfHTTP2GetsItsLastFrame(t *testing.T) {
	t.Parallel()
	g, raw := newGuard(t, rescindtest.NewNode(time.Now), guard.Config{}), mint(claims{"sub": "ada", "sid": "laptop"})
	send := serveOver(t, "HTTP/2 with TLS", g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		wantErr(t, g.LogoutToken(t.Context(), raw), nil)
		<-r.Context().Done()
		io.WriteString(w, "goodbye")
	})))
	if got := send("CONNECT", "", raw); !isWhole(http.StatusOK, "goodbye")(got, 0) {
		t.Errorf("the tunnel gives %v", got)
	}
}

func TestADeadlineOfTheApplicationBreaksNoTransfer(t *testing.T) {
	g := newGuard(t, rescindtest.NewNode(time.Now), guard.Config{})
	for name, protect := range guardings(g) {
		poll := protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
			io.WriteString(w, "no news")
		}))
		send := serveOver(t, "HTTP/1.1", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), 10*time.Millisecond)
			defer cancel()
			poll.ServeHTTP(w, r.WithContext(ctx))
		}))
		if got := send("GET", "/", mint(claims{"sub": "ada"})); !isWhole(http.StatusOK, "no news")(got, 0) {
			t.Errorf("%s gives %v", name, got)
		}
	}
}

func TestAnInterruptedHandlerMayHaveARecorder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, raw := newGuard(t, rescindtest.NewNode(time.Now), guard.Config{}), mint(claims{"sub": "ada", "sid": "laptop"})
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
		r.Header.Set("Authorization", "Bearer "+raw)
		g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, exportRow)
			wantErr(t, g.LogoutToken(t.Context(), raw), nil)
			<-r.Context().Done()
		})).ServeHTTP(w, r)

		if w.Body.String() != exportRow {
			t.Errorf("the recorder holds %q", w.Body)
		}
	})
}
