package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/cmd/node/internal/client"
	"rescind/follow/stream"
	"rescind/internal/wiring/config"
)

func keysFollowerCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "follower",
		Short: "Print the key for followers, which cannot be used to act as a member",
		Long: `Prints the key for follow.key, follow.key-file or follower.Config.Key. It is derived from the cluster's key and
name, so it is the same each time. Anyone who has it can read the digests of all revocations, and can revoke unless
follow.writes is refuse.

Run the command with the members' RESCIND_* variables. It takes the cluster key from the first of these: --dir;
RESCIND_CLUSTER_KEY or RESCIND_CLUSTER_KEY_FILE; the database in --database, --database-file or RESCIND_STORE_URL; the
directory keys. A database has its key once a member has started. The command changes nothing there.`,
		Args: cobra.NoArgs,
	}
	flags := client.Flags(cmd)
	source := followerKeySource{
		flags:    flags,
		dir:      keysDir(cmd),
		name:     keysClusterName(cmd),
		database: client.AddKeyDatabase(flags),
	}
	relay := flags.Bool("relay", false, "print the key for a relay, which is a follower that accepts followers")

	cmd.RunE = client.Action(func(ctx context.Context, e client.Env) error {
		keys, err := source.derive(ctx, e)
		if err != nil {
			return err
		}
		text := keys.FollowerText()
		if *relay {
			text = keys.RelayText()
		}
		_, err = fmt.Fprintln(e.Stdout, text)
		return err
	})
	return cmd
}

// followerKeySource holds the flags that say where the cluster's key and name are.
type followerKeySource struct {
	flags     *pflag.FlagSet
	dir, name *string
	database  client.KeyDatabase
}

func (s followerKeySource) derive(ctx context.Context, e client.Env) (stream.Keys, error) {
	cfg, err := config.Loader{Environ: s.variables()}.Load()
	if err != nil {
		return stream.Keys{}, client.Usage("%w", err)
	}
	if s.flags.Changed("cluster-name") {
		cfg.Cluster.Name = *s.name
	}

	key, err := cfg.ClusterKey()
	if s.flags.Changed("dir") {
		key, err = clusterKeyIn(*s.dir)
	}
	if err != nil {
		return stream.Keys{}, err
	}

	switch {
	case s.database.IsGiven(), key == nil && cfg.InDatabase():
		key, err = s.database.ClusterKey(ctx, e, cfg, key)
	case key == nil:
		if key, err = clusterKeyIn(*s.dir); err != nil {
			err = fmt.Errorf("%w; if the members keep their list in a database, pass its URL with --database", err)
		}
	}
	if err != nil {
		return stream.Keys{}, err
	}
	return stream.DeriveKeys(key, cfg.Cluster.Name), nil
}

// variables returns the variables that the command needs. The others may suit only a program with package guard/auto.
func (s followerKeySource) variables() []string {
	needed := []string{"RESCIND_CLUSTER_NAME"}
	switch {
	case s.flags.Changed("dir"):
	case os.Getenv("RESCIND_CONFIG") != "": // The file may depend on any variable.
		return os.Environ()
	default:
		needed = append(needed, config.KeyVariable, "RESCIND_CLUSTER_KEY_FILE")
		needed = append(needed, "RESCIND_STORE_URL", "RESCIND_STORE_URL_FILE")
	}
	return slices.DeleteFunc(os.Environ(), func(pair string) bool {
		name, value, _ := strings.Cut(pair, "=")
		return value == "" || !slices.Contains(needed, name)
	})
}

// clusterKeyIn reads the cluster key in a directory that 'keys generate' has filled.
func clusterKeyIn(dir string) ([]byte, error) {
	cfg := config.Config{}
	cfg.Cluster.KeyFile = filepath.Join(dir, "cluster.key")
	return cfg.ClusterKey()
}
