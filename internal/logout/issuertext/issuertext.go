// Package issuertext converts between an issuer's settings and a JSON text, which replicas keep in the table
// rescind_settings. The text says which claims identify and date the issuer's tokens, which is all that a logout needs.
// It holds no key and no secret.
//
// A parent sends the same text to its followers, where a [Comparison] applies it to the follower's verifier. A [Table]
// holds the texts that a member has read from its database.
package issuertext

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"rescind/internal/base/defaults"
	"rescind/token"
)

// claims is the stored form. Later releases may add members, and must keep the meaning of these.
type claims struct {
	Aliases     []string `json:"aliases,omitempty"`
	AllowNoIss  bool     `json:"allow_no_iss,omitempty"`
	AllowAnyIss bool     `json:"allow_any_iss,omitempty"`
	AllowNoExp  bool     `json:"allow_no_exp,omitempty"`
	AuthTime    *bool    `json:"auth_time,omitempty"` // nil is the default, and false is IgnoreAuthTime.
	EventsOnly  bool     `json:"events_only,omitempty"`

	Subject       string `json:"subject_claim,omitempty"`
	SubjectPrefix string `json:"subject_prefix_claim,omitempty"`
	Session       string `json:"session_claim,omitempty"`
	Client        string `json:"client_claim,omitempty"`
	IssuedAt      string `json:"issued_at_claim,omitempty"`

	IssuedAtOffset    time.Duration `json:"issued_at_offset_ns,omitempty"`
	IssuedAtPrecision time.Duration `json:"issued_at_precision_ns,omitempty"`
	AccessLifetime    time.Duration `json:"access_lifetime_ns,omitempty"`
	RefreshLifetime   time.Duration `json:"refresh_lifetime_ns,omitempty"`
	RefreshWindow     time.Duration `json:"refresh_window_ns,omitempty"`

	// Texts that older releases have stored lack the fields below.
	LenientClaims bool     `json:"lenient_claims,omitempty"`
	RequireClaims []string `json:"require_claims,omitempty"`
	RefuseClaims  []string `json:"refuse_claims,omitempty"`

	StatusLists    []string `json:"status_lists,omitempty"`
	PublishedLists []string `json:"published_lists,omitempty"`

	// NeedsClaims says that the node refuses tokens without sub, iat or sid, and NeedsRefreshIat says the same of
	// defaults.RefreshIat. AllowMissing lists the exceptions. The text lists what the node allows and not what it refuses,
	// because a script that omits a setting leaves the recorded value in place.
	//
	// Give a further claim a member of its own too. Otherwise the texts of earlier releases would all require it.
	NeedsClaims     bool     `json:"needs_claims,omitempty"`
	NeedsRefreshIat bool     `json:"needs_refresh_iat,omitempty"`
	AllowMissing    []string `json:"allow_missing,omitempty"`

	HasSecret bool `json:"has_secret,omitempty"` // The issuer's tokens have an HMAC.
}

// Texts returns the text for each issuer, by the issuer's name.
func Texts(issuers ...token.TrustedIssuer) map[string]string {
	texts := map[string]string{}
	for _, i := range issuers {
		if resolved, err := i.WithPreset(); err == nil { // No verifier accepts an unknown preset.
			i = resolved
		}
		text, _ := json.Marshal(claims{ // These types always have a JSON form.
			Aliases:     i.IssuerAliases,
			AllowNoIss:  i.AllowNoIss,
			AllowAnyIss: i.AllowAnyIss,
			AllowNoExp:  i.AllowNoExp,
			AuthTime:    statedAuthTime(i),
			EventsOnly:  i.EventsOnly,

			Subject:       i.SubjectClaim,
			SubjectPrefix: i.SubjectPrefixClaim,
			Session:       i.SessionClaim,
			Client:        i.ClientClaim,
			IssuedAt:      i.IssuedAtClaim,

			IssuedAtOffset:    i.IssuedAtOffset,
			IssuedAtPrecision: i.IssuedAtPrecision,
			AccessLifetime:    i.AccessLifetime,
			RefreshLifetime:   i.RefreshLifetime,
			RefreshWindow:     i.RefreshWindow,

			LenientClaims: i.LenientClaims,
			RequireClaims: i.RequireClaims,
			RefuseClaims:  i.RefuseClaims,

			StatusLists:    i.StatusLists,
			PublishedLists: i.PublishedLists,

			NeedsClaims:     i.RefuseMissing != nil,
			NeedsRefreshIat: i.RefuseMissing != nil,
			AllowMissing:    allowedClaims(i),

			HasSecret: len(i.HS256Secret) > 0 || i.HS256SecretFile != "",
		})
		texts[i.Issuer] = string(text)
	}
	return texts
}

// statedAuthTime returns i's value of the setting auth-time, which may be true, false or left out (nil).
func statedAuthTime(i token.TrustedIssuer) *bool {
	if !i.AuthTime && !i.IgnoreAuthTime {
		return nil
	}
	return &i.AuthTime
}

// allowedClaims returns the claims that i lets a token omit. It returns nil if i does not check for missing claims.
func allowedClaims(i token.TrustedIssuer) []string {
	if i.RefuseMissing == nil {
		return nil
	}
	return without(defaults.Allowance{}.Needed(), i.RefuseMissing)
}

// neededClaims undoes allowedClaims.
func (c claims) neededClaims() []string {
	if !c.NeedsClaims {
		return nil
	}
	needed := []string{"sub", "iat", "sid"}
	if c.NeedsRefreshIat {
		needed = append(needed, defaults.RefreshIat)
	}
	return without(needed, c.AllowMissing)
}

// without removes the entries of others from list.
func without(list, others []string) []string {
	return slices.DeleteFunc(list, func(entry string) bool { return slices.Contains(others, entry) })
}

// Issuer returns the issuer that a text describes. The result has no key.
func Issuer(name, text string) (token.TrustedIssuer, error) {
	var c claims
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		return token.TrustedIssuer{}, fmt.Errorf("read the settings of the issuer %q in rescind_settings: %w", name, err)
	}
	return c.issuer(name), nil
}

// HasSecret reports whether a text says that the issuer's tokens have an HMAC.
func HasSecret(text string) bool {
	var c claims
	return json.Unmarshal([]byte(text), &c) == nil && c.HasSecret
}

func (c claims) issuer(name string) token.TrustedIssuer {
	return token.TrustedIssuer{
		Issuer:         name,
		IssuerAliases:  c.Aliases,
		AllowNoIss:     c.AllowNoIss,
		AllowAnyIss:    c.AllowAnyIss,
		AllowNoExp:     c.AllowNoExp,
		AuthTime:       c.AuthTime != nil && *c.AuthTime,
		IgnoreAuthTime: c.AuthTime != nil && !*c.AuthTime,
		EventsOnly:     c.EventsOnly,

		SubjectClaim:       c.Subject,
		SubjectPrefixClaim: c.SubjectPrefix,
		SessionClaim:       c.Session,
		ClientClaim:        c.Client,
		IssuedAtClaim:      c.IssuedAt,

		IssuedAtOffset:    c.IssuedAtOffset,
		IssuedAtPrecision: c.IssuedAtPrecision,
		AccessLifetime:    c.AccessLifetime,
		RefreshLifetime:   c.RefreshLifetime,
		RefreshWindow:     c.RefreshWindow,

		LenientClaims: c.LenientClaims,
		RequireClaims: c.RequireClaims,
		RefuseClaims:  c.RefuseClaims,
		RefuseMissing: c.neededClaims(),

		StatusLists:    c.StatusLists,
		PublishedLists: c.PublishedLists,
	}
}
