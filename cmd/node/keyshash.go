package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/bcrypt"

	"rescind/cmd/node/internal/client"
	"rescind/internal/base/userfile"
)

func keysHashCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "hash", Short: "Hash an admin token or a client secret",
		Args: client.NoOperands("give the secret on standard input"),
		Long: `Reads a secret from standard input and prints its hash. With --for admin, the hash is the sha256 field of
admin.tokens-file. With --for client, it is the secret-hash field of oauth.clients-file.`}
	use := client.Flags(cmd).String("for", "", "kind of secret: admin or client")
	cmd.RunE = client.Action(func(_ context.Context, e client.Env) error { return printHash(e, *use) })
	return cmd
}

func printHash(e client.Env, use string) error {
	secret, err := client.ReadInput(e, "")
	if err != nil {
		return err
	}
	if secret = strings.TrimSpace(secret); use == "admin" {
		secret = userfile.Credential(secret)
	}
	if secret == "" {
		return client.ErrNoInput
	}
	if accident := userfile.Accident(secret); accident != "" {
		fmt.Fprintf(e.Stderr, "rescind: warning: the secret has %s, which the hash includes\n", accident)
	}
	switch use {
	case "admin":
		sum := sha256.Sum256([]byte(secret))
		_, err = fmt.Fprintln(e.Stdout, hex.EncodeToString(sum[:]))
	case "client":
		var hash []byte
		if hash, err = bcrypt.GenerateFromPassword([]byte(secret), bcrypt.DefaultCost); err != nil {
			return client.Usage("keys hash: the secret has %d bytes; use at most 72", len(secret))
		}
		_, err = fmt.Fprintf(e.Stdout, "%s\n", hash)
	default:
		return client.Usage("keys hash: pass --for admin or --for client")
	}
	return err
}
