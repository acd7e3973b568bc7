package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/cmd/node/internal/client"
	"rescind/cmd/node/internal/server"
	"rescind/internal/network/admission"
	"rescind/internal/wiring/config"
)

func serveCommand() *cobra.Command {
	return withSettings(
		&cobra.Command{Use: "serve [--config node.yaml] [--section.key VALUE ...]", Short: "Run one node"},
		runServe,
	)
}

// withSettings makes cmd take every setting as a flag, besides the switches that it already has. Package config parses
// the settings instead of cobra, so that one run reports all mistakes.
func withSettings(cmd *cobra.Command, run func(context.Context, client.Env) error) *cobra.Command {
	cmd.DisableFlagParsing = true
	switches := cmd.Flags().HasFlags()
	cmd.SetHelpFunc(func(c *cobra.Command, _ []string) {
		_ = config.WriteUsage(c.OutOrStdout(), c.CommandPath())
		if switches {
			fmt.Fprintf(c.OutOrStdout(), "\nFlags of this command only:\n%s", c.LocalFlags().FlagUsages())
		}
	})
	cmd.ValidArgsFunction = func(c *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		flags := []string{cobra.CompletionWithDesc("--config", "settings file, YAML")}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) { flags = append(flags, cobra.CompletionWithDesc("--"+f.Name, f.Usage)) })
		for _, s := range config.Settings() {
			flags = append(flags, cobra.CompletionWithDesc("--"+s.Key, s.Doc))
		}
		return slices.DeleteFunc(
			flags,
			func(f string) bool { return !strings.HasPrefix(f, begun) },
		), cobra.ShellCompDirectiveDefault
	}
	cmd.RunE = func(c *cobra.Command, args []string) error {
		settings := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return setSwitch(c, arg) })
		err := client.Action(run)(c, settings)
		if errors.Is(err, flag.ErrHelp) {
			return c.Help()
		}
		return err
	}
	return cmd
}

// setSwitch reports whether arg is one of c's own switches, which it then sets.
func setSwitch(c *cobra.Command, arg string) bool {
	name, long := strings.CutPrefix(arg, "--")
	return long && name != "help" && c.Flags().Lookup(name) != nil && c.Flags().Set(name, "true") == nil
}

// runServe runs one node until ctx ends.
func runServe(ctx context.Context, e client.Env) error {
	return server.Serve(ctx, e.Stderr, server.Options{
		Load: func() (*config.Config, error) { return loadConfig(serveLoader(e)) }, Version: buildVersion(),
	})
}

// serveLoader reads the settings of a server from the command's arguments, the environment and the settings file.
func serveLoader(e client.Env) config.Loader {
	return config.Loader{Args: e.Args, Environ: os.Environ(), CgroupMemory: admission.CgroupMemory, StartsNode: true}
}

// loadConfig turns problems with the settings into a usage error.
func loadConfig(loader config.Loader) (*config.Config, error) {
	cfg, err := loader.Load()
	if _, invalid := errors.AsType[*config.Error](err); invalid {
		return nil, &client.ExitError{Code: client.ExitUsage, Err: err}
	}
	return cfg, err
}
