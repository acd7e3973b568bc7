package guard

import (
	"cmp"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"rescind"
	"rescind/internal/recordfmt"
	"rescind/token"
)

// DefaultIssuer is the issuer name under which a guard files its revocations if Config.Secret is set and
// Config.Issuer.Issuer is empty. Commands such as 'rescind suspend' need that name.
const DefaultIssuer = recordfmt.GuardIssuer // "app"

// Config describes the application's tokens. Set Lifetime, and Secret or Issuer.
type Config struct {
	// Secret is the application's HMAC secret, of at least 32 random bytes. HS384 needs 48 bytes, and HS512 needs 64.
	// The user claim may be a number. Tokens may have any iss or none, unless Issuer.Issuer or Issuer.IssuerAliases is
	// set. aud is checked only if Issuer.Audience is set.
	Secret []byte

	// Issuer holds public keys, a provider's URL, a preset and all finer settings. Leave it empty if Secret is all
	// that you need. Revocations are filed under Issuer.Issuer. If you change that name, or set it in place of
	// DefaultIssuer, list the old name in Issuer.IssuerAliases. Otherwise logged-out tokens are accepted again.
	Issuer token.TrustedIssuer

	// Lifetime is the longest lifetime of any token, refresh tokens included. It is required, and tokens that live
	// longer are refused. A token without iat is dated as its exp minus its assumed lifetime. That lifetime is
	// Issuer.AccessLifetime or Issuer.RefreshLifetime if set, and otherwise Lifetime minus Issuer.RefreshWindow.
	Lifetime time.Duration

	// UserClaim is the claim that names the user. Empty means sub.
	UserClaim string

	// TokenFrom lists where requests carry the token, in order of precedence. Protect refuses a request with a revoked
	// token in any of these places. The logout handlers end the tokens in all of them, and clear the cookies that
	// token.FromCookie has read. Empty means the header "Authorization: Bearer".
	TokenFrom []token.Extractor
}

func (c Config) validate() error {
	switch {
	case c.Lifetime < time.Second || c.Lifetime > rescind.MaxLifetimeLimit:
		return fmt.Errorf("set Config.Lifetime to the longest life of any token, such as 24 * time.Hour; it is %v, and "+
			"must be between 1s and %v", c.Lifetime, rescind.MaxLifetimeLimit)
	case len(c.Secret) == 0 && reflect.ValueOf(c.Issuer).IsZero():
		return errors.New("set Config.Secret to the secret that signs your tokens, or Config.Issuer for public keys; " +
			"both are empty")
	case len(c.Secret) > 0 && len(c.Issuer.HS256Secret) > 0:
		return errors.New("both Config.Secret and Config.Issuer.HS256Secret are set; remove one")
	case c.UserClaim != "" && c.Issuer.SubjectClaim != "" && c.UserClaim != c.Issuer.SubjectClaim:
		return errors.New("the fields Config.UserClaim and Config.Issuer.SubjectClaim differ; remove one")
	}
	for i, extract := range c.TokenFrom {
		if extract == nil {
			return fmt.Errorf("entry %d of Config.TokenFrom is nil; use token.Bearer, token.FromCookie or the like", i)
		}
	}
	return nil
}

// trustedIssuer returns c.Issuer, completed by the other fields of c.
func (c Config) trustedIssuer() (token.TrustedIssuer, error) {
	issuer := c.Issuer
	if err := c.validate(); err != nil {
		return issuer, err
	}
	issuer.SubjectClaim = cmp.Or(c.UserClaim, issuer.SubjectClaim)
	if len(c.Secret) > 0 {
		issuer.HS256Secret, issuer.LenientClaims = c.Secret, true
		if issuer.Issuer == "" {
			issuer.Issuer, issuer.AllowNoIss, issuer.AllowAnyIss = DefaultIssuer, true, len(issuer.IssuerAliases) == 0
		}
	}
	issuer, err := issuer.WithPreset()
	if err != nil {
		return issuer, fmt.Errorf("check Config.Issuer.Preset: %w", err)
	}
	if issuer.RefreshWindow >= c.Lifetime {
		return issuer, fmt.Errorf("raise Config.Lifetime: it must cover a token's life and the refresh window of %v",
			issuer.RefreshWindow)
	}
	if len(c.Secret) > 0 && len(issuer.Algorithms) == 0 {
		issuer.Algorithms = algorithmsFor(c.Secret)
	}
	// A preset knows only its library's default lifetime, so Config.Lifetime takes precedence.
	issuer.AccessLifetime = cmp.Or(c.Issuer.AccessLifetime, c.Lifetime-issuer.RefreshWindow)
	issuer.RefreshLifetime = cmp.Or(c.Issuer.RefreshLifetime, c.Lifetime-issuer.RefreshWindow)
	return issuer, nil
}

// secretBytes is the shortest secret that each HMAC algorithm allows (RFC 7518 section 3.2).
var secretBytes = map[string]int{"HS256": sha256.Size, "HS384": sha512.Size384, "HS512": sha512.Size}

// algorithmsFor returns the HMAC algorithms for which secret is long enough. The result always has HS256, so that the
// verifier reports a secret that is too short.
func algorithmsFor(secret []byte) []string {
	switch {
	case len(secret) >= sha512.Size:
		return []string{"HS256", "HS384", "HS512"}
	case len(secret) >= sha512.Size384:
		return []string{"HS256", "HS384"}
	}
	return []string{"HS256"}
}

// keyField names the field that is most likely at fault if the verifier refuses the issuer.
func (c Config) keyField() string {
	needsMore := func(algorithm string) bool { return len(c.Secret) < secretBytes[algorithm] }
	isShort := needsMore("HS256") || slices.ContainsFunc(c.Issuer.Algorithms, needsMore)
	if len(c.Secret) > 0 && (isShort || reflect.ValueOf(c.Issuer).IsZero()) {
		return "Config.Secret"
	}
	return "Config.Issuer"
}
