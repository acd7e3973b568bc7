package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"rescind/internal/server/admin"
)

// describeQuorum returns one line about the majority that the node needs. v.Quorum must not be nil.
func describeQuorum(v admin.ClusterStatus) string {
	q := v.Quorum
	words := []string{
		fmt.Sprintf("%d of %d reached, %d needed (list %d: %s)",
			q.Reached, q.Size, q.Need, q.List, strings.Join(q.Names, ", ")),
	}
	if len(q.Before) > 0 {
		words = append(words, "a majority of the previous member list is also needed: "+strings.Join(q.Before, ", "))
	}
	if !q.IsVoter {
		words = append(words, "this node does not count toward the majority")
	}
	if len(q.Missing) > 0 {
		words = append(words, "missing: "+strings.Join(q.Missing, ", "))
	}
	return strings.Join(words, "; ")
}

// acceptLossCommand makes a member that lost its data directory a voter again, without waiting for other members that
// lost theirs.
func acceptLossCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "accept-loss",
		Short: "Recover quorum after several members lost their data directories",
		Args:  cobra.NoArgs,
	}
	fs := Flags(cmd)
	yes := fs.Bool("yes", false, "confirm that all users are logged out, and that recent suspensions may be lost")
	flags := addClientFlags(fs, adminAddr)
	cmd.RunE = Action(func(ctx context.Context, e Env) error {
		if !*yes {
			return Usage("members accept-loss: this gives up every revocation that only the lost data directories held, " +
				"and so ends all tokens; if the other members' disks still exist, wait for those members; otherwise " +
				"pass --yes")
		}
		return changeMembers(ctx, e, flags, "accept-loss",
			"The loss is accepted, and all older tokens have ended. Repeat recent suspensions. 'rescind members' shows "+
				"when this node counts toward the majority again.")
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
	flags := addClientFlags(Flags(cmd), adminAddr)
	cmd.RunE = Action(func(ctx context.Context, e Env) error {
		return changeMembers(ctx, e, flags, url.PathEscape(e.Args[0])+"/forget",
			"This node no longer waits for that member. Run the same command against every other member.")
	})
	return cmd
}

// changeMembers posts to a path below /v1/members, and prints done if the node agrees.
func changeMembers(ctx context.Context, e Env, flags clientFlags, path, done string) error {
	c, err := flags.newClient()
	if err != nil {
		return err
	}
	answer, err := c.do(ctx, http.MethodPost, "/v1/members/"+path, c.admin, nil)
	if err != nil {
		return err
	}
	if answer.status != http.StatusNoContent {
		return answer.problem()
	}
	fmt.Fprintln(e.Stderr, done)
	return nil
}

// MembersCommand returns 'rescind members'.
func MembersCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "members", Short: "List the other members as one node sees them", Args: cobra.NoArgs}
	flags := addClientFlags(Flags(cmd), adminAddr)
	cmd.RunE = Action(func(ctx context.Context, e Env) error {
		_, err := showCluster(ctx, e, flags, membersTable)
		return err
	})
	cmd.AddCommand(forgetCommand(), acceptLossCommand())
	return cmd
}

func membersTable(w io.Writer, status nodeStatus) {
	v := status.ClusterStatus
	if f := v.Follows; f != nil {
		fmt.Fprintf(w, "NAME\n%s\n\nA follower knows only the members' names. Ask a member for details.\n",
			strings.Join(f.Members, "\n"))
		return
	}
	if v.Quorum != nil {
		defer fmt.Fprintf(w, "\n%s\n", describeQuorum(v))
	}
	fmt.Fprintln(w, "NAME\tSTATE\tSTALENESS\tLAST HEARD\tBEHIND\tUNACKED\tPROTOCOL")
	for _, m := range v.Members {
		protocol := "unknown"
		if m.Protocol > 0 {
			protocol = fmt.Sprint(m.Protocol)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%d\t%s\n",
			m.Name, m.State, millis(m.StalenessMS), millis(&m.LastHeardMS), m.Behind, m.Unacked, protocol)
	}
}
