package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"rescind/cluster"
	"rescind/follow/stream"
	"rescind/internal/atomicfile"
	"rescind/internal/keys"
)

func keysClusterCommand() *cobra.Command {
	steps := group("cluster", "Change cluster.key in three steps: add, use, retire")
	for _, step := range []struct{ name, short, then string }{
		{"add", "Step 1: add a new key, which nodes accept and do not use yet",
			"Restart each member and relay with its new file. Then run 'rescind keys cluster use'."},
		{"use", "Step 2: use the new key, and still accept the old one",
			"Restart each member, relay and follower with its new file. Then run 'rescind keys cluster retire'."},
		{"retire", "Step 3: stop accepting the old key",
			"Restart each member and relay with its new file. Then take a new backup."},
	} {
		cmd := &cobra.Command{Use: step.name, Short: step.short, Args: cobra.NoArgs}
		cmd.Long = step.short + ".\n" + step.then
		dir := keysDir(cmd)
		cmd.RunE = action(func(_ context.Context, e env) error {
			if err := changeClusterKey(e, *dir, step.name); err != nil {
				return err
			}
			fmt.Fprintln(e.stderr, step.then)
			return nil
		})
		steps.AddCommand(cmd)
	}
	return steps
}

// changeClusterKey takes one step in the files of dir. It writes cluster.key last, so that a
// step that has failed can be repeated.
func changeClusterKey(e env, dir, step string) error {
	path := filepath.Join(dir, "cluster.key")
	key, err := cluster.LoadKey(path)
	if err != nil {
		return err
	}
	ring := keys.RingOf(key)
	if due := ring.Due(); due != step {
		return usage("keys cluster %s: the next step for %s is 'rescind keys cluster %s'", step, path, due)
	}
	if ring, err = ring.Step(); err != nil {
		return err
	}
	for _, name := range []string{"follower.key", "relay.key"} {
		if err := renewFeedKey(e, filepath.Join(dir, name), stream.DeriveKeys(ring.Text(), "rescind")); err != nil {
			return err
		}
	}
	return replaceKeyFile(e, path, ring.Text())
}

// renewFeedKey replaces the key of a follower or a relay, if there is one of the same cluster at path.
func renewFeedKey(e env, path string, renewed stream.Keys) error {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("read the key of followers: %w", err)
	}
	switch old, err := stream.ParseKeys(string(text)); {
	case err != nil || old.Digests != renewed.Digests:
		fmt.Fprintf(e.stderr, "kept  %s: make it again with 'rescind keys follower --cluster-name NAME'\n", path)
		return nil
	case old.CanListen():
		return replaceKeyFile(e, path, []byte(renewed.RelayText()+"\n"))
	}
	return replaceKeyFile(e, path, []byte(renewed.FollowerText()+"\n"))
}

func replaceKeyFile(e env, path string, content []byte) error {
	if _, err := atomicfile.Write(path, 0o600, bytes.NewReader(content)); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	fmt.Fprintf(e.stderr, "wrote %s\n", path)
	return nil
}
