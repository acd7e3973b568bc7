package sqlstore

// This file has one test for each method of guard.Guard. sqlguard_test.go runs them over each pair of replicas.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

// pair is two replicas of one list. A test changes the list at one of them, and expects the effect at both.
type pair struct{ at, other guarded }

var methodTests = map[string]func(*testing.T, pair){
	"Check":            checkTest(checkByMethod),
	"CheckClaims":      checkTest(checkByClaims),
	"ParseWithClaims":  checkTest(checkByParser),
	"Protect":          checkTest(checkByProtect),
	"Middleware":       checkTest(checkByMiddleware),
	"Verifier":         checkTest(checkByVerifier),
	"Logout":           sessionLogoutTest(logOutByHandler),
	"LogoutToken":      sessionLogoutTest(logOutByToken),
	"LogoutClaims":     sessionLogoutTest(logOutByClaims),
	"LogoutSession":    sessionLogoutTest(logOutBySession),
	"LogoutUser":       userLogoutTest(logOutByUser),
	"LogoutEverywhere": userLogoutTest(logOutEverywhere),
	"Suspend":          testSuspend,
	"SuspendUntil":     testSuspendUntil,
	"UserStatus":       testUserStatus,
	"Reinstate":        testReinstate,
	"CheckUser":        testCheckUser,
	"CheckRefresh":     testCheckRefresh,
	"Rotate":           testRotate,
	"UseOnce":          testUseOnce,
	"UntilLogout":      testUntilLogout,
	"Host":             testHost,
	"Node":             testNode,
	"Ready":            testReady,
	"ReadyFresh":       testReadyFresh,
	"Close":            testClose,
	"String":           printTest("%v"),
	"GoString":         printTest("%#v"),
}

// logIn returns an access token of a new session. Each test has its own users, so the tests can share a list.
func logIn(t *testing.T, user string, age time.Duration) guard.Claims {
	return signed(t, user, rand.Text(), "access", age)
}

func signed(t *testing.T, user, session, kind string, age time.Duration) guard.Claims {
	c := guard.Claims{ID: rand.Text(), User: user, Session: session}
	c.IssuedAt = time.Now().Add(-age).Truncate(time.Second)
	c.ExpiresAt = c.IssuedAt.Add(30 * time.Minute)
	c.Raw = must(jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"jti": c.ID, "sub": user, "sid": session, "token_type": kind, "iat": c.IssuedAt.Unix(), "exp": c.ExpiresAt.Unix(),
	}).SignedString(secret))(t)
	return c
}

// use presents a token to a guard in one way.
type use func(context.Context, *guard.Guard, guard.Claims) error

// succeed repeats a call after a 503, as a client does. A busy machine can delay a statement for seconds.
func (g guarded) succeed(t *testing.T, call use, c guard.Claims) {
	t.Helper()
	var err error
	fixtures.Poll(func() bool {
		err = call(t.Context(), g.Guard, c)
		return !errors.Is(err, errUnavailable) && statusOf(err) != http.StatusServiceUnavailable
	})
	if err != nil {
		t.Fatal(err)
	}
}

func statusOf(err error) int {
	if err == nil {
		return http.StatusOK
	}
	return token.Status(err)
}

// expect fails the test unless the next check at each replica gives want. That guarantee is suspended, and the log says
// so, if the machine is too busy to read within 200 ms.
func (p pair) expect(t *testing.T, check use, c guard.Claims, want error) {
	t.Helper()
	for _, g := range []guarded{p.other, p.at} {
		err := check(t.Context(), g.Guard, c)
		if !errors.Is(err, want) && !strings.Contains(g.log.String(), "checks do not wait") {
			t.Errorf("a check at %s gives %v, want %v", g.entrance.name, err, want)
		}
	}
	p.expectSoon(t, check, c, want)
}

func (p pair) expectSoon(t *testing.T, check use, c guard.Claims, want error) {
	t.Helper()
	for _, g := range []guarded{p.other, p.at} {
		fixtures.Eventually(t, "the expected answer at "+g.entrance.name, func() bool {
			return errors.Is(check(t.Context(), g.Guard, c), want)
		})
	}
}

var errUnavailable = errors.New("the answer is 503")

// callHandler sends a request with the token to a handler, and returns the error that the answer's status stands for.
func callHandler(ctx context.Context, h http.Handler, c guard.Claims) error {
	request := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", nil)
	request.Header.Set("Authorization", "Bearer "+c.Raw)
	answer := httptest.NewRecorder()
	h.ServeHTTP(answer, request)
	switch answer.Code {
	case http.StatusOK:
		return nil
	case http.StatusUnauthorized:
		return token.ErrRevoked
	case http.StatusServiceUnavailable:
		return errUnavailable
	}
	return errors.New(answer.Body.String())
}

var hello = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})

func checkByMethod(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	_, err := g.Check(ctx, c.Raw)
	return err
}

func checkByClaims(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return g.CheckClaims(ctx, c)
}

func checkByParser(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	_, err := g.ParseWithClaims(ctx, c.Raw, jwt.MapClaims{})
	return err
}

func checkByProtect(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return callHandler(ctx, g.Protect(hello), c)
}

func checkByMiddleware(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return callHandler(ctx, g.Middleware()(hello), c)
}

func checkByVerifier(_ context.Context, g *guard.Guard, c guard.Claims) error {
	_, err := g.Verifier().Verify(c.Raw)
	return err
}

func checkRefresh(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	_, err := g.CheckRefresh(ctx, c.Raw)
	return err
}

func rotate(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	_, err := g.Rotate(ctx, c.Raw)
	return err
}

func useOnce(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return g.UseOnce(ctx, c)
}

func logOutByHandler(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return callHandler(ctx, http.HandlerFunc(g.Logout), c)
}

func logOutByToken(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return g.LogoutToken(ctx, c.Raw)
}

func logOutByClaims(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return g.LogoutClaims(ctx, c)
}

func logOutBySession(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return g.LogoutSession(ctx, c.Session)
}

func logOutByUser(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return g.LogoutUser(ctx, c.User)
}

func logOutEverywhere(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return callHandler(ctx, http.HandlerFunc(g.LogoutEverywhere), c)
}

func suspend(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return g.Suspend(ctx, c.User)
}

func reinstate(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return g.Reinstate(ctx, c.User)
}

func checkTest(check use) func(*testing.T, pair) {
	return func(t *testing.T, p pair) {
		c := logIn(t, rand.Text(), time.Minute)
		p.expect(t, check, c, nil)
		p.at.succeed(t, logOutByToken, c)
		p.expect(t, check, c, token.ErrRevoked)
	}
}

func sessionLogoutTest(logOut use) func(*testing.T, pair) {
	return func(t *testing.T, p pair) {
		c := logIn(t, rand.Text(), time.Minute)
		p.expect(t, checkByMethod, c, nil)
		p.at.succeed(t, logOut, c)

		p.expect(t, checkByMethod, c, token.ErrRevoked)
		p.expect(t, checkByMethod, signed(t, c.User, c.Session, "access", 0), token.ErrRevoked)
		p.expect(t, checkByMethod, logIn(t, c.User, time.Minute), nil)
	}
}

func userLogoutTest(logOut use) func(*testing.T, pair) {
	return func(t *testing.T, p pair) {
		c := logIn(t, rand.Text(), time.Minute)
		otherDevice := logIn(t, c.User, 0)
		p.at.succeed(t, logOut, c)

		p.expect(t, checkByMethod, c, token.ErrRevoked)
		p.expect(t, checkByMethod, otherDevice, token.ErrRevoked)
		p.expect(t, checkByMethod, logIn(t, c.User, 0), nil)
		p.expect(t, checkByMethod, logIn(t, rand.Text(), time.Minute), nil)
	}
}

func testSuspend(t *testing.T, p pair) {
	c := logIn(t, rand.Text(), time.Minute)
	p.at.succeed(t, suspend, c)

	p.expect(t, checkByMethod, c, token.ErrRevoked)
	p.expect(t, checkByMethod, logIn(t, c.User, 0), token.ErrRevoked)
}

// expectStatus is expect for the status of the token's user.
func (p pair) expectStatus(t *testing.T, c guard.Claims, isRight func(guard.UserStatus) bool) {
	t.Helper()
	p.expect(t, func(_ context.Context, g *guard.Guard, c guard.Claims) error {
		status, err := g.UserStatus(c.User)
		if err == nil && !isRight(status) {
			return fmt.Errorf("the status %+v", status)
		}
		return err
	}, c, nil)
}

func testSuspendUntil(t *testing.T, p pair) {
	c := logIn(t, rand.Text(), time.Minute)
	p.other.succeed(t, suspend, c)

	for _, span := range []time.Duration{2 * time.Hour, time.Hour, 3 * time.Hour} {
		until := time.Now().Add(span).Truncate(time.Second)
		p.at.succeed(t, func(ctx context.Context, g *guard.Guard, c guard.Claims) error {
			return g.SuspendUntil(ctx, c.User, until)
		}, c)
		p.expectStatus(t, c, func(s guard.UserStatus) bool { return s.Suspended && s.Until.Equal(until) })
		p.expect(t, checkByMethod, logIn(t, c.User, 0), token.ErrSuspended)
		p.at, p.other = p.other, p.at
	}
}

func testUserStatus(t *testing.T, p pair) {
	c := logIn(t, rand.Text(), time.Minute)
	p.expectStatus(t, c, func(s guard.UserStatus) bool { return s == guard.UserStatus{} })

	p.at.succeed(t, logOutByUser, c)
	p.expectStatus(t, c, func(s guard.UserStatus) bool { return !s.Suspended && s.EndedBefore.After(c.IssuedAt) })
}

func testCheckUser(t *testing.T, p pair) {
	checkUser := func(_ context.Context, g *guard.Guard, c guard.Claims) error { return g.CheckUser(c.User) }
	c := logIn(t, rand.Text(), time.Minute)
	p.expect(t, checkUser, c, nil)

	p.at.succeed(t, suspend, c)
	p.expect(t, checkUser, c, token.ErrSuspended)
}

func testReinstate(t *testing.T, p pair) {
	c := logIn(t, rand.Text(), time.Minute)
	p.other.succeed(t, suspend, c)
	p.expect(t, checkByMethod, c, token.ErrRevoked)
	p.at.succeed(t, reinstate, c)

	p.expect(t, checkByMethod, logIn(t, c.User, 0), nil)
	p.expect(t, checkByMethod, c, token.ErrRevoked)
}

func testCheckRefresh(t *testing.T, p pair) {
	access := logIn(t, rand.Text(), time.Minute)
	refresh := signed(t, access.User, access.Session, "refresh", time.Minute)
	p.expect(t, checkRefresh, refresh, nil)
	p.at.succeed(t, logOutByToken, access)
	p.expect(t, checkRefresh, refresh, token.ErrRevoked)
}

// A refresh token that appears after a much newer one was used ends the session, also at another replica.
func testRotate(t *testing.T, p pair) {
	access := logIn(t, rand.Text(), time.Minute)
	stolen := signed(t, access.User, access.Session, "refresh", 10*time.Minute)
	successor := signed(t, access.User, access.Session, "refresh", 5*time.Minute)
	p.at.succeed(t, rotate, successor)
	p.expectSoon(t, checkRefresh, stolen, token.ErrRevoked)
	p.expect(t, checkByMethod, access, nil)

	if err := rotate(t.Context(), p.other.Guard, stolen); !errors.Is(err, token.ErrReused) {
		t.Errorf("the stolen token gives %v", err)
	}
	p.expectSoon(t, checkByMethod, access, token.ErrRevoked)
}

func testUseOnce(t *testing.T, p pair) {
	link := logIn(t, rand.Text(), time.Minute)
	p.at.succeed(t, useOnce, link)
	p.expect(t, useOnce, link, token.ErrConsumed)
}

func testUntilLogout(t *testing.T, p pair) {
	c := logIn(t, rand.Text(), time.Minute)
	stream, cancel := p.other.UntilLogout(t.Context(), must(p.other.Check(t.Context(), c.Raw))(t))
	defer cancel()
	if stream.Err() != nil {
		t.Fatalf("the stream has ended before the logout: %v", context.Cause(stream))
	}

	p.at.succeed(t, logOutByToken, c)
	fixtures.Eventually(t, "the stream ends", func() bool { return errors.Is(context.Cause(stream), token.ErrRevoked) })
}

func testNode(t *testing.T, p pair) {
	s := p.at.node().Status()
	if !s.Ready || !s.Store.SQL || len(s.Transports) > 0 {
		t.Errorf("the node is not ready on the database alone: %+v", s)
	}
}

func printTest(verb string) func(*testing.T, pair) {
	return func(t *testing.T, p pair) {
		if got := fmt.Sprintf(verb, p.at.Guard); got != "guard.Guard" {
			t.Errorf("%s prints %s, want only the type's name", verb, got)
		}
	}
}

func probe(ctx context.Context, g *guard.Guard, c guard.Claims) error {
	return callHandler(ctx, http.HandlerFunc(g.Ready), c)
}

func testReady(t *testing.T, p pair) { p.expect(t, probe, guard.Claims{}, nil) }

func testReadyFresh(t *testing.T, p pair) {
	probeFresh := func(ctx context.Context, g *guard.Guard, c guard.Claims) error {
		return callHandler(ctx, http.HandlerFunc(g.ReadyFresh), c)
	}
	p.expect(t, probeFresh, guard.Claims{}, nil)
}

// A replica that starts later knows the earlier logouts. Closing it leaves its own logouts and the application's pool.
func testClose(t *testing.T, p pair) {
	before := logIn(t, rand.Text(), time.Minute)
	p.other.succeed(t, logOutByToken, before)
	third := must(p.at.entrance.tryOpen(t, p.at.db, p.at.variables...))(t)
	if err := checkByMethod(t.Context(), third.Guard, before); !errors.Is(err, token.ErrRevoked) {
		t.Errorf("a new replica gives %v for a token that was logged out", err)
	}
	own := logIn(t, rand.Text(), time.Minute)
	third.succeed(t, logOutByToken, own)

	if err := errors.Join(third.Close(), third.Close(), third.db.PingContext(t.Context())); err != nil {
		t.Error(err)
	}
	for _, call := range []use{probe, checkByProtect} {
		if err := call(t.Context(), third.Guard, logIn(t, rand.Text(), 0)); !errors.Is(err, errUnavailable) {
			t.Errorf("a closed guard gives %v", err)
		}
	}
	p.expect(t, checkByMethod, own, token.ErrRevoked)
}

func testHost(t *testing.T, p pair) {
	// The Watcher of an adapted member is that member itself.
	if got, want := any(p.at.Host().Logouts.Node.Watcher()), any(p.at.Node()); got != want {
		t.Errorf("the host logs out at %v, want the guard's node %v", got, want)
	}
}
