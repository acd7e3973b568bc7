package token_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/logout"
	"rescind/rescindtest"
	"rescind/token"
)

const constantUUID = "3f2b8c1e-7a54-4d09-b6e3-91c0d5a7f842"

func (s service) logOut(t *testing.T, raw string) {
	t.Helper()
	plan := s.PlanLogout(token.OwnLogout{Tokens: []string{raw}})
	if plan.Err != nil {
		t.Fatal(plan.Err)
	}
	for _, step := range plan.Steps {
		s.do(t, logout.Target{Revocation: step.Revocation, Before: step.Before})
	}
}

// wantEnded checks access tokens and refresh tokens alike.
func (s service) wantEnded(t *testing.T, what string, want bool, tokens ...string) {
	t.Helper()
	for _, raw := range tokens {
		err := s.VerifyOthers(t.Context(), []string{raw}, token.Freshness{})
		explained := slices.ContainsFunc(s.Report().Explain(raw).Findings, covers)
		if errors.Is(err, token.ErrRevoked) != want || explained != want {
			t.Fatalf("%s: got %v, explained as revoked: %v; want ended: %v\n%s", what, err, explained, want, raw)
		}
	}
}

func TestHoldersLogoutEndsNoOtherUsersToken(t *testing.T) {
	for seed := range uint64(*namesSeeds / 4) {
		synctest.Test(t, func(t *testing.T) { tryHoldersLogout(t, seed) })
	}
}

func tryHoldersLogout(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	entry, node := randomEntry(rng), rescindtest.NewNode(time.Now)
	constant, sparseRefresh := oneOf(rng, "1", "token", constantUUID, ""), rng.IntN(2) == 0
	login := func(user string) []string {
		claims := jwt.MapClaims{
			"iss": "first", "jti": constant, "sub": user, "uid": "u" + user, "email": "e" + user, "tenant": "acme",
		}
		if constant == "" {
			claims["jti"] = fmt.Sprint(rng.Uint64())
		}
		access := signClaims(claims)
		if claims["token_type"] = "refresh"; sparseRefresh {
			claims["uid"], claims["email"] = "", ""
		}
		return []string{access, signClaims(claims)}
	}
	here, there := startService(t, node, entry), startService(t, node, entry)
	want := func(what string, ended bool, tokens ...string) {
		t.Helper()
		there.wantEnded(t, fmt.Sprint("seed ", seed, ", ", what), ended, tokens...)
	}
	otherDevice, others := login("ada"), login("eve")
	<-time.After(time.Second)
	own := login("ada")
	others = append(others, login("bob")...)
	<-time.After(1500 * time.Millisecond)

	actor := oneOf(rng, own...)
	here.logOut(t, actor)
	others = append(others, login("ada")...)
	want("the login's tokens", true, own...)
	want("other users and the next login", false, others...)
	if len(constant) <= 1 {
		want("another device", false, otherDevice...)
	}
	<-time.After(time.Minute)
	here.logOut(t, actor)
	want("after a repeat", false, others...)
	if node.Check(there.Report().Explain(actor).Verified.Token) != rescind.Revoked {
		t.Fatalf("seed %d: a reader that knows only the jti accepts the token", seed)
	}

	if change := randomChange(rng, entry); change.entries[0].Issuer == "first" || len(change.settings) == 0 {
		there = startService(t, node, change.entries...)
		want("after a change of settings", true, actor)
		want("after a change of settings", false, others...)
	}
}

func withConstantID(t *testing.T, test func(*testing.T, service, *rescindtest.Node, func(user string) string)) {
	synctest.Test(t, func(t *testing.T) {
		node := rescindtest.NewNode(time.Now)
		s := startService(t, node, token.TrustedIssuer{Issuer: "a", AllowNoIss: true})
		test(t, s, node, func(user string) string { return signClaims(jwt.MapClaims{"jti": "1", "name": user}) })
	})
}

var constantID = rescind.Revocation{Scope: rescind.ScopeJTI, Issuer: "a", ID: "1"}

func TestRevocationByIDKeepsItsMeaning(t *testing.T) {
	for _, c := range []struct{ dated, first bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		withConstantID(t, func(t *testing.T, s service, node *rescindtest.Node, mint func(string) string) {
			bob, byID := mint("bob"), constantID
			if c.dated {
				byID.IssuedBefore = time.Now()
			}
			if c.first { // as an earlier release has stored it
				if _, err := node.Revoke(t.Context(), byID, rescind.AckLocal); err != nil {
					t.Fatal(err)
				}
			}
			if s.logOut(t, mint("ada")); !c.first {
				s.do(t, logout.Target{Revocation: byID})
			}
			<-time.After(time.Second)
			s.wantEnded(t, fmt.Sprintf("%+v, earlier", c), true, bob)
			s.wantEnded(t, fmt.Sprintf("%+v, later", c), !c.dated, mint("bob"))
		})
	}
}

func TestStreamsWithOneIDEndSeparately(t *testing.T) {
	withConstantID(t, func(t *testing.T, s service, node *rescindtest.Node, mint func(string) string) {
		var streams []func() error
		for _, user := range []string{"ada", "bob", "eve"} {
			verified, err := s.Verify(mint(user))
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := token.UntilRevoked(t.Context(), node, verified)
			defer stop()
			streams = append(streams, ctx.Err)
		}
		for step, end := range []func(){
			func() { s.logOut(t, mint("ada")) }, func() { s.logOut(t, mint("bob")) },
			func() { s.do(t, logout.Target{Revocation: constantID}) },
		} {
			end()
			synctest.Wait()
			for i, err := range streams {
				if (err() != nil) != (i <= step) {
					t.Errorf("after step %d, stream %d has the error %v", step, i, err())
				}
			}
		}
	})
}

func TestTokensWithOneIDAreConsumedSeparately(t *testing.T) {
	withConstantID(t, func(t *testing.T, s service, node *rescindtest.Node, mint func(string) string) {
		consume := func(user string, want error) {
			t.Helper()
			if _, err := s.Consume(t.Context(), node, mint(user), rescind.Available); !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", user, err, want)
			}
			s.wantEnded(t, user, true, mint(user))
		}
		consume("ada", nil)
		consume("ada", token.ErrConsumed)
		s.logOut(t, mint("eve"))
		consume("eve", token.ErrRevoked)
		bob := mint("bob")
		if allocs := testing.AllocsPerRun(10, func() { _, _ = s.Verify(bob) }); allocs != 0 {
			t.Errorf("a cached check makes %v allocations", allocs)
		}
		consume("bob", nil)
		s.do(t, logout.Target{Revocation: constantID})
		consume("joe", token.ErrRevoked)
	})
}
