//go:build ignore

// This file extends main.go for the releases whose lists state how each issuer's records are filed. An application with
// the issuer name "former" and the UserClaim "uid" bans the user "mallory". It then takes the name "shop", keeps
// "former" as an alias, and bans the user "eve".
//
// The zip file gets this entry:
//
//	statement/   the data directory
package main

import (
	"path/filepath"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/guard"
)

func init() { slowRecorders = append(slowRecorders, recordStatement) }

func recordStatement(dir string) {
	node := openMember(cluster.Config{DataDir: filepath.Join(dir, "statement")})
	cfg := guard.Config{Secret: guardSecret, Lifetime: lifetime, UserClaim: "uid", Logger: quiet}

	cfg.Issuer.Issuer = "former"
	stateAndBan(node, cfg, "mallory")

	cfg.Issuer.Issuer = "shop"
	cfg.Issuer.IssuerAliases = []string{"former"}
	stateAndBan(node, cfg, "eve")
	check(node.Close())
}

// stateAndBan lets a guard check a token first, because only then does it state its issuer.
func stateAndBan(node *cluster.Node, cfg guard.Config, user string) {
	now := time.Now()
	claims := jwt.MapClaims{
		"iss": cfg.Issuer.Issuer, "uid": user, "sid": "phone", "iat": now.Unix(), "exp": now.Add(lifetime).Unix(),
	}
	raw := must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(guardSecret))

	g := must(guard.New(ctx, node, cfg))
	must(g.Check(ctx, raw))
	check(g.Suspend(ctx, user))
	check(g.Close())
}
