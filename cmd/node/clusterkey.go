package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"rescind/cmd/node/internal/client"
	"rescind/follow/stream"
	"rescind/internal/base/userfile"
	"rescind/internal/protocol/keys"
)

// rotationSteps has what each command does, and what the operator does afterwards.
var rotationSteps = []struct{ name, short, then string }{
	{
		name:  "add",
		short: "Step 1: add a new key, which nodes accept but do not use yet",
		then: `Restart each member with all lines of cluster.key (RESCIND_CLUSTER_KEY or its file), and each relay
with relay.key. If the database has stored the key so far, the default of RESCIND_FOLLOW_WRITES changes from
refuse to logouts. Then run 'rescind keys cluster use'.`,
	},
	{
		name:  "use",
		short: "Step 2: use the new key, and still accept the old one",
		then: `Restart each member with cluster.key, and each relay with relay.key. The followers' key has changed
too: restart each follower with follower.key (RESCIND_FOLLOW_KEY or its file). Then run 'rescind keys cluster
retire'.`,
	},
	{
		name:  "retire",
		short: "Step 3: stop accepting the old key",
		then: `First check that every follower runs with follower.key (RESCIND_FOLLOW_KEY or its file), or it will
miss all logouts. Restart each member with cluster.key, and each relay with relay.key. Then delete a stored
key from the table rescind_keys, and take a new backup.`,
	},
}

const rotationFiles = `The command writes cluster.key and follower.key in --dir, and renews relay.key if that exists.
If cluster.key is missing, the command takes the present key from the members' RESCIND_* variables, or from
the database in --database.`

func keysClusterCommand() *cobra.Command {
	steps := group("cluster", "Rotate the cluster key in three steps: add, use, retire")
	for _, step := range rotationSteps {
		cmd := &cobra.Command{Use: step.name, Short: step.short, Args: cobra.NoArgs}
		cmd.Long = step.short + ".\n\n" + rotationFiles + "\n\n" + step.then
		source := addKeySource(cmd)
		cmd.RunE = client.Action(func(ctx context.Context, e client.Env) error {
			if err := changeClusterKey(ctx, e, source, step.name); err != nil {
				return err
			}
			fmt.Fprintln(e.Stderr, step.then)
			return nil
		})
		steps.AddCommand(cmd)
	}
	return steps
}

// changeClusterKey applies one step of a rotation to the key files. It writes cluster.key last, so that a failed step
// can be repeated.
func changeClusterKey(ctx context.Context, e client.Env, source keySource, step string) error {
	dir := *source.dir
	path := filepath.Join(dir, "cluster.key")
	_, err := os.Stat(path)
	isInDir := !errors.Is(err, fs.ErrNotExist)
	key, clusterName, err := source.find(ctx, e, isInDir)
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
	renewed := map[string]string{filepath.Join(dir, "follower.key"): feed.FollowerText()} // The keys are paths.
	for _, name := range []string{"follower.key", "relay.key"} {
		file := filepath.Join(dir, name)
		if text, err := renewFeedKey(file, feed); err == nil {
			renewed[file] = text
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}

	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create the key directory: %w", err)
	}
	for _, file := range slices.Sorted(maps.Keys(renewed)) {
		if err := replaceKeyFile(e, file, []byte(renewed[file]+"\n")); err != nil {
			return err
		}
	}
	if err := replaceKeyFile(e, path, ring.Text()); err != nil {
		return err
	}
	fmt.Fprintf(e.Stderr, "The followers' key is for the cluster %q.\n", clusterName)
	return nil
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
