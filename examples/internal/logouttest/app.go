package logouttest

import (
	"context"
	"crypto/rand"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rescind/examples/internal/demo"
	"rescind/guard"
	"rescind/guard/gossipguard"
	"rescind/rescindtest"
)

const (
	password   = "the password"
	emptyUntil = "RESCIND_STORE_EMPTY_UNTIL"

	// patience only keeps a broken example from hanging the test.
	patience = time.Minute
)

// app is a running example.
type app struct {
	t       *testing.T
	example Example
	secret  []byte
	open    func(context.Context, guard.Config) (*guard.Guard, error)

	guard  *guard.Guard
	url    string
	client *http.Client
	stop   func() // stop may be called twice.

	clock     atomic.Int64 // clock dates new tokens, in seconds since 1970.
	greetings atomic.Int64 // greetings counts the runs of the application's handlers.

	duringLogin atomic.Pointer[func()] // If it is set, the next login calls it after it has read the password.
}

// start runs the example as its function main does. This is a first deployment, so it accepts tokens from a clock that
// is a minute behind.
func (e Example) start(t *testing.T) *app {
	t.Setenv("RESCIND_CLUSTER_ALONE", "true")
	t.Setenv(emptyUntil, time.Now().Add(time.Hour).Format(time.RFC3339))
	return e.startWith(t, gossipguard.Open)
}

// startOnFakeNode runs the example on a node whose trouble the test chooses.
func (e Example) startOnFakeNode(t *testing.T) (*app, *rescindtest.Node) {
	node := rescindtest.NewNode(time.Now)
	t.Cleanup(func() { node.Close() })
	open := func(ctx context.Context, cfg guard.Config) (*guard.Guard, error) { return guard.New(ctx, node, cfg) }
	return e.startWith(t, open), node
}

func (e Example) startWith(t *testing.T, open func(context.Context, guard.Config) (*guard.Guard, error)) *app {
	a := &app{t: t, example: e, secret: []byte(rand.Text() + rand.Text()), open: open}
	a.setClock(time.Now().Add(-time.Minute))
	a.serve()
	return a
}

// restart replaces the example's only replica after the first deployment is over.
func (a *app) restart() {
	a.stop()
	a.t.Setenv(emptyUntil, time.Now().Add(-time.Hour).Format(time.RFC3339))
	a.serve()
	a.setClock(time.Now())
}

func (a *app) setClock(now time.Time) { a.clock.Store(now.Unix()) }

// checkPassword ignores letter case and trailing blanks in a name, as MariaDB's default collation does.
func (a *app) checkPassword(name, given string) (user string, ok bool) {
	if during := a.duringLogin.Swap(nil); during != nil {
		(*during)()
	}
	return strings.ToLower(strings.TrimRight(name, " ")), given == password
}

// serve uses a real listener, because Fiber's server is not net/http's.
func (a *app) serve() {
	g, err := a.open(a.t.Context(), a.example.Config(a.secret))
	if err != nil {
		a.t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		g.Close()
		a.t.Fatal(err)
	}

	server := a.example.NewServer(g, demo.App{
		Secret:        a.secret,
		CheckPassword: a.checkPassword,
		Now:           func() time.Time { return time.Unix(a.clock.Load(), 0) },
		Greet: func(user string) string {
			a.greetings.Add(1)
			return "hello " + user
		},
	})
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(listener) })

	client := &http.Client{Transport: &http.Transport{}, Timeout: patience}
	a.guard = g
	a.url, a.client = "http://"+listener.Addr().String(), client
	a.stop = sync.OnceFunc(func() {
		client.CloseIdleConnections()
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if err := server.Shutdown(ctx); err != nil {
			a.t.Error(err)
		}
		serving.Wait()
		if err := g.Close(); err != nil {
			a.t.Error(err)
		}
	})
	a.t.Cleanup(a.stop)
}
