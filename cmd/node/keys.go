package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"rescind"
	"rescind/cmd/node/internal/client"
	"rescind/follow/stream"
	"rescind/internal/base/userfile"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// keyFile is a file that 'keys generate' creates if it is missing.
type keyFile struct {
	name, what string
	mode       os.FileMode
	content    func(dir string) ([]byte, error)
}

func keyFiles() []keyFile {
	return []keyFile{
		{"cluster.key", "the cluster key (cluster.key-file); must be the same on every member",
			0o600, func(string) ([]byte, error) {
				return []byte(base64.StdEncoding.EncodeToString(random(32)) + "\n"), nil
			}},
		{"follower.key", "the key for followers (follow.key-file); it cannot be used to act as a member",
			0o600, func(dir string) ([]byte, error) {
				keys, err := feedKeys(dir, "rescind")
				return []byte(keys.FollowerText() + "\n"), err
			}},
		{"relay.key", "the key for relays, which are followers that have followers (follow.key-file)",
			0o600, func(dir string) ([]byte, error) {
				keys, err := feedKeys(dir, "rescind")
				return []byte(keys.RelayText() + "\n"), err
			}},
		{"admin.token", "the token for the admin endpoints (admin.token-file)", 0o600, func(string) ([]byte, error) {
			return []byte(rand.Text() + "\n"), nil
		}},
		{"jwks.json", "the demo issuer's public keys", 0o644, demoJWKS},
		{"issuers.yaml", "an issuer list that trusts the demo issuer (tokens.issuers)",
			0o644, func(dir string) ([]byte, error) {
				return fmt.Appendf(
					nil,
					"- issuer: %s\n  audience: [%s]\n  algorithms: [ES256, RS256, EdDSA]\n  jwks-file: %s\n",
					demoIssuer,
					demoAudience,
					filepath.Join(dir, "jwks.json"),
				), nil
			}},
	}
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) // never fails
	return b
}

// issuerFile holds the demo issuer's private keys.
const issuerFile = "issuer.jwks"

func demoJWKS(dir string) ([]byte, error) {
	keys, err := devKeys(filepath.Join(dir, issuerFile))
	if err != nil {
		return nil, err
	}
	return keys.JWKS()
}

func keysCommand() *cobra.Command {
	return group("keys", "Create and rotate keys and secrets",
		keysGenerateCommand(), keysRotateCommand(), keysListCommand(), keysTokenCommand(), keysAdminCommand(),
		keysHashCommand(), keysFollowerCommand(), keysClusterCommand())
}

// keysDir adds the flag --dir, which names the directory of the key files.
func keysDir(cmd *cobra.Command) *string {
	return client.Flags(cmd).String("dir", "keys", "directory of the key files")
}

func keysGenerateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "generate",
		Short: "Create the key files that are missing; existing files are kept",
		Args:  cobra.NoArgs,
	}
	dir := keysDir(cmd)
	algorithm := client.Flags(cmd).String("algorithm", signing.ES256,
		"algorithm of new signing keys: ES256, RS256 or EdDSA")
	cmd.RunE = client.Action(func(_ context.Context, e client.Env) error { return generateKeys(e, *dir, *algorithm) })
	return cmd
}

// generateKeys creates the missing key files, and overwrites none.
func generateKeys(e client.Env, dir, algorithm string) error {
	if !slices.Contains(signing.Algorithms(), algorithm) {
		return client.Usage("keys generate: --algorithm is %q; use ES256, RS256 or EdDSA", algorithm)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create the key directory: %w", err)
	}
	signs := filepath.Join(dir, issuerFile)
	keys, err := keysFor(signs, algorithm)
	if err != nil {
		return fmt.Errorf("make %s: %w", issuerFile, err)
	}
	by := keys.Signer(rescind.Ever).Algorithm()
	fmt.Fprintf(e.Stderr, "ready %s: signs tokens with %s (issuer.keys-file)\n", signs, by)
	for _, f := range keyFiles() {
		path := filepath.Join(dir, f.name)
		if _, err := os.Stat(path); err == nil {
			fmt.Fprintf(e.Stderr, "kept  %s\n", path)
			continue
		}
		content, err := f.content(dir)
		if err != nil {
			return fmt.Errorf("make %s: %w", f.name, err)
		}
		if err := writeNew(path, content, f.mode); err != nil {
			return err
		}
		fmt.Fprintf(e.Stderr, "made  %s: %s\n", path, f.what)
	}
	if _, err := keysFor(filepath.Join(dir, oauthFile), signing.RS256); err != nil {
		return fmt.Errorf("make %s: %w", oauthFile, err)
	}
	fmt.Fprintf(e.Stderr, "ready %s: signs introspection responses (oauth.key-file)\n", filepath.Join(dir, oauthFile))
	return nil
}

// oauthFile holds the keys that sign introspection and security events. They are for RS256, which
// RFC 9701 makes the default and the CAEP Interoperability Profile demands.
const oauthFile = "oauth.jwks"

// writeNew creates a file atomically. If the file exists, writeNew leaves it as it is.
func writeNew(path string, content []byte, mode os.FileMode) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".new-*")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer os.Remove(f.Name())
	_, err = f.Write(content)
	if err := errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := os.Link(f.Name(), path); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func keysAdminCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "admin", Short: "Print the admin token", Args: cobra.NoArgs}
	dir := keysDir(cmd)
	cmd.RunE = client.Action(func(_ context.Context, e client.Env) error {
		admin, err := userfile.ReadText(filepath.Join(*dir, "admin.token"), client.MaxInput)
		if err != nil {
			return fmt.Errorf("read the admin token: %w", err)
		}
		_, err = e.Stdout.Write(admin)
		return err
	})
	return cmd
}

func keysTokenCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "token --user NAME", Short: "Print an access token of the demo issuer",
		Args: client.NoOperands("name the user with --user NAME"),
	}
	flags := client.Flags(cmd)
	user := flags.String("user", "", "subject of the token")
	device := flags.String("device", "", "device name to put in the token")
	lifetime := client.Duration(flags, "lifetime", time.Hour, "how long the token is valid")
	dir := keysDir(cmd)
	cmd.RunE = client.Action(func(ctx context.Context, e client.Env) error {
		if *user == "" {
			return client.Usage("keys token: name a subject with --user")
		}
		return printToken(ctx, e, *dir, *user, *device, *lifetime)
	})
	return cmd
}

// printToken prints an access token of the demo issuer.
func printToken(ctx context.Context, e client.Env, dir, user, device string, lifetime time.Duration) error {
	keys, err := signing.Load(filepath.Join(dir, issuerFile))
	if err != nil {
		return err
	}
	sessions, err := issuer.New(issuer.Config{
		Issuer: demoIssuer, Audience: []string{demoAudience}, Keys: keys, AccessLifetime: lifetime,
		Checker: unconnected{}, Revoker: unconnected{}, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	options := issuer.LoginOptions{ClientID: "demo"}
	if device != "" {
		options.Claims = map[string]any{"device": device}
	}
	pair, err := sessions.Login(ctx, user, options)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(e.Stdout, pair.AccessToken)
	return err
}

// unconnected stands in for the node of an issuer that has none, and knows no revocations. The issuer's tokens are
// therefore dated now, and a node rejects them if their subject is logged out up to a later time.
type unconnected struct{}

func (unconnected) Check(rescind.Token) rescind.Verdict { return rescind.Valid }

func (unconnected) Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error) {
	return rescind.Receipt{}, rescind.ErrNotReady
}

// feedKeys derives the followers' keys from the cluster key in dir.
func feedKeys(dir, cluster string) (stream.Keys, error) {
	secret, err := clusterKeyIn(dir)
	if err != nil {
		return stream.Keys{}, err
	}
	return stream.DeriveKeys(secret, cluster), nil
}

func keysClusterName(cmd *cobra.Command) *string {
	return client.Flags(cmd).String("cluster-name", "rescind", "cluster.name of the members")
}
