package sqlstore

import (
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

var sessionRounds = flag.Int("sessions.rounds", 1, "how often the tests of package sessions repeat each race")

// sessionApp is a replica of an application with package sessions.
type sessionApp struct {
	*sessions.Manager
	guard *guard.Guard
}

func sessionsOf(t *testing.T, g *guard.Guard, c sessions.Config) sessionApp {
	t.Helper()
	manager := must(retrying(func() (*sessions.Manager, error) { return sessions.New(t.Context(), g, c) }))(t)
	return sessionApp{Manager: manager, guard: g}
}

// openSessions starts a replica with auto.Open and a pool of its own.
func openSessions(t *testing.T, d *sqltest.Database, c sessions.Config, variables ...string) sessionApp {
	t.Helper()
	g, _, err := openGuard(t, poolOf(t, d.URL()), variables...)
	return sessionsOf(t, must(g, err)(t), c)
}

// openLightSessions starts a replica with sqlguard.Open and a pool of its own.
func openLightSessions(t *testing.T, d *sqltest.Database, c sessions.Config) sessionApp {
	t.Helper()
	environ := map[string]string{"RESCIND_CLUSTER_KEY": base64.StdEncoding.EncodeToString(clusterKey)}
	g := must(sqlguard.Open(t.Context(), guard.Config{
		Secret:   secret,
		Lifetime: time.Hour,
		DB:       poolOf(t, d.URL()),
		Getenv:   func(name string) string { return environ[name] },
		Logger:   new(logbook).logger(),
	}))(t)
	t.Cleanup(func() { g.Close() })
	return sessionsOf(t, g, c)
}

// retrying repeats a call after a 503, as a client does. A busy machine can delay a statement for seconds.
func retrying[T any](call func() (T, error)) (result T, err error) {
	fixtures.Poll(func() bool {
		result, err = call()
		return token.Status(err) != http.StatusServiceUnavailable
	})
	return result, err
}

func (a sessionApp) login(t *testing.T, user string, o sessions.Options) sessions.Tokens {
	t.Helper()
	return must(a.Login(t.Context(), user, o))(t)
}

func (a sessionApp) tryRefresh(t *testing.T, tokens sessions.Tokens) (sessions.Tokens, error) {
	return retrying(func() (sessions.Tokens, error) { return a.Refresh(t.Context(), tokens.RefreshToken) })
}

func (a sessionApp) list(t *testing.T, user string) []sessions.Session {
	t.Helper()
	return must(retrying(func() ([]sessions.Session, error) { return a.List(t.Context(), user) }))(t)
}

// wantEnded waits until the replica refuses the access token, and then fails unless it refuses the refresh token.
func (a sessionApp) wantEnded(t *testing.T, tokens sessions.Tokens) {
	t.Helper()
	fixtures.Eventually(t, "the access token is revoked", func() bool {
		_, err := a.guard.Check(t.Context(), tokens.AccessToken)
		return errors.Is(err, token.ErrRevoked)
	})
	if _, err := a.tryRefresh(t, tokens); token.Status(err) != http.StatusUnauthorized {
		t.Errorf("the refresh of an ended session gets %v", err)
	}
}

// atOnce runs n calls at the same time, and waits for them.
func atOnce(n int, call func(i int)) {
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { call(i) })
	}
	running.Wait()
}

func TestSessionsAcrossReplicas(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		ctx := t.Context()
		a := openSessions(t, d, sessions.Config{})
		ownNode := must(guard.New(ctx, open(t, d), guard.Config{Secret: secret, Lifetime: time.Hour}))(t)
		defer ownNode.Close()
		b := sessionsOf(t, ownNode, sessions.Config{})

		before := time.Now().Truncate(time.Millisecond)
		phone := a.login(t, "ada", sessions.Options{Device: "📱 \x00\xff'\\", Claims: map[string]any{"tenant": "ü$1"}})
		laptop := b.login(t, "ada", sessions.Options{Device: strings.Repeat("é", 999), IP: "::1"})
		phone = must(b.tryRefresh(t, phone))(t)
		if tenant := string(must(a.guard.Check(ctx, phone.AccessToken))(t).Claim("tenant")); tenant != `"ü$1"` {
			t.Errorf("the tenant is %s", tenant)
		}

		listed := a.list(t, "ada")
		if len(listed) != 2 || listed[0].Device != strings.Repeat("é", 128) || listed[1].Device != "📱 \ufffd\ufffd'\\" {
			t.Fatalf("got the sessions %+v", listed)
		}
		if s := listed[1]; s.LoggedInAt.Before(before) || s.RefreshedAt.Before(listed[0].LoggedInAt) {
			t.Errorf("got the times %+v after %v", listed, before)
		}
		readable := admin(t, d, "SELECT user_id, logged_in_at FROM rescind_sessions")
		if !strings.Contains(readable, "ada") {
			t.Errorf("the table shows %q", readable)
		}
		if dump := must(d.Dump())(t); strings.Contains(dump, phone.RefreshToken[30:60]) {
			t.Error("the dump has a refresh token")
		}

		if err := a.ForceRefresh(ctx, "ada"); err != nil {
			t.Fatal(err)
		}
		fixtures.Eventually(t, "the token counts as expired", func() bool {
			_, err := b.guard.Check(ctx, phone.AccessToken)
			return errors.Is(err, token.ErrExpired)
		})
		phone = must(b.tryRefresh(t, phone))(t)

		must(a, a.guard.LogoutToken(ctx, laptop.RefreshToken))(t)
		must(b, b.End(ctx, "ada", phone.SessionID))(t)
		a.wantEnded(t, phone)
		b.wantEnded(t, laptop)
	})
}

// Without gossip, a record waits 400 ms for the other replicas. A call that ends nothing stores none.
func TestLiveSessionsStoreNoRecord(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		a := openLightSessions(t, d, sessions.Config{MaxPerUser: 2})
		loggedOut := a.login(t, "ada", sessions.Options{})
		must(a, a.guard.LogoutToken(t.Context(), loggedOut.RefreshToken))(t)
		status := a.guard.Node().(*cluster.Node).Status

		before := status().Revocations[rescind.ScopeSID]
		for range 2 {
			must(a.tryRefresh(t, a.login(t, "ada", sessions.Options{})))(t)
		}
		if after := status().Revocations[rescind.ScopeSID]; before != 1 || after != 1 {
			t.Errorf("the list had %d records of sessions, and now has %d", before, after)
		}
	})
}

func TestSessionsOfSimilarUsers(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		a := openSessions(t, d, sessions.Config{MaxPerUser: 1})
		users := []string{"ada", "Ada", "ada ", "adá", "1", "01", "1.0", strings.Repeat("😀", 256)}
		var all []sessions.Tokens
		for _, user := range users {
			all = append(all, a.login(t, user, sessions.Options{}))
		}
		for i, user := range users {
			if listed := a.list(t, user); len(listed) != 1 || listed[0].ID != all[i].SessionID {
				t.Errorf("%q has the sessions %+v", user, listed)
			}
			if err := a.End(t.Context(), user, all[(i+1)%len(all)].SessionID); !errors.Is(err, sessions.ErrNoSession) {
				t.Errorf("%q has ended the session of another user: %v", user, err)
			}
		}

		otherApp := openSessions(t, d, sessions.Config{}, "RESCIND_CLUSTER_NAME=other")
		if _, err := otherApp.tryRefresh(t, all[0]); token.Status(err) != http.StatusUnauthorized {
			t.Errorf("another application's refresh gets %v", err)
		}
		if listed := otherApp.list(t, "ada"); len(listed) > 0 {
			t.Errorf("another application lists %+v", listed)
		}
	})
}

func TestSimultaneousLoginsAtTheLimit(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		const limit, logins = 3, 12
		config := sessions.Config{MaxPerUser: limit}
		replicas := []sessionApp{openSessions(t, d, config), openSessions(t, d, config)}

		for round := range *sessionRounds {
			user := fmt.Sprint("user", round)
			var all [logins]sessions.Tokens
			var errs [logins]error
			atOnce(logins, func(i int) { all[i], errs[i] = replicas[i%2].Login(t.Context(), user, sessions.Options{}) })
			if err := errors.Join(errs[:]...); token.Status(err) == http.StatusServiceUnavailable {
				t.Logf("a failed login may have displaced a session: %v", err)
				continue
			} else if err != nil {
				t.Fatal(err)
			}

			isLive := map[string]bool{}
			for _, session := range replicas[0].list(t, user) {
				isLive[session.ID] = true
			}
			if len(isLive) != limit {
				t.Fatalf("%d sessions live, want %d", len(isLive), limit)
			}
			for i, tokens := range all {
				if other := replicas[(i+1)%2]; isLive[tokens.SessionID] {
					must(other.guard.Check(t.Context(), tokens.AccessToken))(t)
					must(other.tryRefresh(t, tokens))(t)
				} else {
					other.wantEnded(t, tokens)
				}
			}
		}
	})
}

func TestParallelRefreshes(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		replicas := []sessionApp{openSessions(t, d, sessions.Config{}), openSessions(t, d, sessions.Config{})}
		for range 5 * *sessionRounds {
			tokens := replicas[0].login(t, "ada", sessions.Options{}) // Only a login's token rotates at once.
			var got [6]sessions.Tokens
			var errs [6]error
			atOnce(len(got), func(i int) { got[i], errs[i] = replicas[i%2].tryRefresh(t, tokens) })
			for i := range got {
				if errs[i] != nil || got[i].RefreshToken != got[0].RefreshToken {
					t.Fatalf("tab %d has got another successor, or the error %v", i, errs[i])
				}
			}
		}
	})
}

func TestRefreshesRaceLogouts(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		ctx := t.Context()
		config := sessions.Config{MaxPerUser: 1}
		a := openLightSessions(t, d, config)
		b := openLightSessions(t, d, config)

		for name, end := range map[string]func(user string, tokens sessions.Tokens) error{
			"End":         func(user string, s sessions.Tokens) error { return a.End(ctx, user, s.SessionID) },
			"LogoutToken": func(_ string, s sessions.Tokens) error { return a.guard.LogoutToken(ctx, s.RefreshToken) },
			"LogoutUser":  func(user string, _ sessions.Tokens) error { return a.guard.LogoutUser(ctx, user) },
			"Suspend":     func(user string, _ sessions.Tokens) error { return a.guard.Suspend(ctx, user) },
			"Login": func(user string, _ sessions.Tokens) error {
				_, err := a.Login(ctx, user, sessions.Options{})
				return err
			},
		} {
			for round := range *sessionRounds {
				user := fmt.Sprint(name, round)
				minted := []sessions.Tokens{b.login(t, user, sessions.Options{})}
				first := minted[0]

				var logout sync.WaitGroup
				logout.Go(func() {
					if _, err := retrying(func() (any, error) { return nil, end(user, first) }); err != nil {
						t.Errorf("%s: %v", name, err)
					}
				})
				fixtures.Eventually(t, name+" stops the refreshes", func() bool {
					next, err := b.Refresh(ctx, minted[len(minted)-1].RefreshToken)
					if err == nil {
						minted = append(minted, next)
					}
					return token.Status(err) == http.StatusUnauthorized
				})
				logout.Wait()

				for _, tokens := range minted {
					b.wantEnded(t, tokens)
				}
			}
		}
	})
}
