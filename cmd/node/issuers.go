package main

import (
	"fmt"

	"rescind/cmd/node/config"
	"rescind/httpapi/statuslist"
	"rescind/token"
	"rescind/token/jwe"
)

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
