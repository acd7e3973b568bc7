package main

import (
	"fmt"
	"log/slog"

	"rescind/cmd/node/internal/server"
	"rescind/internal/server/forwardauth"
	"rescind/internal/server/provider"
	"rescind/internal/wiring/config"
	"rescind/token"
)

// devTrust is what --tokens.issuers adds to the nodes of 'rescind dev'.
type devTrust struct {
	issuers     []token.TrustedIssuer
	forwardAuth forwardauth.Settings
	providers   map[string]provider.Settings
}

// loadDevTrust reads a list of issuers as 'rescind serve' does. An empty path means no issuers.
func loadDevTrust(path string, log *slog.Logger) (devTrust, error) {
	if path == "" {
		return devTrust{}, nil
	}
	cfg, err := config.Loader{Args: []string{"--tokens.issuers=" + path}}.Load()
	if err != nil {
		return devTrust{}, err
	}
	for k, i := range cfg.Tokens.Issuers {
		if i.Issuer == demoIssuer {
			return devTrust{}, fmt.Errorf("tokens.issuers[%d] is %s, which dev runs itself with keys of its own; "+
				"remove that entry", k, demoIssuer)
		}
		if i.EventsPollURL != "" {
			log.Warn(fmt.Sprintf("tokens.issuers[%d].events-poll-url has no effect in dev; use 'rescind serve'", k))
		}
	}
	for _, warning := range cfg.Warnings() {
		log.Warn(warning)
	}
	api, err := server.APIConfig(cfg)
	if err != nil {
		return devTrust{}, err
	}
	issuers, err := server.TrustedIssuers(cfg)
	return devTrust{issuers, api.ForwardAuth, api.Providers}, err
}

// defaultIssuer is the issuer of revocations that name none. With several issuers there is no default, or a revocation
// that was meant for the user's own tokens would go to the demo issuer unnoticed.
func (t devTrust) defaultIssuer() string {
	if len(t.issuers) > 0 {
		return ""
	}
	return demoIssuer
}
