package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"rescind/internal/base/defaults"
	"rescind/internal/server/statuslist"
	"rescind/internal/wiring/config"
	"rescind/token"
	"rescind/token/jwe"
)

// DemoIssuer is the issuer of 'rescind dev' and 'rescind keys token'. It mints tokens for no other API, so its entry
// needs no audience.
const DemoIssuer = "https://demo.rescind.invalid"

// newVerifier returns a verifier that trusts tokens.issuers and own, which holds the node's own issuer if there is one.
func newVerifier(cfg *config.Config, n Node, own []token.TrustedIssuer, log *slog.Logger) (*token.Verifier, error) {
	c := verifierConfig(cfg, n, log)
	var err error
	if c.Issuers, err = TrustedIssuers(cfg); err != nil {
		return nil, err
	}
	c.Issuers = append(c.Issuers, own...)
	if len(c.Issuers) == 0 {
		log.Warn("tokens.issuers is empty: every token is refused")
	}
	v, err := token.NewVerifier(context.Background(), c)
	if err != nil {
		return nil, fmt.Errorf("tokens.issuers: %w", err)
	}
	return v, nil
}

// verifierConfig returns the verifier's settings that apply to all issuers.
func verifierConfig(cfg *config.Config, c token.Checker, log *slog.Logger) token.VerifierConfig {
	leeway := cfg.Tokens.Leeway
	if leeway == 0 {
		leeway = -1 // The verifier would read 0 as its default.
	}
	return token.VerifierConfig{
		Checker: c, Leeway: leeway, MaxLifetime: cfg.OwnMaxLifetime(), Logger: log,
		CacheTokens:     cfg.Tokens.CacheSize,
		CacheBytes:      defaults.CacheBytesFor(cfg.Tokens.CacheSize),
		CacheSignatures: cmp.Or(signatureCacheSize(cfg), -1),
	}
}

// TrustedIssuers returns the entries of tokens.issuers, and reads their decryption keys.
func TrustedIssuers(cfg *config.Config) ([]token.TrustedIssuer, error) {
	issuers := make([]token.TrustedIssuer, len(cfg.Tokens.Issuers))
	for i, c := range cfg.Tokens.Issuers {
		issuers[i] = withPublishedLists(cfg, c)
		if c.Issuer == DemoIssuer && len(c.Audience) == 0 {
			issuers[i].AllowAnyAudience = true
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

// withPublishedLists returns an entry of tokens.issuers with the URIs of the status lists that the node publishes.
func withPublishedLists(cfg *config.Config, entry config.Issuer) token.TrustedIssuer {
	issuer := entry.TrustedIssuer
	for _, name := range entry.PublishStatus {
		issuer.PublishedLists = append(issuer.PublishedLists, statuslist.URI(cfg.OAuth.Issuer, name))
	}
	return issuer
}
