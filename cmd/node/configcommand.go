package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"rescind/cmd/node/internal/client"
	"rescind/cmd/node/internal/server"
	"rescind/internal/config"
)

// configCommand returns 'rescind config', which examines the settings of serve without starting anything.
func configCommand() *cobra.Command {
	check := &cobra.Command{Use: "check [--section.key VALUE ...]", Short: "Validate the settings for 'rescind serve'"}
	print := &cobra.Command{
		Use:   "print [--section.key VALUE ...]",
		Short: "Print the effective settings and the source of each",
	}
	changed := print.Flags().Bool("changed", false, "print only the settings that differ from their defaults")
	asJSON := print.Flags().Bool("json", false, "print JSON")
	return group("config", "Check or print the settings for 'rescind serve'", withSettings(check, checkConfig),
		withSettings(print, func(_ context.Context, e client.Env) error {
			cfg, err := usableConfig(e)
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

func checkConfig(_ context.Context, e client.Env) error {
	cfg, err := usableConfig(e)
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
	fmt.Fprintln(e.Stderr, "rescind: the settings are good")
	return nil
}

// usableConfig returns the settings if serve could start with them.
func usableConfig(e client.Env) (*config.Config, error) {
	cfg, err := loadConfig(e)
	if err != nil {
		return nil, err
	}
	if err := server.CheckConfig(cfg); err != nil {
		return nil, &client.ExitError{Code: client.ExitUsage, Err: err}
	}
	return cfg, nil
}
