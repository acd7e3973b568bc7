package config

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"rescind/internal/base/defaults"
	"rescind/internal/network/netpolicy"
	"rescind/internal/tokens/preset"
	"rescind/internal/wiring/settingtext"
)

// issuerReader checks the entries of one list.
type issuerReader struct {
	entryReader
	lines     map[string]int    // by issuer
	published map[string]string // the issuer by the names of its PublishStatus
}

// check completes the algorithms of i and reports what does not fit together.
func (r *issuerReader) check(key string, i *Issuer, n *yaml.Node) {
	i.IgnoreAuthTime = slices.Contains(turnedOff(i, n), "auth-time")
	r.applyPreset(key, i, n)
	i.TurnedOff = turnedOff(i, n)
	if line, again := r.lines[i.Issuer]; again && i.Issuer != "" {
		r.badField(key, "issuer", i.Issuer, n, fmt.Sprintf("use each issuer once; it is already on line %d", line))
	}
	r.lines[i.Issuer] = fieldOf(n, "issuer").Line
	if i.Issuer == "" {
		r.bad(key, "", n, "set issuer to the iss claim of the issuer's tokens")
	}
	for _, a := range []struct {
		name   string
		values []string
	}{{"audience", i.Audience}, {"logout-audience", i.LogoutAudience}, {"events-audience", i.EventsAudience}} {
		if slices.Contains(a.values, "") {
			r.badField(key, a.name, "", n, "use audiences that are not empty")
		}
	}
	for _, header := range i.ForwardClaims {
		if !defaults.ValidHeader(header) {
			r.badField(key, "forward-claims", header, n, "use a header name such as X-Auth-Roles: letters, digits and "+
				"dashes, and not a reserved header")
		}
	}
	r.missing(key, i, n)
	r.events(key, i, n)
	r.status(key, i, n)
	sources := 0
	for _, source := range []string{i.JWKSURL, i.JWKSFile, i.HS256SecretFile} {
		if source != "" {
			sources++
		}
	}
	switch {
	case sources > 1:
		r.bad(key, i.Issuer, n, "use only one of jwks-url, jwks-file and hs256-secret-file")
		return // which algorithms fit depends on it
	case i.AllowUnsignedJWE && i.DecryptionKeysFile == "":
		r.badField(key, "allow-unsigned-jwe", "true", n, "use it only with decryption-keys-file")
		return
	case i.AllowUnsignedJWE && sources == 0 && len(i.Algorithms) == 0:
		return // the issuer signs nothing
	case sources == 0 && i.Issuer != "" && !goodJWKSURL(i.Issuer):
		r.bad(key, i.Issuer, n, "use one of jwks-url, jwks-file and hs256-secret-file; keys can be discovered only if "+
			"the issuer is an https URL")
		return
	case i.HS256SecretFile == "" && len(i.HS256MoreSecretFiles) > 0:
		r.badField(key, "hs256-more-secret-files", "", n, "use it only with hs256-secret-file")
	case i.IssuedAtPrecision > time.Second:
		r.badField(key, "issued-at-precision", i.IssuedAtPrecision.String(), n, "use 1s, or leave it out")
	}
	if i.JWKSURL != "" && !goodJWKSURL(i.JWKSURL) {
		r.bad(key+".jwks-url", i.JWKSURL, fieldOf(n, "jwks-url"),
			wantURL+"; an attacker who can change the keys in transit can forge tokens")
	}
	r.algorithms(key+".algorithms", i, fieldOf(n, "algorithms"))
	r.hiddenQueries(key, i, n)
}

// hiddenQueries refuses the URLs that were copied from the output of Print, which lacks their queries.
func (r *issuerReader) hiddenQueries(key string, i *Issuer, n *yaml.Node) {
	check := func(field string, urls ...string) {
		for _, u := range urls {
			if strings.HasSuffix(u, settingtext.HiddenQuery) {
				r.badField(key, field, u, n, "use the URL with its query, which 'rescind config print' has hidden")
			}
		}
	}
	check("jwks-url", i.JWKSURL)
	check("events-poll-url", i.EventsPollURL)
	check("status-lists", i.StatusLists...)
	check("status-jwks-url", i.StatusKeysURL)
}

// applyPreset replaces the preset of i by the fields that it stands for.
func (r *issuerReader) applyPreset(key string, i *Issuer, n *yaml.Node) {
	filled, err := i.WithPreset()
	if err != nil {
		r.badField(key, "preset", i.Preset, n, err.Error())
		return
	}
	// WithPreset cannot tell a written false from a missing field, so read the written fields once more.
	i.TrustedIssuer, i.AllowMissing = filled, preset.AllowMissing(i.Preset)
	readEntry(&r.entryReader, key, n, issuerFields, i)
	i.Preset = ""
}

// turnedOff returns the fields to which the entry n gives a value, and which are zero in i nevertheless.
func turnedOff(i *Issuer, n *yaml.Node) (off []string) {
	for _, f := range issuerFields {
		written := fieldOf(n, f.Name)
		hasValue := written != n && written.Value != "" && written.ShortTag() != "!!null"
		if hasValue && f.show(i) == nil {
			off = append(off, f.Name)
		}
	}
	return off
}

// missing checks allow-missing, and derives the claims that tokens need.
func (r *issuerReader) missing(key string, i *Issuer, n *yaml.Node) {
	for _, claim := range i.AllowMissing {
		if !slices.Contains(defaults.AllowableClaims(), claim) {
			r.badField(key, "allow-missing", claim, n,
				"use only sub, iat and sid, also where your tokens name those claims differently")
		}
	}
	i.RefuseMissing = defaults.Allowance{Claims: i.AllowMissing, AccessLifetime: i.AccessLifetime}.Needed()
}

const wantAudience = "set events-audience too; without it, all events are rejected"

// events checks where events come from and whom they may name.
func (r *issuerReader) events(key string, i *Issuer, n *yaml.Node) {
	switch {
	case len(i.EventsAudience) == 0 && len(i.EventsSubjects) > 0:
		r.badField(key, "events-subjects", "", n, wantAudience)
	case len(i.EventsAudience) == 0 && i.EventsSuspend:
		r.badField(key, "events-suspend", "", n, wantAudience)
	case slices.Contains(i.EventsSubjects, ""):
		r.badField(key, "events-subjects", "", n, "use issuers that are not empty")
	case i.EventsPollURL == "" && i.EventsPollTokenFile != "":
		r.badField(key, "events-poll-token-file", i.EventsPollTokenFile, n, "use it only with events-poll-url")
	case i.EventsPollURL == "":
	case !goodJWKSURL(i.EventsPollURL):
		r.badField(key, "events-poll-url", i.EventsPollURL, n, wantURL)
	case len(i.EventsAudience) == 0:
		r.badField(key, "events-poll-url", i.EventsPollURL, n, wantAudience)
	}
}

// status checks what the entry says of status lists.
func (r *issuerReader) status(key string, i *Issuer, n *yaml.Node) {
	for _, s := range i.StatusLists {
		if !goodJWKSURL(s) {
			r.badField(key, "status-lists", s, n, wantURL)
		}
	}
	if i.StatusKeysURL != "" && !goodJWKSURL(i.StatusKeysURL) {
		r.badField(key, "status-jwks-url", i.StatusKeysURL, n, wantURL)
	}
	if len(i.StatusLists) == 0 && (i.StatusKeysURL != "" || i.AcceptUnknownStatus) {
		r.bad(key, i.Issuer, n, "use status-jwks-url and accept-unknown-status only with status-lists")
	}
	for _, name := range i.PublishStatus {
		if !defaults.ListName.MatchString(name) {
			r.badField(key, "publish-status", name, n,
				"use names of 1 to 64 letters, digits, -, _ and dots that do not start with a dot")
		}
		if other, again := r.published[name]; again {
			r.badField(key, "publish-status", name, n,
				"use each name once; a status list belongs to one issuer, and "+other+" already uses this name")
		}
		r.published[name] = i.Issuer
	}
}

// algorithms refuses HS* with public keys: otherwise whoever knows a public
// key could sign with it as the secret.
func (r *issuerReader) algorithms(key string, i *Issuer, n *yaml.Node) {
	secret := i.HS256SecretFile != ""
	if len(i.Algorithms) == 0 {
		i.Algorithms = preset.Fields{}.Algorithms(secret)
	}
	i.Algorithms = slices.Clone(i.Algorithms) // The list may be a preset's.
	public := []string{
		"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "Ed25519",
	}
	symmetric := []string{"HS256", "HS384", "HS512"}
	for k, a := range i.Algorithms {
		a = settingtext.Spell(a, slices.Concat(public, symmetric))
		i.Algorithms[k] = a
		switch isPublic, isSymmetric := slices.Contains(public, a), slices.Contains(symmetric, a); {
		case !isPublic && !isSymmetric:
			r.bad(key, a, n, "use "+strings.Join(slices.Concat(public, symmetric), ", "))
		case isSymmetric && !secret:
			r.bad(key, a, n, "use "+a+" only with hs256-secret-file")
		case isPublic && secret:
			r.bad(key, a, n, "use only "+strings.Join(symmetric, ", ")+" with hs256-secret-file")
		}
	}
}

const wantURL = "use an https URL without user and password, or http on loopback"

func goodJWKSURL(s string) bool {
	u, err := url.Parse(s)
	return err == nil && u.Hostname() != "" && u.User == nil && netpolicy.CheckURL(s) == nil
}
