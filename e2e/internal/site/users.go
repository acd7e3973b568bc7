package site

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/internal/testing/fixtures"
)

// Patiently is the query with which a logout waits as long as a server allows, so that a busy machine causes no 202.
const Patiently = "?timeout=60s"

// guardTimeout is how long a guard waits for other nodes. A guard ignores the query of a logout.
const guardTimeout = 2 * time.Second

// Sign returns a token with the given claims, which the nodes trust.
func (s *Site) Sign(claims jwt.MapClaims) string {
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(s.Secret))
	if err != nil {
		panic(err) // The key has the right type, and the claims are JSON.
	}
	return raw
}

// Track returns a good token, and includes it in the spot checks.
func (s *Site) Track(raw string) *judge.Token {
	s.mu.Lock()
	defer s.mu.Unlock()
	token := s.Judge.NewToken(fmt.Sprint("token ", len(s.tokens)), raw, time.Time{})
	s.tokens = append(s.tokens, token)
	return token
}

// NewToken signs and tracks the token of a new user, without asking a node.
func (s *Site) NewToken() *judge.Token { return s.newTokenOf(rand.Text()) }

func (s *Site) newTokenOf(user string) *judge.Token {
	now := time.Now()
	expiry := now.Add(cmp.Or(s.Program.lifetime, Lifetime))
	claims := jwt.MapClaims{"sub": user, "sid": rand.Text(), "iat": now.Unix(), "exp": expiry.Unix()}
	if s.Program.needsIssuer {
		claims["iss"] = Issuer
	}
	return s.Track(s.Sign(claims))
}

// Tokens returns the tracked tokens for which is returns true, oldest first.
func (s *Site) Tokens(is func(*judge.Token) bool) []*judge.Token {
	s.mu.Lock()
	tokens := slices.Clone(s.tokens)
	s.mu.Unlock()
	return slices.DeleteFunc(tokens, func(t *judge.Token) bool { return !is(t) })
}

// Good returns the tracked tokens that must pass.
func (s *Site) Good() []*judge.Token { return s.Tokens((*judge.Token).IsGood) }

// Ended returns the tracked tokens that must not pass.
func (s *Site) Ended() []*judge.Token { return s.Tokens((*judge.Token).IsEnded) }

// Release allows any answer to the tokens. For example, a total restart in memory may end all good tokens.
func Release(tokens ...*judge.Token) {
	for _, t := range tokens {
		t.Release()
	}
}

// LogIn returns a good token of a new user.
func (n *Node) LogIn() *judge.Token {
	n.Site.T.Helper()
	return n.LogInAs(rand.Text())
}

// LogInAs returns a good token of a new session of user.
func (n *Node) LogInAs(user string) *judge.Token {
	n.Site.T.Helper()
	route := n.latest.Load().program.login
	if route == "" {
		return n.Site.newTokenOf(user)
	}
	got := n.Send(route+"?user="+user, "")
	n.Expect("a login", got, http.StatusOK)
	return n.Site.Track(got.Body)
}

// TryLogOut sends a logout, whose query may be empty, and returns the reply. Any goroutine may call it.
//
// With a database, 200 confirms the logout, so no node may accept the token afterwards. Without one, 200 means only
// that the logout cannot be lost. Site.AwaitEnded waits until it has spread.
func (n *Node) TryLogOut(token *judge.Token, query string) Reply {
	token.Begin()
	got := n.Send(n.latest.Load().program.logout+query, token.Raw)
	if got.Status == http.StatusOK {
		token.Acknowledge()
		if n.Site.Database != nil {
			token.Confirm()
		}
	}
	return got
}

// LogOut is like TryLogOut, but stops the test unless the node answers 200. It repeats a logout that has timed out, as
// a client does.
func (n *Node) LogOut(token *judge.Token) {
	n.Site.T.Helper()
	var got Reply
	fixtures.Poll(func() bool {
		began := time.Now()
		got = n.TryLogOut(token, Patiently)
		return got.Status == http.StatusOK || time.Since(began) < guardTimeout
	})
	n.Expect("a logout", got, http.StatusOK)
}

// LogInAndOut logs a new user in and out.
func (n *Node) LogInAndOut() *judge.Token {
	n.Site.T.Helper()
	token := n.LogIn()
	n.LogOut(token)
	return token
}
