package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"rescind/cluster"
	"rescind/cmd/node/internal/client"
	"rescind/follow/stream"
	"rescind/internal/keys"
	"rescind/internal/userfile"
)

func keysClusterCommand() *cobra.Command {
	steps := group("cluster", "Rotate the cluster key in three steps: add, use, retire")
	for _, step := range []struct{ name, short, then string }{
		{"add", "Step 1: add a new key, which nodes accept but do not use yet",
			"Restart each member and relay with its new file. Then run 'rescind keys cluster use'."},
		{"use", "Step 2: use the new key, and still accept the old one",
			"Restart each member, relay and follower with its new file. Then run 'rescind keys cluster retire'."},
		{"retire", "Step 3: stop accepting the old key",
			"Restart each member and relay with its new file. Then take a new backup."},
	} {
		cmd := &cobra.Command{Use: step.name, Short: step.short, Args: cobra.NoArgs}
		cmd.Long = step.short + ".\n" + step.then
		dir := keysDir(cmd)
		name := keysClusterName(cmd)
		cmd.RunE = client.Action(func(_ context.Context, e client.Env) error {
			if err := changeClusterKey(e, *dir, *name, step.name); err != nil {
				return err
			}
			fmt.Fprintln(e.Stderr, step.then)
			return nil
		})
		steps.AddCommand(cmd)
	}
	return steps
}

// changeClusterKey applies one step of a rotation to the files in dir. It writes cluster.key last, so that a failed
// step can be repeated.
func changeClusterKey(e client.Env, dir, clusterName, step string) error {
	path := filepath.Join(dir, "cluster.key")
	key, err := cluster.LoadKey(path)
	if err != nil {
		return err
	}
	ring := keys.RingOf(key)
	if due := ring.Due(); due != step {
		return client.Usage("keys cluster %s: the next step for %s is 'rescind keys cluster %s'", step, path, due)
	}
	if ring, err = ring.Step(); err != nil {
		return err
	}
	feed := stream.DeriveKeys(ring.Text(), clusterName)
	renewed := map[string]string{} // by path; nothing is written unless all files are valid
	for _, name := range []string{"follower.key", "relay.key"} {
		file := filepath.Join(dir, name)
		if text, err := renewFeedKey(file, feed); err == nil {
			renewed[file] = text
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	for _, file := range slices.Sorted(maps.Keys(renewed)) {
		if err := replaceKeyFile(e, file, []byte(renewed[file]+"\n")); err != nil {
			return err
		}
	}
	return replaceKeyFile(e, path, ring.Text())
}

// renewFeedKey returns the new content of the follower's or relay's key file at path.
func renewFeedKey(path string, renewed stream.Keys) (string, error) {
	text, err := userfile.ReadText(path, userfile.MaxBytes)
	if err != nil {
		return "", fmt.Errorf("read the follower key: %w", err)
	}
	switch old, err := stream.ParseKeys(string(text)); {
	case err != nil || old.Digests != renewed.Digests:
		return "", client.Usage("%s is not a key of this cluster: give its cluster.name with --cluster-name, "+
			"or remove the file if no node uses it", path)
	case old.CanListen():
		return renewed.RelayText(), nil
	}
	return renewed.FollowerText(), nil
}

func replaceKeyFile(e client.Env, path string, content []byte) error {
	if _, err := userfile.UpdateAtomic(path, 0o600, bytes.NewReader(content)); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	fmt.Fprintf(e.Stderr, "wrote %s\n", path)
	return nil
}
