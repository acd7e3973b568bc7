package client

import (
	"context"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"rescind/internal/base/duration"
)

const decisionExitCodes = `Exit code: 0 done, 1 refused, 2 usage, 3 unreachable, 5 not confirmed. Code 5 means that
fewer nodes than --ack requires confirmed the decision within --timeout; it is in effect and continues to
replicate.`

// SuspendCommand returns 'rescind suspend'.
func SuspendCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "suspend SUB",
		Short: "Reject all tokens of a user, including new ones",
		Long: `Suspends the subject SUB on every node. All its tokens are rejected, including those that it gets
later, until the suspension ends or 'rescind reinstate' lifts it. Tokens that were issued up to then stay rejected, so
the user logs in again. A later suspension replaces an earlier one, and can shorten it.

` + databaseHelp + "\n\n" + decisionExitCodes}
	until := Flags(cmd).String("until", "", "when the suspension ends: a time (RFC 3339), or a duration from now "+
		"such as 3d; the default and the maximum is 1,830 days")
	return decisionCommand(cmd, "suspended", func(body map[string]any) error {
		if !cmd.Flags().Changed("until") {
			return nil
		}
		at, isTime := duration.ParseTime(*until)
		if d, notDuration := duration.Parse(*until); notDuration == nil && d > 0 {
			at, isTime = time.Now().Add(d), true
		}
		if !isTime {
			return Usage("suspend: --until is %q; use a time such as %s, or a duration such as 3d",
				*until, time.Now().AddDate(0, 0, 3).UTC().Format(time.RFC3339))
		}
		body["until"] = at.UTC().Format(time.RFC3339Nano)
		return nil
	})
}

// ReinstateCommand returns 'rescind reinstate'.
func ReinstateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reinstate SUB",
		Short: "Lift the suspension of a user",
		Long: `Lifts the suspension of the subject SUB on every node. Tokens that were issued up to now stay
rejected, so the user logs in again. If the subject is not suspended, its tokens stay valid and the command prints
a warning.

` + databaseHelp + "\n\n" + decisionExitCodes}
	return decisionCommand(cmd, "reinstated", func(map[string]any) error { return nil })
}

// decisionCommand completes a command that posts to the subject's route of the same name. done heads the receipt, and
// fill adds the command's own flags to the body.
func decisionCommand(cmd *cobra.Command, done string, fill func(body map[string]any) error) *cobra.Command {
	fs := Flags(cmd)
	fs.String("iss", "", "issuer of the subject's tokens; optional if the node trusts only one issuer")
	fs.String("reason", "", reasonHelp)
	ack := addAckFlags(fs, "decision")
	to := addDestinationFlags(fs)
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = Action(func(ctx context.Context, e Env) error {
		if len(e.Args) != 1 || e.Args[0] == "" {
			return Usage("%[1]s: name one subject, as in 'rescind %[1]s alice'", cmd.Name())
		}
		if err := ack.check(cmd.Name()); err != nil {
			return err
		}
		if err := to.database.check(cmd.Name()); err != nil {
			return err
		}
		body := map[string]any{}
		for _, name := range []string{"iss", "reason"} {
			if fs.Changed(name) {
				body[name] = fs.Lookup(name).Value.String()
			}
		}
		if err := fill(body); err != nil {
			return err
		}
		path := "/v1/subjects/" + url.PathEscape(e.Args[0]) + "/" + cmd.Name() + "?" + ack.query().Encode()
		return to.apply(ctx, e, change{path: path, body: body, done: done})
	})
	return cmd
}
