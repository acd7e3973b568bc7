package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"rescind/cmd/node/config"
	"rescind/cmd/node/suggest"
	"rescind/httpapi/statuslist"
	"rescind/token"
	"rescind/token/jwe"
)

func issuersCommand() *cobra.Command {
	return group("issuers", "Write entries of tokens.issuers", &cobra.Command{
		Use:   "suggest [FILE]",
		Short: "Print the entry that accepts a sample token",
		Args:  cobra.MaximumNArgs(1),
		Long: `Reads one access token from FILE or standard input, and prints the entry of tokens.issuers that accepts it.
Comments say where the key goes, what a logout cannot do for such tokens, and which claim would fix that.

The token may have expired. The command sends it nowhere, and prints neither the token nor who its user is.`,
		RunE: action(func(ctx context.Context, e env) error {
			raw, err := readToken(e, operand(e))
			if err != nil {
				return err
			}
			entry, err := suggest.Entry(ctx, raw, time.Now())
			if err != nil {
				return err
			}
			_, err = fmt.Fprint(e.stdout, entry)
			return err
		}),
	})
}

// issuerConfigs returns whom cfg trusts, with the keys that it names read.
func issuerConfigs(cfg *config.Config) ([]token.TrustedIssuer, error) {
	issuers := make([]token.TrustedIssuer, len(cfg.Tokens.Issuers))
	for i, c := range cfg.Tokens.Issuers {
		issuers[i] = c.TrustedIssuer
		for _, name := range c.PublishStatus {
			issuers[i].PublishedLists = append(issuers[i].PublishedLists, statuslist.URI(cfg.OAuth.Issuer, name))
		}
		if c.DecryptionKeysFile == "" {
			continue
		}
		keys, err := jwe.Load(c.DecryptionKeysFile)
		if err != nil {
			return nil, fmt.Errorf("tokens.issuers[%d].decryption-keys-file: %w", i, err)
		}
		issuers[i].DecryptionKeys = keys
	}
	return issuers, nil
}

// withoutAudience warns of each issuer whose tokens count here whoever they are meant for.
func withoutAudience(cfg *config.Config) (warnings []string) {
	for k, i := range cfg.Tokens.Issuers {
		if len(i.Audience) == 0 && !i.EventsOnly {
			warnings = append(warnings, fmt.Sprintf(
				"tokens.issuers[%d] has no audience: tokens that %s issues for other services are accepted here", k, i.Issuer))
		}
	}
	return warnings
}
