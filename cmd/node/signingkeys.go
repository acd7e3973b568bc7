package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"rescind/cmd/node/internal/client"
	"rescind/cmd/node/internal/server"
	"rescind/internal/base/userfile"
	"rescind/token"
	"rescind/token/signing"
)

func keysRotateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Rotate the token signing key, or remove a leaked key",
		Args:  cobra.NoArgs,
	}
	flags := client.Flags(cmd)
	dir := keysDir(cmd)
	ahead := client.Duration(flags, "ahead", server.PublishAhead,
		"how long to publish the new key before it starts signing; verifiers fetch keys every 10 minutes")
	keep := client.Duration(flags, "keep", token.DefaultMaxLifetime,
		"how long to keep old keys for verification; use the longest lifetime of any token")
	algorithm := flags.String("algorithm", "", "algorithm of the new key: ES256, RS256 or EdDSA; the default is the "+
		"newest key's algorithm")
	leaked := flags.String("leaked", "", "kid of a leaked key to remove immediately; tokens signed with it become "+
		"invalid")
	cmd.RunE = client.Action(func(_ context.Context, e client.Env) error {
		return rotateKeys(e, *dir, signing.Rotation{Ahead: *ahead, Keep: *keep, Algorithm: *algorithm}, *leaked)
	})
	return cmd
}

// rotateKeys removes the key with the ID leaked, or adds a new key if leaked is empty.
func rotateKeys(e client.Env, dir string, rotation signing.Rotation, leaked string) error {
	path := filepath.Join(dir, issuerFile)
	var published []byte
	err := signing.UpdateFile(path, func(keys *signing.KeySet) (err error) {
		now := time.Now()
		if leaked != "" {
			err = keys.Drop(leaked, now)
		} else {
			_, err = keys.RotateNow(now, rotation)
		}
		if err == nil {
			published, err = keys.JWKS()
		}
		return err
	})
	if errors.Is(err, token.ErrUnknownKey) {
		return client.Usage("keys rotate: there is no key %.130q in %s; 'rescind keys list' shows the keys", leaked, path)
	}
	if err != nil {
		return err
	}
	if _, err := userfile.WriteAtomic(filepath.Join(dir, "jwks.json"), 0o644, bytes.NewReader(published)); err != nil {
		return fmt.Errorf("publish the keys: %w", err)
	}
	if leaked != "" {
		fmt.Fprintf(e.Stderr,
			"rescind: nodes trust the leaked key until they reload the keys; to reject its tokens now, run\n  rescind "+
				"revoke --scope kid --id %s\n", leaked)
	}
	return listKeys(e, path, false)
}

func keysListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the token signing keys", Args: cobra.NoArgs}
	dir := keysDir(cmd)
	asJSON := cmd.Flags().Bool("json", false, "print JSON")
	cmd.RunE = client.Action(func(_ context.Context, e client.Env) error {
		return listKeys(e, filepath.Join(*dir, issuerFile), *asJSON)
	})
	return cmd
}

// keyLine is one key in the output of 'keys list'.
type keyLine struct {
	KeyID string     `json:"kid"`
	State string     `json:"state"` // next, signs or verifies
	From  *time.Time `json:"signs_from"`
	Until *time.Time `json:"needed_until"`
}

func listKeys(e client.Env, path string, asJSON bool) error {
	keys, err := signing.Load(path)
	if err != nil {
		return err
	}
	var lines []keyLine
	for _, k := range keys.Keys(time.Now()) {
		lines = append(lines, keyLine{k.KeyID, string(k.State), optionalTime(k.From), optionalTime(k.Until)})
	}
	if asJSON {
		return json.NewEncoder(e.Stdout).Encode(lines)
	}
	w := tabwriter.NewWriter(e.Stdout, 0, 4, 2, ' ', 0)
	fmt.Fprintln(w, "KID\tSTATE\tSIGNS FROM\tNEEDED UNTIL")
	for _, l := range lines {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", l.KeyID, l.State, timeCell(l.From), timeCell(l.Until))
	}
	return w.Flush()
}

func optionalTime(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.Truncate(time.Second)
	return &t
}

func timeCell(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return t.Format(time.RFC3339)
}
