package client

import (
	"context"
	"io"

	"github.com/spf13/cobra"
)

// run runs one command of this package, as the program does, and returns its exit code.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	root := &cobra.Command{Use: "rescind"}
	root.AddCommand(CheckCommand(), HealthcheckCommand(), MembersCommand(), RevokeCommand(),
		StatusCommand(), WatchCommand())
	root.SetArgs(args)
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	return Execute(ctx, root)
}
