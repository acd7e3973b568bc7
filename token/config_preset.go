package token

// This file applies a TrustedIssuer's Preset.

import (
	"fmt"
	"slices"
	"strings"

	"rescind/internal/tokens/preset"
)

// WithPreset returns c with the fields that its Preset fills in, and without the Preset. A Verifier does this itself.
// Call WithPreset to turn off what a preset turns on: change the result, and pass that to the Verifier.
func (c TrustedIssuer) WithPreset() (TrustedIssuer, error) {
	if c.Preset == "" {
		return c, nil
	}
	p, err := preset.Find(c.Preset)
	if err != nil {
		return c, err
	}
	if err := c.checkChoices(p); err != nil {
		return c, err
	}
	c.Preset = ""
	f, hasSecret := p.Fields, len(c.HS256Secret) > 0 || c.HS256SecretFile != ""
	if len(c.Algorithms) == 0 && (!c.AllowUnsignedJWE || c.countSources() > 0) {
		c.Algorithms = f.Algorithms(hasSecret)
	}
	if hasSecret {
		setDefault(&c.HS256SecretEncoding, f.HS256SecretEncoding)
		setDefault(&c.AllowShortSecret, f.AllowShortSecret)
	}
	if c.IssuerAliases == nil {
		c.IssuerAliases = f.Aliases(c.Issuer)
	}
	if c.RequireClaims == nil {
		c.RequireClaims = f.RequireClaims
	}
	if c.RefuseClaims == nil {
		c.RefuseClaims = f.RefuseClaims
	}
	setDefault(&c.AllowNoIss, f.AllowNoIss)
	setDefault(&c.SubjectClaim, f.SubjectClaim)
	setDefault(&c.SubjectPrefixClaim, f.SubjectPrefixClaim)
	setDefault(&c.SessionClaim, f.SessionClaim)
	setDefault(&c.ClientClaim, f.ClientClaim)
	setDefault(&c.LenientClaims, f.LenientClaims)
	setDefault(&c.AllowNoExp, f.AllowNoExp)
	setDefault(&c.IssuedAtClaim, f.IssuedAtClaim)
	setDefault(&c.IssuedAtOffset, f.IssuedAtOffset)
	setDefault(&c.AccessLifetime, f.AccessLifetime)
	setDefault(&c.RefreshWindow, f.RefreshWindow)
	return c, nil
}

// checkChoices returns an error if the tokens of preset p need a setting that has no safe default, and c lacks it.
func (c TrustedIssuer) checkChoices(p preset.Preset) error {
	var undecided []string
	if p.HasAudience && len(c.Audience) == 0 && !c.AllowAnyAudience {
		undecided = append(undecided, "aud, so set audience to that of your API, or set allow-any-audience "+
			"(in Go, Audience or AllowAnyAudience)")
	}
	if p.HasAuthTime && !c.AuthTime && !c.IgnoreAuthTime {
		undecided = append(undecided, "auth_time, which a silent login keeps, so set auth-time to true if users must "+
			"authenticate again after a logout, or else to false (in Go, AuthTime or IgnoreAuthTime)")
	}
	if len(undecided) == 0 || c.EventsOnly {
		return nil
	}
	return fmt.Errorf("the tokens of %s have %s", p.Title, strings.Join(undecided, "; they also have "))
}

// beside returns c, adjusted for entries, the list of all configured issuers. Only Amazon Cognito needs that: a pool
// has two issuer URLs, and the preset makes each an alias of the other. If the other URL is configured as an issuer
// too, beside removes that alias, so that the URL's tokens and revocations stay with its own entry.
func (c TrustedIssuer) beside(entries []TrustedIssuer) TrustedIssuer {
	other := preset.OtherCognitoURL(c.Issuer)
	if other != "" && slices.ContainsFunc(entries, func(entry TrustedIssuer) bool { return entry.Issuer == other }) {
		aliases := append([]string{}, c.IssuerAliases...) // not nil, so that the preset adds none
		c.IssuerAliases = slices.DeleteFunc(aliases, func(alias string) bool { return alias == other })
	}
	return c
}
