package sessions_test

import (
	"context"
	"crypto"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/storage/sessionstore"
	"rescind/rescindtest"
	"rescind/token"
)

func TestAccessTokenIsAnOrdinaryJWT(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		numericUser := func(context.Context, string) (map[string]any, error) { return map[string]any{"uid": 42}, nil }
		a := newApp(t, sessions.Config{Claims: numericUser}, func(c *guard.Config) {
			c.UserClaim = "uid"
			c.Issuer = token.TrustedIssuer{Issuer: "https://app.example", Audience: []string{"api"}, SessionClaim: "login"}
		})
		const tenant = 1<<53 + 1
		tokens := must(a.Login(t.Context(), "42", sessions.Options{Claims: map[string]any{"tenant": tenant}}))
		tokens = a.refresh(tokens)

		var claims struct {
			jwt.RegisteredClaims
			User    int    `json:"uid"`
			Session string `json:"login"`
			Tenant  int64  `json:"tenant"`
		}
		_, err := jwt.ParseWithClaims(tokens.AccessToken, &claims, func(*jwt.Token) (any, error) { return secret, nil },
			jwt.WithIssuer("https://app.example"), jwt.WithAudience("api"), jwt.WithIssuedAt(), jwt.WithExpirationRequired())
		wantNil(t, err)
		if claims.User != 42 || claims.Session != tokens.SessionID || claims.Tenant != tenant || tokens.ExpiresIn != 900 {
			t.Errorf("got the claims %+v, which expire in %d s", claims, tokens.ExpiresIn)
		}

		wantNil(t, a.guard.LogoutUser(t.Context(), "42"))
		a.wantEnded(tokens)
	})
}

func issuerWith(key ed25519.PublicKey) token.TrustedIssuer {
	return token.TrustedIssuer{Issuer: "app", Algorithms: []string{"EdDSA"}, PublicKeys: []crypto.PublicKey{key}}
}

func TestPublicKeys(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	sign := func(claims jwt.MapClaims) (string, error) {
		unsigned := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims)
		unsigned.Header["kid"] = "first"
		return unsigned.SignedString(private)
	}
	a := newApp(t, sessions.Config{Sign: sign}, func(c *guard.Config) {
		c.Secret = nil
		c.Issuer = issuerWith(public)
	})
	tokens := a.login("ada")
	a.wantLive(tokens)

	key := rescind.Key{Scope: rescind.ScopeKID, Issuer: "app", ID: "first"}
	must(a.node.Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckDefault))
	wantStatus(t, a.tryRefresh(tokens), http.StatusInternalServerError) // The session waits for the next key.
	a.wantListed("ada", tokens)
}

func TestRetryGetsTheSameSuccessor(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		first := a.login("ada")
		lost := a.refresh(first)
		time.Sleep(10 * time.Hour)
		again := a.refresh(first)
		if again.RefreshToken != lost.RefreshToken || again.RefreshToken == first.RefreshToken {
			t.Error("the retry has not got the same successor")
		}
		a.wantLive(again)
		if record := a.recordOf(first); record != (rescind.Record{}) {
			t.Errorf("a live session has the record %v", record)
		}
	})
}

func TestOlderRefreshTokenEndsTheSession(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		stolen, other := a.login("ada"), a.login("ada")
		newest := a.rotateTwice(stolen)

		wantIs(t, a.tryRefresh(stolen), token.ErrReused)
		a.wantEnded(newest)
		a.wantListed("ada", other)
	})
}

func TestReuseEndsTheSessionOnAFullList(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		node := rescindtest.NewNode(time.Now)
		a := appOn(t, node, sessions.Config{})
		stolen := a.login("ada")
		newest := a.rotateTwice(stolen)

		node.SetTrouble(rescindtest.Trouble{Refusal: rescind.ErrFull})
		wantStatus(t, a.tryRefresh(stolen), http.StatusServiceUnavailable)
		wantStatus(t, a.tryRefresh(newest), http.StatusUnauthorized)
	})
}

func TestParallelTabs(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var during interruption
		a := newApp(t, sessions.Config{Claims: during.claims})
		first := a.login("ada")

		var faster sessions.Tokens
		during.next = func() { faster = a.refresh(first) }
		if slower := a.refresh(first); slower.RefreshToken != faster.RefreshToken {
			t.Error("the tabs have got different refresh tokens")
		}

		var newest sessions.Tokens
		during.next = func() { newest = a.rotateTwice(faster) }
		wantStatus(t, a.tryRefresh(faster), http.StatusServiceUnavailable)
		a.wantLive(newest)
	})
}

func TestRefreshCannotEscapeALogoutOfItsUser(t *testing.T) {
	for _, authTime := range []bool{false, true} {
		inVirtualTime(t, func(t *testing.T) {
			withAuthTime := func(c *guard.Config) { c.Issuer.AuthTime = authTime }
			behind := newApp(t, sessions.Config{}, withAuthTime)
			knowing := newApp(t, sessions.Config{}, withAuthTime)
			tokens := behind.login("ada")

			wantNil(t, knowing.guard.LogoutUser(t.Context(), "ada"))
			time.Sleep(time.Minute)
			wantIs(t, knowing.check(behind.refresh(tokens)), token.ErrRevoked)

			own := must(jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
				"sub": "ada", "iat": time.Now().Unix(), "exp": time.Now().Unix() + 60, "auth_time": time.Now().Unix() - 600,
			}).SignedString(secret))
			if _, err := knowing.guard.Check(t.Context(), own); err == nil {
				t.Errorf("with AuthTime %t, the application's own token escapes the logout", authTime)
			}
		})
	}
}

func TestLoginClaimCannotPostdateAToken(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		claims := claimsIn(a.login("ada").AccessToken)
		claims["urn:rescind:login"] = time.Now().Add(10 * time.Second).UnixMilli()
		postdated := must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret))

		time.Sleep(time.Second)
		wantNil(t, a.guard.LogoutUser(t.Context(), "ada"))
		wantIs(t, a.check(sessions.Tokens{AccessToken: postdated}), token.ErrRevoked)
	})
}

func TestLoginAndLogoutOfTheUser(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var during interruption
		a := newApp(t, sessions.Config{Claims: during.claims})
		ctx := t.Context()

		passwordRead := time.Now()
		wantNil(t, a.guard.LogoutUser(ctx, "ada"))
		_, err := a.Login(ctx, "ada", sessions.Options{AuthenticatedAt: passwordRead})
		wantIs(t, err, token.ErrSuperseded)

		underWay := sessions.From(loginRequest())
		wantNil(t, a.guard.LogoutUser(ctx, "ada"))
		_, err = a.Login(ctx, "ada", underWay)
		wantIs(t, err, token.ErrSuperseded)
		a.wantLive(must(a.Login(ctx, "ada", sessions.From(loginRequest()))))

		during.next = func() { wantNil(t, a.guard.LogoutUser(ctx, "ada")) }
		_, err = a.Login(ctx, "ada", sessions.Options{})
		wantIs(t, err, token.ErrSuperseded)

		// A security event does not wait for the next second, and its cutoff may be ahead.
		user := rescind.Key{Scope: rescind.ScopeSub, Issuer: guard.DefaultIssuer, ID: "ada"}
		must(a.node.Revoke(ctx, rescind.Revocation{Key: user, IssuedBefore: time.Now().Add(time.Second)}, 0))
		tokens := a.login("ada")
		a.wantLive(tokens)

		wantNil(t, a.guard.Suspend(ctx, "ada"))
		_, err = a.Login(ctx, "ada", sessions.Options{})
		wantIs(t, err, token.ErrSuspended)
		wantIs(t, a.tryRefresh(tokens), token.ErrSuspended)
		wantNil(t, a.guard.Reinstate(ctx, "ada"))
		a.wantEnded(tokens)
		tokens = a.login("ada")
		a.wantListed("ada", tokens)

		wantNil(t, a.guard.SuspendUntil(ctx, "ada", time.Now().Add(time.Minute)))
		_, err = a.Login(ctx, "ada", sessions.Options{})
		wantIs(t, err, token.ErrSuspended)
		time.Sleep(time.Minute + 2*time.Second)
		a.wantEnded(tokens)
		a.wantListed("ada", a.login("ada"))
	})
}

func TestForceRefresh(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		roles := interruption{role: "admin"}
		a := newApp(t, sessions.Config{Claims: roles.claims}, func(c *guard.Config) {
			c.ParserOptions = []jwt.ParserOption{jwt.WithLeeway(time.Minute)}
		})
		ctx := t.Context()
		old, other := a.login("ada"), a.login("bob")
		stream, stop := a.guard.UntilLogout(ctx, must(a.guard.Check(ctx, old.AccessToken)))
		defer stop()

		// The role changes after the refresh has read it, and the refresh goes on in the next second.
		roles.next = func() {
			roles.role = "reader"
			wantNil(t, a.ForceRefresh(ctx, "ada"))
			time.Sleep(time.Second)
		}
		renewed := a.refresh(old)
		if role := string(must(a.guard.Check(ctx, renewed.AccessToken)).Claim("role")); role != `"reader"` {
			t.Errorf("the role is %s", role)
		}

		wantIs(t, a.check(old), token.ErrExpired)
		_, err := a.guard.ParseWithClaims(ctx, old.AccessToken, jwt.MapClaims{})
		wantIs(t, err, jwt.ErrTokenExpired)
		synctest.Wait()
		wantIs(t, context.Cause(stream), token.ErrExpired)
		a.wantLive(other)

		// A client that gets its 401 refreshes in the same second.
		go a.ForceRefresh(ctx, "ada")
		synctest.Wait()
		wantIs(t, a.check(renewed), token.ErrExpired)
		wantNil(t, a.check(a.refresh(renewed)))
	})
}

func TestClaimsThatFail(t *testing.T) {
	var failure error
	a := newApp(t, sessions.Config{Claims: func(context.Context, string) (map[string]any, error) { return nil, failure }})
	tokens := a.login("ada")

	failure = fmt.Errorf("ask the directory: %w", token.ErrExpired)
	for range 3 {
		wantStatus(t, a.tryRefresh(tokens), http.StatusServiceUnavailable)
	}
	failure = nil
	a.wantLive(tokens)

	failure = fmt.Errorf("ask the directory: %w", sessions.ErrNoUser)
	wantIs(t, a.tryRefresh(tokens), sessions.ErrNoUser)
	failure = nil
	a.wantEnded(tokens)
}

func TestEndingSessions(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		ctx := t.Context()
		phone, tablet, laptop, bob := a.login("ada"), a.login("ada"), a.login("ada"), a.login("bob")

		for _, id := range []string{bob.SessionID, "", "\x00", strings.Repeat("A", 26)} {
			wantIs(t, a.End(ctx, "ada", id), sessions.ErrNoSession)
		}
		gone, cancel := context.WithCancel(ctx)
		cancel()
		wantNil(t, a.End(gone, "ada", phone.SessionID))
		a.wantListed("ada", laptop, tablet)

		wantNil(t, a.EndOthers(gone, "ada", laptop.SessionID))
		a.wantEnded(phone, tablet)
		a.wantLive(laptop, bob)

		wantNil(t, a.Forget(gone, "ada"))
		a.wantEnded(laptop)
		if rows := a.rows(); len(rows) != 1 {
			t.Errorf("%d rows are left, want only bob's", len(rows))
		}
	})
}

func TestUnconfirmedEndCanBeRepeated(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		node := rescindtest.NewNode(time.Now)
		a := appOn(t, node, sessions.Config{AccessLifetime: 3 * time.Hour})
		tokens := a.login("ada")

		node.SetTrouble(rescindtest.Trouble{Unconfirmed: true})
		for range 2 {
			wantStatus(t, a.End(t.Context(), "ada", tokens.SessionID), http.StatusServiceUnavailable)
			wantStatus(t, a.EndOthers(t.Context(), "ada", ""), http.StatusServiceUnavailable)
			time.Sleep(80 * time.Minute) // The sweep must leave the row.
		}
		node.SetTrouble(rescindtest.Trouble{})
		wantNil(t, a.End(t.Context(), "ada", tokens.SessionID))
	})
}

func TestNodeThatCannotKnow(t *testing.T) {
	node := rescindtest.NewNode(time.Now)
	a := appOn(t, node, sessions.Config{})
	tokens := a.login("ada")

	for _, trouble := range []rescindtest.Trouble{{NotReady: true}, {Stale: true}} {
		node.SetTrouble(trouble)
		_, loginErr := a.Login(t.Context(), "ada", sessions.Options{})
		_, listErr := a.List(t.Context(), "ada")
		for _, err := range []error{loginErr, listErr, a.tryRefresh(tokens)} {
			wantStatus(t, err, http.StatusServiceUnavailable)
		}
	}
	node.SetTrouble(rescindtest.Trouble{})
	a.wantListed("ada", tokens)
}

func TestMaxPerUser(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var during interruption
		a := newApp(t, sessions.Config{MaxPerUser: 2, Claims: during.claims})
		first, second, loggedOut := a.login("ada"), a.login("ada"), a.login("ada")
		a.wantEnded(first)
		if lasts := time.Until(a.recordOf(first).ExpiresAt.Time()); lasts <= 0 || lasts > 15*time.Minute {
			t.Errorf("the record lasts for %v", lasts)
		}

		wantNil(t, a.guard.LogoutToken(t.Context(), loggedOut.AccessToken))
		third := a.login("ada")
		a.wantListed("ada", third, second)

		// The session has no access token that a record would have to end, and a refresh is about to mint one.
		time.Sleep(time.Hour)
		var fourth sessions.Tokens
		during.next = func() { fourth = a.login("ada") }
		wantStatus(t, a.tryRefresh(second), http.StatusUnauthorized)
		a.wantListed("ada", fourth, third)
	})
}

// interruptedStore runs a function once, before the next write that ends sessions.
type interruptedStore struct {
	sessionstore.Store
	before func()
}

func (s *interruptedStore) interrupt() {
	if before := s.before; before != nil {
		s.before = nil
		before()
	}
}

func (s *interruptedStore) Close(ctx context.Context, ids []string) error {
	s.interrupt()
	return s.Store.Close(ctx, ids)
}

func (s *interruptedStore) Delete(ctx context.Context, ids []string) error {
	if len(ids) > 0 { // The sweep calls without IDs, from its own goroutine.
		s.interrupt()
	}
	return s.Store.Delete(ctx, ids)
}

func (s *interruptedStore) CloseUnused(ctx context.Context, ids []string, until rescind.Millis) (bool, error) {
	s.interrupt()
	return s.Store.CloseUnused(ctx, ids, until)
}

func (s *interruptedStore) DeleteUnused(ctx context.Context, ids []string, until rescind.Millis) (bool, error) {
	s.interrupt()
	return s.Store.DeleteUnused(ctx, ids, until)
}

// The login finds a session, which refreshes before it is displaced. Its access token has expired, or soon will.
func TestRefreshDuringADisplacement(t *testing.T) {
	for _, age := range []time.Duration{30 * time.Minute, 14 * time.Minute} {
		inVirtualTime(t, func(t *testing.T) {
			store := &interruptedStore{Store: sessionstore.NewMemory()}
			node := nodeWithRows(store)
			a := appOn(t, node, sessions.Config{MaxPerUser: 1})
			displaced := a.login("ada")
			time.Sleep(age)

			store.before = func() { displaced = a.refresh(displaced) }
			a.login("ada")
			a.wantEnded(displaced)

			lastExpiry := time.Now().Add(time.Duration(displaced.ExpiresIn) * time.Second).Truncate(time.Second)
			if until := a.recordOf(displaced).ExpiresAt.Time(); until.Before(lastExpiry) {
				t.Errorf("at the age of %v, the record ends %v before the token", age, lastExpiry.Sub(until))
			}
		})
	}
}

func TestAUserHasAtMostAThousandRows(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		oldest := a.login("ada")
		for range 1010 {
			wantNil(t, a.guard.LogoutToken(t.Context(), a.login("ada").AccessToken))
		}
		if rows := len(a.rows()); rows > 1000 {
			t.Errorf("the user has %d rows", rows)
		}
		a.wantListed("ada", oldest)
	})
}

// smallNode has so little capacity that each user's quota is one or two records.
type smallNode struct{ *rescindtest.Node }

func (smallNode) FreeCapacity() int { return 32 }

func TestLoginsCannotFillTheList(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := appOn(t, smallNode{rescindtest.NewNode(time.Now)}, sessions.Config{MaxPerUser: 1})
		a.login("ada")
		a.login("ada")
		last := a.login("ada")

		_, err := a.Login(t.Context(), "ada", sessions.Options{})
		wantStatus(t, err, http.StatusTooManyRequests)
		wantStatus(t, a.End(t.Context(), "ada", last.SessionID), http.StatusTooManyRequests)
		a.wantListed("ada", last)

		time.Sleep(25 * time.Minute)
		a.wantListed("ada", a.login("ada"))
	})
}

func TestTimeouts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{IdleLifetime: time.Hour})
		idle, active := a.login("ada"), a.login("ada")
		for range 24 {
			time.Sleep(time.Hour - time.Second)
			active = a.refresh(active)
		}
		a.wantEnded(idle)
		a.wantListed("ada", active)
		if active.ExpiresIn != 24 {
			t.Errorf("the last token expires in %d s, want at the session's end in 24 s", active.ExpiresIn)
		}

		time.Sleep(24 * time.Second)
		wantIs(t, a.tryRefresh(active), token.ErrExpired)
		time.Sleep(3 * time.Hour)
		if rows := a.rows(); len(rows) > 0 {
			t.Errorf("%d rows are left", len(rows))
		}
	})
}

func TestSweepDeletesEndedRowsInSteps(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		for i := range 1200 {
			a.login(fmt.Sprint("user", i))
		}
		everybody := rescind.Key{Scope: rescind.ScopeIss, Issuer: guard.DefaultIssuer}
		must(a.node.Revoke(t.Context(), rescind.Revocation{Key: everybody}, rescind.AckDefault))
		later := a.login("ada")

		time.Sleep(90 * time.Minute)
		if rows := a.rows(); len(rows) != 1 {
			t.Errorf("%d rows are left, want one", len(rows))
		}
		a.wantLive(a.refresh(later))
	})
}

func TestSweepKeepsUpWithLogouts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const perMinute = 120
		a := newApp(t, sessions.Config{AccessLifetime: time.Minute})
		for i := range 30 * perMinute {
			tokens := a.login(fmt.Sprint("user", i))
			wantNil(t, a.guard.LogoutSession(t.Context(), tokens.SessionID))
			time.Sleep(time.Minute / perMinute)
		}

		// A row is needed for two and a half minutes: until its access token has expired at every replica.
		if rows, most := len(a.rows()), 4*perMinute; rows > most {
			t.Errorf("the table has %d rows, want at most %d", rows, most)
		}
	})
}

func TestChangedSettings(t *testing.T) {
	withLifetime := func(d time.Duration) func(*guard.Config) { return func(c *guard.Config) { c.Lifetime = d } }
	for name, test := range map[string]func(*testing.T, app, sessions.Tokens){
		"a new secret logs nobody out": func(t *testing.T, old app, tokens sessions.Tokens) {
			a := appOn(t, old.node, sessions.Config{}, func(c *guard.Config) { c.Secret = otherSecret })
			wantStatus(t, a.check(tokens), http.StatusUnauthorized)
			a.wantLive(a.refresh(tokens))
		},
		"a longer lifetime extends no session": func(t *testing.T, old app, tokens sessions.Tokens) {
			a := appOn(t, old.node, sessions.Config{}, withLifetime(2*lifetime))
			time.Sleep(lifetime)
			a.wantEnded(tokens)
		},
		"a shorter lifetime applies, and deletes nothing": func(t *testing.T, old app, tokens sessions.Tokens) {
			a := appOn(t, old.node, sessions.Config{}, withLifetime(time.Hour))
			time.Sleep(4 * time.Hour)
			a.wantListed("ada")
			old.wantLive(old.refresh(tokens))
		},
		"records outlast longer access tokens": func(t *testing.T, old app, tokens sessions.Tokens) {
			a := appOn(t, old.node, sessions.Config{AccessLifetime: time.Minute, MaxPerUser: 1})
			a.refresh(tokens)
			a.login("ada")
			if lasts := time.Until(a.recordOf(tokens).ExpiresAt.Time()); lasts < 14*time.Minute {
				t.Errorf("the record lasts for %v", lasts)
			}
		},
		"a renamed issuer keeps sessions and logouts": func(t *testing.T, old app, tokens sessions.Tokens) {
			a := appOn(t, old.node, sessions.Config{}, func(c *guard.Config) {
				c.Issuer = token.TrustedIssuer{Issuer: "https://app.example", IssuerAliases: []string{guard.DefaultIssuer}}
			})
			tokens = a.refresh(tokens)
			wantNil(t, old.ForceRefresh(t.Context(), "ada"))
			wantIs(t, a.check(tokens), token.ErrExpired)
			wantNil(t, old.guard.LogoutUser(t.Context(), "ada"))
			a.wantListed("ada")
		},
		"another issuer has other users": func(t *testing.T, old app, tokens sessions.Tokens) {
			a := appOn(t, old.node, sessions.Config{MaxPerUser: 1}, func(c *guard.Config) { c.Issuer.Issuer = "admins" })
			a.wantEnded(tokens)
			wantIs(t, a.End(t.Context(), "ada", tokens.SessionID), sessions.ErrNoSession)
			a.wantListed("ada", a.login("ada"))
			wantNil(t, a.Forget(t.Context(), "ada"))
			time.Sleep(3 * time.Hour)
			old.wantLive(old.refresh(tokens))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				old := newApp(t, sessions.Config{})
				test(t, old, old.login("ada"))
			})
		})
	}
}

func TestNewNamesTheMistake(t *testing.T) {
	signWith := func(key []byte, omit string) func(jwt.MapClaims) (string, error) {
		return func(claims jwt.MapClaims) (string, error) {
			delete(claims, omit)
			return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(key)
		}
	}
	failToSign := func(jwt.MapClaims) (string, error) { return "", errors.New("no key") }
	public, _, _ := ed25519.GenerateKey(nil)
	for _, c := range []struct {
		want   string
		config sessions.Config
		guard  func(*guard.Config)
	}{
		{want: "AccessLifetime", config: sessions.Config{AccessLifetime: 15}},
		{want: "AccessLifetime", config: sessions.Config{AccessLifetime: 2 * lifetime}},
		{want: "IdleLifetime", config: sessions.Config{IdleLifetime: 10 * time.Minute}},
		{want: "MaxPerUser", config: sessions.Config{MaxPerUser: -1}},
		{want: "MaxPerUser", config: sessions.Config{MaxPerUser: 1001}},
		{want: "name of a cookie", config: sessions.Config{Cookie: "my cookie"}},
		{want: "signature", config: sessions.Config{Sign: signWith(otherSecret, "")}},
		{want: "must sign all", config: sessions.Config{Sign: signWith(secret, "sid")}},
		{want: "no key", config: sessions.Config{Sign: failToSign}},
		{want: "cookie of its own", config: sessions.Config{Cookie: "auth"}, guard: func(c *guard.Config) {
			c.TokenFrom = []token.Extractor{token.FromCookie("auth")}
		}},
		{want: "SubjectPrefixClaim", guard: func(c *guard.Config) { c.Issuer.SubjectPrefixClaim = "tenant" }},
		{want: "OwnParser", guard: func(c *guard.Config) { *c = guard.Config{OwnParser: true, Lifetime: lifetime} }},
		{want: "set Config.Sign", guard: func(c *guard.Config) {
			c.Secret = nil
			c.Issuer = issuerWith(public)
		}},
	} {
		if c.guard == nil {
			c.guard = func(*guard.Config) {}
		}
		_, err := sessions.New(t.Context(), openGuard(t, rescindtest.NewNode(time.Now), c.guard), c.config)
		wantText(t, err, c.want)
	}

	withoutDatabase := openGuard(t, struct{ guard.Node }{rescindtest.NewNode(time.Now)})
	_, err := sessions.New(t.Context(), withoutDatabase, sessions.Config{})
	wantText(t, err, "no database")

	closed := openGuard(t, rescindtest.NewNode(time.Now))
	closed.Close()
	_, err = sessions.New(t.Context(), closed, sessions.Config{})
	wantText(t, err, "closed")
}

func wantText(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want one with %q", err, want)
	}
}
