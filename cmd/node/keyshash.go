package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/bcrypt"

	"rescind/internal/userfile"
)

func keysHashCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "hash", Short: "Hash an admin token or a client secret", Args: cobra.NoArgs,
		Long: `Reads a secret from standard input and prints its hash. With --for admin, the hash is the sha256 field of
admin.tokens-file. With --for client, it is the secret-hash field of oauth.clients-file.`}
	use := flagsOf(cmd).String("for", "", "kind of secret: admin or client")
	cmd.RunE = action(func(_ context.Context, e env) error { return printHash(e, *use) })
	return cmd
}

func printHash(e env, use string) error {
	secret, err := readInput(e, "")
	if err != nil {
		return err
	}
	if secret = strings.TrimSpace(secret); use == "admin" {
		secret = userfile.Credential(secret)
	}
	if secret == "" {
		return errNoInput
	}
	if accident := userfile.Accident(secret); accident != "" {
		fmt.Fprintf(e.stderr, "rescind: warning: the secret has %s, which the hash includes\n", accident)
	}
	switch use {
	case "admin":
		sum := sha256.Sum256([]byte(secret))
		_, err = fmt.Fprintln(e.stdout, hex.EncodeToString(sum[:]))
	case "client":
		var hash []byte
		if hash, err = bcrypt.GenerateFromPassword([]byte(secret), bcrypt.DefaultCost); err != nil {
			return usage("keys hash: the secret has %d bytes; use at most 72", len(secret))
		}
		_, err = fmt.Fprintf(e.stdout, "%s\n", hash)
	default:
		return usage("keys hash: pass --for admin or --for client")
	}
	return err
}
