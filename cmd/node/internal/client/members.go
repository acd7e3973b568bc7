package main

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"
)

// quorumView is what the tables show of the named members.
type quorumView struct {
	List                uint64
	Names, Before       []string
	Size, Need, Reached int
	Missing             []string
	Whole               bool
}

// String says in one line which majority the node counts.
func (q *quorumView) String() string {
	words := []string{
		fmt.Sprintf("%d of %d reached, %d needed (list %d: %s)",
			q.Reached, q.Size, q.Need, q.List, strings.Join(q.Names, ", ")),
	}
	if len(q.Before) > 0 {
		words = append(words, "a majority of the previous member list is also needed: "+strings.Join(q.Before, ", "))
	}
	if !q.Whole {
		words = append(words, "this node does not count toward the majority")
	}
	if len(q.Missing) > 0 {
		words = append(words, "missing: "+strings.Join(q.Missing, ", "))
	}
	return strings.Join(words, "; ")
}

// acceptLossCommand has a member whose folder was lost count again without the others
// that were lost as well.
func acceptLossCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "accept-loss",
		Short: "Recover quorum after several members lost their data directories",
		Args:  cobra.NoArgs,
	}
	fs := flagsOf(cmd)
	yes := fs.Bool("yes", false, "confirm the loss of every revocation that only the lost data directories held")
	flags := addClientFlags(fs, adminAddr)
	cmd.RunE = action(func(ctx context.Context, e env) error {
		if !*yes {
			return usage("members accept-loss: this gives up every revocation that only the lost data directories held, " +
				"so logged-out tokens may become valid again; if the other members' disks still exist, wait for those " +
				"members; otherwise pass --yes")
		}
		return changeMembers(ctx, e, flags, "accept-loss",
			"The loss is accepted. 'rescind members' shows when this node counts toward the majority again.")
	})
	return cmd
}

func forgetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "forget NAME",
		Short: "Stop waiting for a member that is permanently gone",
		Long: `Makes one node stop counting an unreachable member in its staleness and in the ack levels
"all" and "majority", without waiting for cluster.forget-after. NAME is the member's name or origin.
Run the command against every member. Revocations that only the removed member holds are missing
until it returns; it then counts again automatically. With cluster.members, change that list instead.`,
		Args: oneOperand("the member, as 'rescind members' shows it"),
	}
	flags := addClientFlags(flagsOf(cmd), adminAddr)
	cmd.RunE = action(func(ctx context.Context, e env) error {
		return changeMembers(ctx, e, flags, url.PathEscape(e.args[0])+"/forget",
			"This node no longer waits for that member. Run the same command against every other member.")
	})
	return cmd
}

// changeMembers posts to a path below /v1/members, and prints done if the node agrees.
func changeMembers(ctx context.Context, e env, flags clientFlags, path, done string) error {
	c, err := flags.client()
	if err != nil {
		return err
	}
	status, answer, err := c.do(ctx, http.MethodPost, "/v1/members/"+path, c.admin, nil)
	if err != nil {
		return err
	}
	if status != http.StatusNoContent {
		return problemOf(status, answer)
	}
	fmt.Fprintln(e.stderr, done)
	return nil
}
