//go:build ignore

// This file extends main.go for the releases whose guard has Rotate. A guard works on each member, so the data
// directory, the backups and the shared log get its rotations, logouts and uses, and the buckets get its strict uses.
// Each member also stores the lifetime record.
//
// The zip file gets an entry guard/NAME.json for each store, such as "disk", "memory" and "shared-log". It has the
// tokens of that store's member in these lists:
//
//	Retired    pairs of a refresh token that Rotate has retired, and its successor
//	Ended      access tokens that a logout has ended, and the refresh tokens that have the same jti and user
//	Alive      access tokens of other users that have the jti of an ended token
//	OwnEnded   the guard.Claims that LogoutClaims has ended
//	OwnUsed    the guard.Claims that UseOnce has consumed
package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/guard"
)

var guardSecret = []byte("the secret of the recorded guard")

type guardTokens struct {
	Retired           [][2]string
	Ended             struct{ Access, Refresh []string }
	Alive             []string
	OwnEnded, OwnUsed []savedClaims
}

// savedClaims has the fields of guard.Claims, which has no JSON form.
type savedClaims struct {
	Raw                 string
	ID, User, Session   string
	IssuedAt, ExpiresAt time.Time
}

var (
	guardMu sync.Mutex // guardMu guards the variables below, because the databases are recorded at the same time.

	tokensOfMember = map[string]guardTokens{}

	// issuedAt dates all tokens of the current member. A list in memory would refuse those of an earlier member.
	issuedAt time.Time
)

func useGuard(node *cluster.Node, store string) {
	guardMu.Lock()
	defer guardMu.Unlock()
	g := must(guard.New(ctx, node, guard.Config{
		Secret: guardSecret, Lifetime: lifetime, AllowMissing: []string{"iat", "sid"}, Logger: quiet,
	}))
	defer g.Close()
	issuedAt = time.Now().Truncate(time.Second)
	var tokens guardTokens
	tokens.rotate(g)
	tokens.logOutSharedIDs(g)
	tokens.OwnEnded = applyToOwnClaims(g.LogoutClaims, "ended")
	tokens.OwnUsed = applyToOwnClaims(g.UseOnce, "used")
	tokensOfMember[store] = tokens
}

func (t *guardTokens) rotate(g *guard.Guard) {
	for _, claims := range []jwt.MapClaims{
		{"sid": "with jti", "jti": "first"},
		{"sid": "without jti"},
		{"sid": "without iat", "jti": "undated", "iat": nil},
		{"jti": "without sid"},
	} {
		claims["sub"], claims["token_type"] = "carol", "refresh"
		retired := mint(claims)
		must(g.Rotate(ctx, retired))
		claims["jti"] = fmt.Sprint("successor ", len(t.Retired))
		t.Retired = append(t.Retired, [2]string{retired, mint(claims)})
	}
}

func (t *guardTokens) logOutSharedIDs(g *guard.Guard) {
	for i, claim := range []string{"sub", "user_id", "username"} {
		for _, jti := range []string{"shared by " + claim, fmt.Sprint(i)} { // One character is a placeholder.
			access := mint(jwt.MapClaims{"jti": jti, claim: "dave"})
			t.Ended.Access = append(t.Ended.Access, access)
			t.Ended.Refresh = append(t.Ended.Refresh, mint(jwt.MapClaims{"jti": jti, claim: "dave", "token_type": "refresh"}))
			t.Alive = append(t.Alive, mint(jwt.MapClaims{"jti": jti, claim: "erin"}))
			check(g.LogoutToken(ctx, access))
		}
	}
}

// applyToOwnClaims applies a method of the guard to the result of ownClaims, and returns the tokens that it has
// accepted. The later releases refuse a token that is JSON.
func applyToOwnClaims(method func(context.Context, guard.Claims) error, purpose string) (accepted []savedClaims) {
	for _, claims := range ownClaims(purpose) {
		err := method(ctx, claims)
		if err != nil && json.Valid([]byte(claims.Raw)) {
			continue
		}
		check(err)
		accepted = append(accepted, savedClaims{Raw: claims.Raw, IssuedAt: claims.IssuedAt, ExpiresAt: claims.ExpiresAt})
	}
	return accepted
}

// ownClaims returns a token in each of several formats that an application's own parser may accept.
func ownClaims(purpose string) (all []guard.Claims) {
	padded := func(text string) string { return base64.URLEncoding.EncodeToString([]byte(text)) }
	for _, raw := range []string{
		mint(jwt.MapClaims{"purpose": purpose}),
		mint(jwt.MapClaims{"purpose": purpose, "jti": "own " + purpose}),
		padded(`{"alg":"HS256"} `) + "." + padded(`{"padded":"`+purpose+`"}`) + "." + padded("signature"),
		"opaque-" + purpose,
		padded("an opaque token that is " + purpose),
		padded(`{"alg":"dir","enc":"A256GCM"}`) + "..aXY." + padded(purpose) + ".dGFn",
		`{"protected":"eyJhbGciOiJIUzI1NiJ9","payload":"` +
			base64.RawURLEncoding.EncodeToString([]byte(`{"json":"`+purpose+`"}`)) + `","signature":"c2ln"}`,
	} {
		all = append(all, guard.Claims{Raw: raw, IssuedAt: issuedAt, ExpiresAt: issuedAt.Add(lifetime)})
	}
	return all
}

// mint signs claims with iat and exp. It leaves out the claims that are nil.
func mint(claims jwt.MapClaims) string {
	all := jwt.MapClaims{"iat": issuedAt.Unix(), "exp": issuedAt.Add(lifetime).Unix()}
	for name, value := range claims {
		if all[name] = value; value == nil {
			delete(all, name)
		}
	}
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, all).SignedString(guardSecret))
}

func guardFiles(dir string) {
	check(os.Mkdir(filepath.Join(dir, "guard"), 0o700))
	for name, tokens := range tokensOfMember {
		check(os.WriteFile(filepath.Join(dir, "guard", name+".json"), must(json.Marshal(tokens)), 0o600))
	}
}
