package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"rescind/cmd/node/internal/client"
	"rescind/follow/stream"
)

func keysFollowerCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "follower",
		Short: "Print the key for followers, which cannot be used to act as a member",
		Long: `Prints the key for follow.key, follow.key-file or follower.Config.Key. It is derived from the cluster's key
and name, so it changes only with 'rescind keys cluster use'. Anyone who has it can read the digests of all
revocations, and can write what follow.writes allows.

Run the command with the members' RESCIND_* variables. It takes the cluster key from the first of these: --dir;
RESCIND_CLUSTER_KEY or RESCIND_CLUSTER_KEY_FILE; the database in --database, --database-file or RESCIND_STORE_URL; the
directory keys. A database has its key once a member has started. The command changes nothing there.`,
		Args: cobra.NoArgs,
	}
	flags := client.Flags(cmd)
	source := addKeySource(cmd)
	relay := flags.Bool("relay", false, "print the key for a relay, which is a follower that accepts followers")

	cmd.RunE = client.Action(func(ctx context.Context, e client.Env) error {
		key, name, err := source.find(ctx, e, flags.Changed("dir"))
		if err != nil {
			return err
		}
		keys := stream.DeriveKeys(key, name)
		text := keys.FollowerText()
		if *relay {
			text = keys.RelayText()
		}
		_, err = fmt.Fprintln(e.Stdout, text)
		return err
	})
	return cmd
}
