package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rescind/cmd/node/internal/client"
	"rescind/cmd/node/internal/server"
	"rescind/internal/wiring/config"
	"rescind/internal/wiring/startup"
)

// configCommand returns 'rescind config', which examines the settings of serve without starting anything.
func configCommand() *cobra.Command {
	check := &cobra.Command{Use: "check [--section.key VALUE ...]", Short: "Validate the settings for 'rescind serve'"}
	embedded := check.Flags().Bool("embedded", false, "check the variables of a Go program that calls auto.Open; "+
		"this is the default if they describe such a replica and name no issuer; if the program sets guard.Config.DB, "+
		"add RESCIND_STORE_KIND=sql")
	print := &cobra.Command{
		Use:   "print [--section.key VALUE ...]",
		Short: "Print the effective settings and the source of each",
	}
	changed := print.Flags().Bool("changed", false, "print only the settings that differ from their defaults")
	asJSON := print.Flags().Bool("json", false, "print JSON")
	return group("config", "Check or print the settings for 'rescind serve'",
		withSettings(check, func(ctx context.Context, e client.Env) error { return checkConfig(ctx, e, *embedded) }),
		withSettings(print, func(_ context.Context, e client.Env) error {
			loader := serveLoader(e)
			loader.StartsNode = false
			cfg, err := usableConfig(loader)
			if err != nil {
				return err
			}
			if err := server.FitToMemory(cfg); err != nil {
				return err
			}
			if *asJSON {
				return cfg.PrintJSON(e.Stdout, *changed)
			}
			return cfg.Print(e.Stdout, *changed)
		}))
}

// checkConfig checks the settings of 'rescind serve', or those of an embedded replica.
func checkConfig(ctx context.Context, e client.Env, embedded bool) error {
	if !embedded && !describesReplica(e) {
		return checkServe(ctx, e)
	}
	cfg, hint, err := loadReplica(e)
	if err == nil {
		err = startup.Validate(cfg, startup.Options{Capacity: startup.Capacity{Records: cfg.Revocations.Max}})
	}
	if err == nil {
		_, err = startup.AdminConfig(cfg)
	}
	if errors.Is(err, flag.ErrHelp) {
		return err
	}
	if err != nil {
		return client.Usage("%s", strings.TrimSpace(config.InVariables(err.Error())+"\n"+hint))
	}
	for _, warning := range append(config.IgnoredVariables(os.Environ()), cfg.Warnings()...) {
		fmt.Fprintln(e.Stderr, "rescind: warning: "+client.Sanitize(config.InVariables(warning)))
	}
	if cfg.InDatabase() {
		fmt.Fprintln(e.Stderr, "rescind: the settings are good for a program that calls auto.Open with guard.Config.DB; "+
			"'rescind serve' would need store.url and tokens.issuers too")
		return nil
	}
	fmt.Fprintln(e.Stderr, "rescind: the settings are good for a program that calls auto.Open; 'rescind serve' would "+
		"need tokens.issuers too")
	if cfg.StoresOnDisk() { // This command cannot see how that program was built.
		fmt.Fprintln(e.Stderr, "rescind: the settings need a data directory, so build that program without the tag "+
			"rescind_nodisk")
	}
	return nil
}

const databaseHint = "this command cannot see guard.Config.DB; if the program sets that field, check again with " +
	"RESCIND_STORE_KIND=sql"

// loadReplica reads the settings as auto.Open does. Only the program knows whether it passes a database. gossip.off
// reveals that it does. If the settings would work with a database, hint says how to state that.
func loadReplica(e client.Env) (_ *config.Config, hint string, _ error) {
	loader := config.Loader{Args: e.Args, Environ: os.Environ(), Auto: true, StartsNode: true}
	cfg, err := loader.Load()
	if err == nil {
		return cfg, "", nil
	}

	loader.HasDB = true
	withDatabase, databaseErr := loader.Load()
	switch {
	case databaseErr != nil:
		return nil, "", err
	case withDatabase.Gossip.Off:
		return withDatabase, "", nil
	}
	return nil, databaseHint, err
}

// describesReplica reports whether the variables alone set up a node, and auto.Open accepts them. They then name no
// issuer, so 'rescind serve' would refuse every token.
func describesReplica(e client.Env) bool {
	_, namesURL := os.LookupEnv("RESCIND_STORE_URL") // Only 'rescind serve' has these two, and minds an empty one.
	_, namesURLFile := os.LookupEnv("RESCIND_STORE_URL_FILE")
	if len(e.Args) > 0 || os.Getenv("RESCIND_CONFIG") != "" || namesURL || namesURLFile {
		return false
	}
	_, _, err := loadReplica(e)
	return err == nil
}

func checkServe(ctx context.Context, e client.Env) error {
	cfg, err := usableConfig(serveLoader(e))
	if err != nil {
		return err
	}
	err = server.CheckExpiry(cfg, time.Now(), func(text string) { fmt.Fprintln(e.Stderr, "rescind: warning: "+text) })
	if err != nil {
		return &client.ExitError{Code: client.ExitUsage, Err: err}
	}
	for _, warning := range server.Warnings(cfg) {
		fmt.Fprintln(e.Stderr, "rescind: warning: "+client.Sanitize(warning))
	}

	switch err := server.CheckStored(ctx, cfg); {
	case errors.Is(err, server.ErrNotCompared):
		fmt.Fprintln(e.Stderr, "rescind: "+client.Sanitize(err.Error()))
	case err != nil:
		return &client.ExitError{Code: client.ExitUsage, Err: err}
	default:
		fmt.Fprintln(e.Stderr, "rescind: the settings are good")
	}
	return nil
}

// usableConfig returns the settings if they are valid, and so are the files that they name.
func usableConfig(loader config.Loader) (*config.Config, error) {
	cfg, err := loadConfig(loader)
	if err != nil {
		return nil, err
	}
	if err := server.CheckConfig(cfg); err != nil {
		return nil, &client.ExitError{Code: client.ExitUsage, Err: err}
	}
	return cfg, nil
}
