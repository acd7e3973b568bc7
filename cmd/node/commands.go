package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/cmd/node/config"
)

// commands returns the tree of commands: the one source of help, completion and
// docs/reference.
func commands() *cobra.Command {
	root := group("rescind", "Rescind logs JWTs out, on every node, in milliseconds")
	addGroup(root, "Run nodes:", devCommand(), serveCommand(), healthcheckCommand())
	addGroup(root, "Talk to a running node:", checkCommand(), revokeCommand(), suspendCommand(), reinstateCommand(),
		statusCommand(), membersCommand(), watchCommand(), backupCommand(), restoreCommand())
	addGroup(root, "Manage keys and settings:", keysCommand(), issuersCommand(), configCommand())
	root.AddCommand(versionCommand())
	root.Version = buildVersion()
	root.SetVersionTemplate("{{.Version}}\n")
	root.SilenceErrors, root.SilenceUsage = true, true // run reports them
	root.SetFlagErrorFunc(flagError)
	root.SetUsageTemplate(
		strings.Replace(root.UsageTemplate(), "{{if .Runnable}}", "{{if and .Runnable (not .Annotations.group)}}", 1),
	)
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		switch c.Name() {
		case "completion":
			refuseOthers(c)
			c.Short = "Print a shell completion script"
			c.Long = "COMMAND is the shell: bash, zsh, fish or powershell.\n" +
				"Run 'rescind completion bash --help' to see how to install the script."
		case "help":
			c.RunE = help
		}
	}
	return root
}

// addGroup adds commands that help lists together.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range commands {
		c.GroupID = title
		root.AddCommand(c)
	}
}

// group returns a command that only has commands.
func group(name, short string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: name, Short: short}
	c.AddCommand(commands...)
	refuseOthers(c)
	return c
}

// refuseOthers makes it an error to call c without naming one of its commands.
func refuseOthers(c *cobra.Command) {
	c.Args, c.SuggestionsMinimumDistance = cobra.ArbitraryArgs, 2
	c.Annotations = map[string]string{"group": "true"} // for the template of usage
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			c.SetOut(c.ErrOrStderr()) // nobody asked for help
			_ = c.Help()
			return &exitError{code: exitUsage}
		}
		return noSuchCommand(c, args[0])
	}
}

func noSuchCommand(c *cobra.Command, name string) error {
	if near := c.SuggestionsFor(name); len(near) > 0 {
		return usage("unknown command '%s %s'; did you mean '%s'?", c.CommandPath(), name, strings.Join(near, "' or '"))
	}
	return usage("unknown command '%[1]s %[2]s'; run '%[1]s --help' to see the commands", c.CommandPath(), name)
}

// help prints the help of the command that args name.
func help(c *cobra.Command, args []string) error {
	about, rest, err := c.Root().Find(args)
	if err != nil || len(rest) > 0 {
		return noSuchCommand(about, rest[0])
	}
	about.InitDefaultHelpFlag()
	return about.Help()
}

// action returns run as cobra calls it. What it returns carries an exit code, which
// tells it from what cobra refuses before run begins.
func action(run func(context.Context, env) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		err := run(c.Context(), env{args, c.InOrStdin(), c.OutOrStdout(), c.ErrOrStderr()})
		if exit := (*exitError)(nil); err == nil || errors.As(err, &exit) {
			return err
		}
		return &exitError{exitRefused, err}
	}
}

// flagError says which flag was probably meant.
func flagError(c *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) {
		var names []string
		c.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		if near := config.Nearest(unknown.GetSpecifiedName(), names); near != "" {
			return usage("%s: %w; did you mean --%s?", c.Name(), err, near)
		}
	}
	return usage("%s: %w; run '%s --help' to see the flags", c.Name(), err, c.CommandPath())
}

// flagsOf returns the flags of c, which help lists as they are declared.
func flagsOf(c *cobra.Command) *pflag.FlagSet {
	c.Flags().SortFlags = false
	return c.Flags()
}

func versionCommand() *cobra.Command {
	return &cobra.Command{Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: action(func(_ context.Context, e env) error {
			_, err := fmt.Fprintln(e.stdout, buildVersion())
			return err
		})}
}
