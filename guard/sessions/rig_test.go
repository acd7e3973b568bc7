package sessions_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/storage/sessionstore"
	"rescind/rescindtest"
	"rescind/token"
)

const (
	lifetime    = 24 * time.Hour
	burstWindow = 10 * time.Second // A session rotates at most this often.
)

var (
	secret      = []byte("0123456789abcdefghijklmnopqrstuvwxyz")
	otherSecret = []byte("zyxwvutsrqponmlkjihgfedcba9876543210")
	quiet       = slog.New(slog.DiscardHandler)
)

// inVirtualTime runs a test whose clock starts in the middle of a second.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(500 * time.Millisecond)
		test(t)
	})
}

// app is one replica of an application.
type app struct {
	*sessions.Manager
	t     testing.TB
	guard *guard.Guard
	node  guard.Node
}

func openGuard(t testing.TB, node guard.Node, changes ...func(*guard.Config)) *guard.Guard {
	cfg := guard.Config{Secret: secret, Lifetime: lifetime, Logger: quiet}
	for _, change := range changes {
		change(&cfg)
	}
	g := must(guard.New(t.Context(), node, cfg))
	t.Cleanup(func() { g.Close() })
	return g
}

// loggingTo collects the guard's warnings and errors.
func loggingTo(log *strings.Builder) func(*guard.Config) {
	return func(c *guard.Config) {
		c.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
}

func newApp(t testing.TB, c sessions.Config, changes ...func(*guard.Config)) app {
	return appOn(t, rescindtest.NewNode(time.Now), c, changes...)
}

func appOn(t testing.TB, node guard.Node, c sessions.Config, changes ...func(*guard.Config)) app {
	g := openGuard(t, node, changes...)
	return app{Manager: must(sessions.New(t.Context(), g, c)), t: t, guard: g, node: node}
}

// nodeWithStore is a node whose table of sessions a test has chosen.
type nodeWithStore struct {
	*rescindtest.Node
	store sessionstore.Store
}

func nodeWithRows(store sessionstore.Store) nodeWithStore {
	return nodeWithStore{Node: rescindtest.NewNode(time.Now), store: store}
}

func (n nodeWithStore) SessionStore() sessionstore.Store { return n.store }

func (a app) store() sessionstore.Store { return a.node.(sessionstore.Keeper).SessionStore() }

func (a app) login(user string) sessions.Tokens {
	a.t.Helper()
	tokens, err := a.Login(a.t.Context(), user, sessions.Options{})
	wantNil(a.t, err)
	return tokens
}

func (a app) refresh(old sessions.Tokens) sessions.Tokens {
	a.t.Helper()
	tokens, err := a.Refresh(a.t.Context(), old.RefreshToken)
	wantNil(a.t, err)
	return tokens
}

// rotateTwice makes old a token that suggests a theft. It needs virtual time.
func (a app) rotateTwice(old sessions.Tokens) sessions.Tokens {
	a.t.Helper()
	for range 2 {
		time.Sleep(burstWindow)
		old = a.refresh(old)
	}
	return old
}

func (a app) check(tokens sessions.Tokens) error {
	_, err := a.guard.Check(a.t.Context(), tokens.AccessToken)
	return err
}

func (a app) tryRefresh(tokens sessions.Tokens) error {
	_, err := a.Refresh(a.t.Context(), tokens.RefreshToken)
	return err
}

// wantLive fails unless the tokens work. They still work afterwards, because a refresh can be repeated.
func (a app) wantLive(all ...sessions.Tokens) {
	a.t.Helper()
	for _, tokens := range all {
		wantNil(a.t, a.check(tokens))
		wantNil(a.t, a.check(a.refresh(tokens)))
	}
}

func (a app) wantEnded(all ...sessions.Tokens) {
	a.t.Helper()
	for _, tokens := range all {
		wantStatus(a.t, a.check(tokens), http.StatusUnauthorized)
		wantStatus(a.t, a.tryRefresh(tokens), http.StatusUnauthorized)
	}
}

func (a app) wantListed(user string, all ...sessions.Tokens) {
	a.t.Helper()
	var got, want []string
	for _, session := range must(a.List(a.t.Context(), user)) {
		got = append(got, session.ID)
	}
	for _, tokens := range all {
		want = append(want, tokens.SessionID)
	}
	if !slices.Equal(got, want) {
		a.t.Fatalf("%s has the sessions %v, want %v", user, got, want)
	}
}

func (a app) rows() []sessionstore.Row {
	return must(a.store().After(a.t.Context(), "", 1<<30))
}

// recordOf returns the list's record for a session, or the zero record.
func (a app) recordOf(tokens sessions.Tokens) rescind.Record {
	lookup := rescind.Token{Issuer: guard.DefaultIssuer, Session: tokens.SessionID}
	for _, finding := range a.node.(nodeapi.Explainer).Explain(lookup) {
		if finding.Scope == rescind.ScopeSID {
			return finding.Record
		}
	}
	return rescind.Record{}
}

func wantNil(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantIs(t testing.TB, err, target error) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Fatalf("got the error %v, want %v", err, target)
	}
}

func wantStatus(t testing.TB, err error, status int) {
	t.Helper()
	if got := token.Status(err); got != status {
		t.Fatalf("got the status %d (%v), want %d", got, err, status)
	}
}

// interruption is a Config.Claims that lets a test act in the middle of a login or a refresh.
type interruption struct {
	role string
	next func() // This runs once, after the role has been read.
}

func (i *interruption) claims(context.Context, string) (map[string]any, error) {
	claims := map[string]any{"role": i.role}
	if next := i.next; next != nil {
		i.next = nil
		next()
	}
	return claims, nil
}
