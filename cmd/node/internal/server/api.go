package server

import (
	"errors"
	"fmt"

	"rescind/internal/server/forwardauth"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/provider"
	"rescind/internal/server/statuslist"
	"rescind/internal/wiring/config"
	"rescind/internal/wiring/startup"
	"rescind/token/signing"
)

// APIConfig returns the configuration of the HTTP API that cfg and the files that it names describe.
func APIConfig(cfg *config.Config) (httpapi.Config, error) {
	c, err := startup.AdminConfig(cfg)
	if err != nil {
		return httpapi.Config{}, err
	}
	if c.Clients, err = cfg.Clients(); err != nil {
		return httpapi.Config{}, err
	}
	if c.AdminCertificates, err = adminCertificates(cfg); err != nil {
		return httpapi.Config{}, err
	}
	c.Issuer, c.Name, c.Resource = onlyIssuer(cfg), cfg.OAuth.Issuer, cfg.OAuth.Resource
	c.ClientRate, c.AnonymousRate, c.Origins = float64(cfg.HTTP.ClientRate), anonymousRate(cfg), cfg.HTTP.Origins
	c.ForwardAuth = forwardauth.Settings{
		TokenSchemes: cfg.Checks.TokenSchemes,
		TokenHeaders: cfg.Checks.TokenHeaders,
		TokenCookie:  cfg.Checks.TokenCookie,
		TokenQuery:   cfg.Checks.TokenQuery,

		TrustedOrigins:    cfg.Checks.TrustedOrigins,
		CertificateHeader: cfg.Checks.CertificateHeader,

		Claims: map[string]map[string]string{},
	}
	for _, i := range cfg.Tokens.Issuers {
		c.ForwardAuth.Claims[i.Issuer] = i.ForwardClaims
	}
	c.EmailIsSubject = cfg.Events.Email == "subject"
	c.Providers = providerSettings(cfg.Tokens.Issuers)
	if cfg.OAuth.KeyFile != "" && cfg.OAuth.Issuer == "" {
		return c, errors.New("oauth.key-file needs oauth.issuer, which is the iss claim of signed responses")
	}
	if cfg.OAuth.KeyFile != "" {
		keys, err := signing.Load(cfg.OAuth.KeyFile)
		if err != nil {
			return c, fmt.Errorf("oauth.key-file: %w", err)
		}
		c.Signer, c.JWKS = keys, keys.JWKS
	}
	c.StatusTTL = cfg.OAuth.StatusListTTL
	for k, i := range cfg.Tokens.Issuers {
		if len(i.PublishStatus) > 0 && c.Signer == nil {
			return c, fmt.Errorf("tokens.issuers[%d].publish-status: set oauth.issuer and oauth.key-file too; they are "+
				"needed to sign the list", k)
		}
		for _, name := range i.PublishStatus {
			c.StatusLists = append(c.StatusLists, statuslist.List{Name: name, Size: cfg.OAuth.StatusListSize})
		}
	}
	return c, nil
}

// onlyIssuer returns the issuer whose tokens are accepted, or "" if there are several.
func onlyIssuer(cfg *config.Config) string {
	switch {
	case len(cfg.Tokens.Issuers) == 0:
		return cfg.Issuer.URL
	case len(cfg.Tokens.Issuers) == 1 && cfg.Issuer.URL == "":
		return cfg.Tokens.Issuers[0].Issuer
	}
	return ""
}

// providerSettings returns which logout tokens and security events the node accepts from each issuer. The logout
// audience defaults to the audience of access tokens, so that the node rejects a logout token meant for another client.
func providerSettings(issuers []config.Issuer) map[string]provider.Settings {
	all := make(map[string]provider.Settings)
	for _, i := range issuers {
		s := provider.Settings{
			LogoutAudience: i.LogoutAudience, LogoutEnds: provider.Ends(i.LogoutEnds),
			EventAudience: i.EventsAudience, EventSubjects: i.EventsSubjects, EventsSuspend: i.EventsSuspend,
		}
		if len(s.LogoutAudience) == 0 {
			s.LogoutAudience = i.Audience
		}
		all[i.Issuer] = s
	}
	return all
}

// anonymousRate returns the rate limit for unauthenticated clients, or 0 if http.client-rate replaces it.
func anonymousRate(c *config.Config) float64 {
	if c.HTTP.ClientRate > 0 {
		return 0
	}
	return 50
}
