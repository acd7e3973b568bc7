package token

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/network/netpolicy"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/tokens/preset"
	"rescind/token/internal/names"
	"rescind/token/jwe"
)

// withDefaults returns c with its defaults filled in, or an error if c is invalid.
func (c VerifierConfig) withDefaults(node *nodeapi.Adapter) (VerifierConfig, error) {
	setDefault(&c.Leeway, DefaultLeeway)
	c.Leeway = max(c.Leeway, 0)
	following := node.Has(nodeapi.IsFollower)
	if following {
		setDefault(&c.MaxLifetime, rescind.MaxLifetimeLimit) // Verifier.maxLifetime applies the Checker's limit
	}
	setDefault(&c.MaxLifetime, min(DefaultMaxLifetime, node.MaxLifetime()))
	setDefault(&c.MaxTokenBytes, DefaultMaxTokenBytes)
	setDefault(&c.MaxDepth, defaultMaxDepth)
	setDefault(&c.CacheTokens, defaultCacheTokens)
	setDefault(&c.CacheBytes, DefaultCacheBytes)
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.HTTPClient == nil {
		c.HTTPClient = netpolicy.Client(nil) // All issuers share its connections.
	}
	c.Logger = cmp.Or(c.Logger, slog.Default()).With("component", "rescind")
	switch {
	case c.Checker == nil && !c.DangerouslyIgnoreRevocations:
		return c, errors.New("no Checker; pass a *cluster.Node")
	case c.Checker != nil && c.DangerouslyIgnoreRevocations:
		return c, errors.New("there is a Checker, but DangerouslyIgnoreRevocations is set")
	case c.Leeway > rescind.MaxLeeway:
		return c, fmt.Errorf("a Leeway of %v; at most %v is allowed", c.Leeway, rescind.MaxLeeway)
	case c.MaxLifetime < 0 || c.MaxLifetime > rescind.MaxLifetimeLimit:
		return c, fmt.Errorf("a MaxLifetime of %v; use at most %v", c.MaxLifetime, rescind.MaxLifetimeLimit)
	case !following && c.MaxLifetime > node.MaxLifetime():
		return c, fmt.Errorf("a MaxLifetime of %v; the Checker keeps revocations for only %v: "+
			"raise its MaxLifetime on every node first", c.MaxLifetime, node.MaxLifetime())
	case c.MaxTokenBytes < 0 || c.MaxDepth < 0:
		return c, errors.New("negative MaxTokenBytes or MaxDepth; they must not be negative")
	}
	return c, nil
}

// owned returns a deep copy of list. A caller's strings may point into a buffer that is reused, as the request strings
// of some web frameworks do.
func owned(list []string) []string {
	if list == nil {
		return nil
	}
	copied := make([]string, len(list))
	for i, s := range list {
		copied[i] = strings.Clone(s)
	}
	return copied
}

// owned returns c with copies of the strings that the verifier retains. newTrusted copies Issuer by interning it.
func (c TrustedIssuer) owned() TrustedIssuer {
	c.Audience, c.Algorithms, c.Types = owned(c.Audience), owned(c.Algorithms), owned(c.Types)
	c.StatusLists, c.PublishedLists = owned(c.StatusLists), owned(c.PublishedLists)
	c.JWKSURL = strings.Clone(c.JWKSURL)
	c.JWKSFile = strings.Clone(c.JWKSFile)
	c.HS256SecretFile = strings.Clone(c.HS256SecretFile)
	c.StatusKeysURL = strings.Clone(c.StatusKeysURL)
	c.SessionClaim = strings.Clone(c.SessionClaim)
	c.SubjectClaim = strings.Clone(c.SubjectClaim)
	c.ClientClaim = strings.Clone(c.ClientClaim)
	c.SubjectPrefixClaim = strings.Clone(c.SubjectPrefixClaim)
	c.IssuedAtClaim = strings.Clone(c.IssuedAtClaim)
	c.IssuerAliases, c.RequireClaims = owned(c.IssuerAliases), owned(c.RequireClaims)
	c.RefuseClaims, c.RefuseMissing = owned(c.RefuseClaims), owned(c.RefuseMissing)
	return c
}

// validate reports what is wrong with c apart from its keys.
func (c TrustedIssuer) validate() error {
	if err := (rescind.Key{Scope: rescind.ScopeIss, Issuer: c.Issuer}).Validate(); err != nil {
		return fmt.Errorf("issuer: %w", err)
	}
	for _, t := range c.Types {
		t = names.NormalType(t)
		if slices.Contains(otherTypes, t) {
			return fmt.Errorf("types: %s is not an access token", t)
		}
	}
	if c.IssuedAtPrecision < 0 || c.IssuedAtPrecision > time.Second {
		return fmt.Errorf("issued-at-precision: %v; use 1s, or leave it out", c.IssuedAtPrecision)
	}
	if len(c.Audience) > 0 && c.AllowAnyAudience {
		return errors.New("both audience and allow-any-audience are set; remove one")
	}
	if c.AuthTime && c.IgnoreAuthTime {
		return errors.New("both AuthTime and IgnoreAuthTime are set; remove one")
	}
	if how := []string{"", BoundRefuse, BoundCheck, BoundIgnore}; !slices.Contains(how, c.SenderConstrained) {
		return errors.New("sender-constrained: use refuse, check or ignore")
	}
	return c.validateSource()
}

// otherTypes are the known types of tokens that are not access tokens.
var otherTypes = []string{
	TypeRefresh, TypeOneTime, TypeLogout, TypeEvent, TypeGlobalRevocation, typeID, typeIncomplete, typeRefused,
}

// maxIssuedAtOffset bounds IssuedAtOffset. Issuers backdate iat to allow for slow clocks, which takes minutes.
const maxIssuedAtOffset = time.Hour

// validateClaimSettings reports what is wrong with the settings that describe the issuer's claims.
func (c TrustedIssuer) validateClaimSettings(maxLifetime time.Duration) error {
	switch {
	case c.AccessLifetime < 0 || c.RefreshWindow < 0:
		return errors.New("access-lifetime and refresh-window must not be negative")
	case c.RefreshWindow >= maxLifetime:
		return fmt.Errorf("refresh-window: %v leaves a token no time within the maximum lifetime of %v; "+
			"raise tokens.max-lifetime on every node", c.RefreshWindow, maxLifetime)
	case c.AccessLifetime > maxLifetime-c.RefreshWindow:
		return fmt.Errorf("access-lifetime: %v plus refresh-window exceeds the maximum lifetime of %v; "+
			"raise tokens.max-lifetime on every node", c.AccessLifetime, maxLifetime)
	case c.RefreshLifetime < 0 || c.RefreshLifetime > maxLifetime-c.RefreshWindow:
		return fmt.Errorf("a RefreshLifetime of %v; use a duration from 0 to the maximum lifetime of %v, less any "+
			"refresh-window", c.RefreshLifetime, maxLifetime)
	case c.IssuedAtOffset < 0 || c.IssuedAtOffset > maxIssuedAtOffset:
		return fmt.Errorf("issued-at-offset: %v; use a duration from 0 to 1h, such as 5m", c.IssuedAtOffset)
	case slices.ContainsFunc(c.RequireClaims, lacksPath):
		return errors.New("require-claims: an entry names no claim; write each as path or path:value")
	case slices.ContainsFunc(c.RefuseClaims, lacksPath):
		return errors.New("refuse-claims: an entry names no claim; write each as path or path:value")
	}
	return nil
}

// lacksPath reports whether an entry of RequireClaims or RefuseClaims has an alternative that names no claim.
func lacksPath(entry string) bool {
	for claim := range preset.Alternatives(entry) {
		if strings.TrimSpace(claim) == "" || claim[0] == ':' {
			return true
		}
	}
	return false
}

func (c TrustedIssuer) usesSecret() bool {
	return slices.ContainsFunc(c.Algorithms, func(a string) bool { return strings.HasPrefix(a, "HS") })
}

// countSources returns how many sources of signing keys are set.
func (c TrustedIssuer) countSources() (sources int) {
	for _, set := range []bool{
		c.JWKSURL != "", c.JWKSFile != "", len(c.JWKS) > 0, len(c.PublicKeys) > 0, c.Keys != nil,
		len(c.HS256Secret) > 0, c.HS256SecretFile != "",
	} {
		if set {
			sources++
		}
	}
	return sources
}

// validateSource reports what is wrong with the source of the issuer's keys, or with a setting that depends on it.
func (c TrustedIssuer) validateSource() error {
	hasSecret := len(c.HS256Secret) > 0 || c.HS256SecretFile != ""
	sources := c.countSources()
	moreSecrets := len(c.HS256MoreSecrets) + len(c.HS256MoreSecretFiles) + len(c.OtherSecrets) + len(c.RefreshSecrets)
	discoversKeys := sources == 0 && !c.signsNothing()

	switch {
	case c.Keys != nil && c.Keys.Public() == nil:
		return errors.New("no Keys; make them with package signing")
	case sources > 1:
		return errors.New("set at most one source of keys: " + keySources)
	case !hasSecret && moreSecrets > 0:
		return errors.New("further secrets need a main one; set hs256-secret-file or, in code, HS256Secret")
	case c.AllowAnyIss && !hasSecret:
		return errors.New("an issuer with AllowAnyIss needs an HMAC secret; list the values of iss in IssuerAliases")
	case c.AllowUnsignedJWE && !slices.ContainsFunc(c.DecryptionKeys, jwe.Key.IsDirect):
		return errors.New("allow-unsigned-jwe needs a key with alg dir in decryption-keys-file or, in code, DecryptionKeys")
	case c.signsNothing() && sources > 0:
		return errors.New("algorithms: name those that the issuer signs with, or remove its source of keys")
	case discoversKeys && netpolicy.CheckURL(c.Issuer) != nil:
		return errors.New("the issuer is not an https URL, so its keys cannot be discovered; " +
			"name a source of keys: " + keySources)
	}
	for _, alias := range c.IssuerAliases {
		if err := validateAlias(alias, discoversKeys || c.JWKSURL != ""); err != nil {
			return fmt.Errorf("issuer-aliases: %.80q: %w", alias, err)
		}
	}
	for _, a := range c.Algorithms {
		if strings.HasPrefix(a, "HS") != hasSecret {
			return errors.New("algorithms: HS256, HS384 and HS512 go with a secret, and only with one")
		}
	}
	return nil
}

const keySources = "jwks-url, jwks-file, hs256-secret-file or, in code, JWKS, PublicKeys, Keys or HS256Secret"

// accessTypes returns the accepted types of access tokens in normal form.
func (c TrustedIssuer) accessTypes() []string {
	if len(c.Types) == 0 {
		return []string{"", TypeJWT, TypeAccess}
	}
	types := slices.Clone(c.Types)
	for i, t := range types {
		types[i] = names.NormalType(t)
	}
	return types
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}
