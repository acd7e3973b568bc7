package main

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"runtime"
	"slices"
	"time"

	"rescind/cmd/node/config"
	"rescind/httpapi"
	"rescind/token"
	"rescind/token/issuer"

	"github.com/spf13/cobra"
)

// configCommand looks at the settings of serve without starting anything.
func configCommand() *cobra.Command {
	check := &cobra.Command{Use: "check [--section.key VALUE ...]", Short: "Validate the settings for 'rescind serve'"}
	print := &cobra.Command{
		Use:   "print [--section.key VALUE ...]",
		Short: "Print the effective settings and the source of each",
	}
	changed := print.Flags().Bool("changed", false, "print only the settings that differ from their defaults")
	asJSON := print.Flags().Bool("json", false, "print JSON")
	return group("config", "Check or print the settings for 'rescind serve'", withSettings(check, checkConfig),
		withSettings(print, func(_ context.Context, e env) error {
			cfg, err := usableConfig(e)
			if err != nil {
				return err
			}
			if plan, err := memoryOf(cfg); err == nil {
				cfg.Revocations.Max = plan.records // its default depends on the memory limit
			}
			if *asJSON {
				return cfg.PrintJSON(e.stdout, *changed)
			}
			return cfg.Print(e.stdout, *changed)
		}))
}

func checkConfig(_ context.Context, e env) error {
	cfg, err := usableConfig(e)
	if err != nil {
		return err
	}
	err = checkExpiries(cfg, time.Now(), func(text string) { fmt.Fprintln(e.stderr, "rescind: warning: "+text) })
	if err != nil {
		return &exitError{exitUsage, err}
	}
	for _, doubt := range doubts(cfg) {
		fmt.Fprintln(e.stderr, "rescind: warning: "+legible(doubt))
	}
	fmt.Fprintln(e.stderr, "rescind: the settings are good")
	return nil
}

// doubts are what serve starts with and hardly anybody wants.
func doubts(cfg *config.Config) []string {
	found := slices.Concat(accidents(cfg), keyWarnings(cfg), withoutAudience(cfg), cfg.Inapplicable())
	if len(cfg.Tokens.Issuers) == 0 && cfg.Issuer.URL == "" {
		found = append(found, "tokens.issuers is empty: every token is refused")
	}
	if cfg.Gossip.Bind == "" && cfg.NATS.URL == "" && cfg.NATS.Embedded == "" && len(cfg.Follow.Parents) == 0 {
		found = append(
			found,
			"neither gossip.join nor nats.url is set: the node is alone, and its revocations reach no other node",
		)
	}
	if a := cfg.Admin; a.TokenFile == "" && a.TokensFile == "" && a.ClientCAFile == "" && a.Scope == "" {
		found = append(found,
			"admin.token-file is not set, and there is no other admin credential: nobody can revoke by name or see the "+
				"node's status")
	}
	if runtime.GOOS == "windows" { // whose files have no such mode
		return found
	}
	files := cfg.SecretFiles()
	for _, setting := range slices.Sorted(maps.Keys(files)) {
		if info, err := os.Stat(files[setting]); err == nil && info.Mode().Perm()&0o007 != 0 {
			found = append(
				found,
				fmt.Sprintf("%s: every user of this machine can open %s, which holds a secret; run chmod o= on "+
					"it", setting, files[setting]),
			)
		}
	}
	return found
}

// usableConfig returns the settings if serve could start with them.
func usableConfig(e env) (*config.Config, error) {
	cfg, err := loadConfig(e)
	if err != nil {
		return nil, err
	}
	if err := checkFiles(cfg); err != nil {
		return nil, &exitError{exitUsage, err}
	}
	return cfg, nil
}

// checkFiles reads the files that cfg names, and makes of them what serve does before it
// touches disk and network: what would stop serve is said here.
func checkFiles(cfg *config.Config) error {
	if err := checkNode(cfg); err != nil {
		return err
	}
	if _, err := loadCertificate(cfg.HTTP.CertFile, cfg.HTTP.KeyFile); err != nil {
		return err
	}
	for _, i := range cfg.Tokens.Issuers {
		if _, err := cfg.PollToken(i); err != nil {
			return err
		}
	}
	if _, err := receiversOf(cfg); err != nil {
		return err
	}
	return checkFace(cfg)
}

// checkNode checks the member or the follower that cfg describes.
func checkNode(cfg *config.Config) error {
	room, err := memoryOf(cfg)
	if err != nil {
		return err
	}
	if len(cfg.Follow.Parents) > 0 {
		c, err := followerConfig(cfg, nil)
		if err != nil {
			return err
		}
		return c.Validate()
	}
	key, err := cfg.ClusterKey()
	if err != nil {
		return err
	}
	c := clusterConfig(cfg, room, key, nil)
	if c.TransportKeys, err = cfg.TransportKeys(); err != nil {
		return err
	}
	return c.Validate()
}

// unopened stands for the node that cfg describes.
type unopened struct {
	httpapi.Node   // nil: nobody asks it anything
	token.Digester // likewise
	maxLifetime    time.Duration
}

func (n unopened) MaxLifetime() time.Duration { return n.maxLifetime }

// checkFace makes a verifier and an API, whose keys nobody fetches.
func checkFace(cfg *config.Config) error {
	node, silent := unopened{maxLifetime: cfg.Tokens.MaxLifetime}, slog.New(slog.DiscardHandler)
	verifier, err := token.NewVerifier(context.Background(), verifierConfig(cfg, node, silent))
	if err != nil {
		return fmt.Errorf("tokens: %w", err)
	}
	defer verifier.Close()
	issuers, err := issuerConfigs(cfg)
	if err != nil {
		return err
	}
	if _, err := verifier.PrepareIssuers(issuers); err != nil {
		return fmt.Errorf("tokens.issuers: %w", err)
	}
	api, err := apiConfig(cfg)
	if err != nil {
		return err
	}
	own, err := issuerConfig(cfg)
	if err != nil {
		return err
	}
	if own.Keys != nil {
		own.Checker, own.Revoker = node, node
		if _, err := issuer.New(own); err != nil {
			return fmt.Errorf("issuer.*: %w", err)
		}
	}
	api.Node, api.Verifier, api.Logger = node, verifier, silent
	_, err = httpapi.New(api)
	return err
}
