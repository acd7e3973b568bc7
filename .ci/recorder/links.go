//go:build ignore

// This file extends main.go for release 0.14, which alone stores links of names. An application with the
// issuer name "former" ends the tokens of the user "mallory". It then takes the name "shop", and keeps "former" as an
// alias. So the former name is linked to the secret, and to the present name.
//
// The zip file gets these entries:
//
//	links/logout/   the data directory after a logout, whose links expire like that logout
//	links/ban/      the data directory after a ban, which also has lasting links of the name and of the user's claim
package main

import (
	"context"
	"path/filepath"

	"rescind/cluster"
	"rescind/guard"
)

func init() { slowRecorders = append(slowRecorders, linkFiles) }

func linkFiles(dir string) {
	recordLinks(filepath.Join(dir, "links", "logout"), (*guard.Guard).LogoutUser)
	recordLinks(filepath.Join(dir, "links", "ban"), (*guard.Guard).Suspend)
}

func recordLinks(dataDir string, end func(*guard.Guard, context.Context, string) error) {
	node := openMember(cluster.Config{DataDir: dataDir})
	cfg := guard.Config{Secret: guardSecret, Lifetime: lifetime, UserClaim: "uid", Logger: quiet}

	cfg.Issuer.Issuer = "former"
	former := must(guard.New(ctx, node, cfg))
	check(end(former, ctx, "mallory"))
	former.Verifier().NameKeeper().RenewLinks(ctx)
	check(former.Close())

	cfg.Issuer.Issuer = "shop"
	cfg.Issuer.IssuerAliases = []string{"former"}
	renamed := must(guard.New(ctx, node, cfg))
	renamed.Verifier().NameKeeper().RenewLinks(ctx)
	check(renamed.Close())
	check(node.Close())
}
