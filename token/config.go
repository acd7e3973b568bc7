package token

import (
	"crypto"
	"log/slog"
	"net/http"
	"time"

	"rescind/internal/base/defaults"
	"rescind/internal/base/secret"
	"rescind/internal/tokens/rotation"
	"rescind/token/internal/names"
	"rescind/token/jwe"
	"rescind/token/jwks"
)

// These are the defaults for the fields of [VerifierConfig].
const (
	DefaultLeeway        = 5 * time.Second
	DefaultMaxLifetime   = names.DefaultMaxLifetime // 30 days, like the default of cluster.Config.MaxLifetime
	DefaultMaxTokenBytes = 32 << 10
	defaultMaxDepth      = names.DefaultMaxDepth // 16
	defaultCacheTokens   = defaults.CacheTokens
	DefaultCacheBytes    = defaults.CacheBytes // 32 MiB

	DefaultCacheSignatures = 1_200_000
)

// These are values of the JOSE header's typ, normalised as in Verified.Type.
const (
	TypeJWT     = names.JWT
	TypeAccess  = names.Access  // RFC 9068
	TypeRefresh = names.Refresh // refresh tokens, however their issuer marks them
	TypeOneTime = names.OneTime // one-time tokens of package issuer, for Consume only
	TypeLogout  = names.Logout  // OpenID Connect Back-Channel Logout 1.0
	TypeEvent   = names.Event   // security events, RFC 8417

	// TypeGlobalRevocation is the type of the token with which an identity provider authenticates a request to log
	// a user out everywhere.
	TypeGlobalRevocation = names.GlobalRevocation

	// typeID is the type of a token whose typ is JWT or absent, and that needs TrustedIssuer.AllowIDTokens.
	// TrustedIssuer.Types cannot include it.
	typeID = "id token"

	// typeIncomplete is the type of a token that would be an access token if it had its issuer's RequireClaims.
	typeIncomplete = "token without a required claim"

	// typeRefused is the type of a token that has one of its issuer's RefuseClaims.
	typeRefused = "token with a refused claim"
)

// TrustedIssuer configures an issuer whose tokens a Verifier accepts: its name, its keys and the claims that its
// tokens must have.
//
// Set at most one source of keys: JWKSURL, JWKSFile, JWKS, PublicKeys, Keys, HS256Secret or HS256SecretFile. If
// none is set, Issuer must be a URL, and the verifier discovers the keys from the issuer's metadata (OpenID Connect
// Discovery 1.0, RFC 8414).
type TrustedIssuer struct {
	secret.Unprinted[*TrustedIssuer] `json:"-" yaml:"-"`

	// Issuer is compared with the iss claim byte for byte. It must be unique among the trusted issuers. A guard with
	// Config.Secret fills it in, and otherwise it is required.
	Issuer string `json:"issuer" yaml:"issuer"`

	// Preset names the library or provider that mints the tokens, such as "laravel" or "cognito". It fills in
	// Algorithms and the fields that describe the library's claims, where they have their zero values; see WithPreset.
	// docs/reference/frameworks.md lists the presets.
	Preset string `json:"preset" yaml:"preset"`

	// AllowNoIss also accepts tokens that have no iss, as most frameworks mint them. Revocations of such tokens are
	// stored under Issuer, which can then be any name. At most one issuer has AllowNoIss.
	AllowNoIss bool `json:"allow-no-iss" yaml:"allow-no-iss"`

	// AllowAnyIss accepts every value of iss, and stores the revocations of all such tokens under Issuer. It needs an
	// HMAC secret, because a provider's tenants may share public keys. The verifier can then have no other issuer.
	AllowAnyIss bool `json:"-" yaml:"-"`

	// IssuerAliases are further values of iss that count as Issuer. An alias that ends in /* covers every URL below
	// it, for libraries that put the URL of the request into iss. That form is refused with a remote key set, which a
	// provider's tenants may share. No alias may overlap with another issuer. Logout tokens and security events need
	// an iss that is Issuer or equals an alias. See also Planner.Resolve.
	IssuerAliases []string `json:"issuer-aliases" yaml:"issuer-aliases"`

	// Audience lists the accepted audiences: the aud claim must contain at least one of them. If it is empty, a token
	// that has aud is refused with ErrNotReady (RFC 7519 section 4.1.3), unless it is a refresh token for the issuer
	// itself or a one-time token of package issuer.
	Audience []string `json:"audience" yaml:"audience"`

	// AllowAnyAudience takes the place of Audience, and accepts every aud. A token for another API then passes the routes
	// that require no audience, and can log its user out. A guard with an HMAC secret and no Audience sets it.
	AllowAnyAudience bool `json:"allow-any-audience" yaml:"allow-any-audience"`

	// Algorithms lists the algorithms that the issuer signs with: RS, PS, ES or HS with 256, 384 or 512, or EdDSA.
	// A Preset or a guard with Config.Secret fills it in. Otherwise it is required, except as described at
	// AllowUnsignedJWE. The HS algorithms require a secret, and a secret allows no other algorithms.
	Algorithms []string `json:"algorithms" yaml:"algorithms"`

	// JWKSURL is the URL of the issuer's JWK Set. It must use https, or http on a loopback address. The verifier
	// fetches the set in the background every 10 minutes. It also fetches it, at most every 10 s, when a token has
	// an unknown kid or a signature that does not match, because some issuers reuse a kid for a new key.
	//
	// Keys that are weak, malformed or meant for other purposes are skipped; see [Reporter.KeySources]. A set that
	// contains a private or symmetric key is rejected entirely. While fetching fails, the last valid set stays in
	// use.
	JWKSURL string `json:"jwks-url" yaml:"jwks-url"`

	// JWKSFile is the path of a file that contains a JWK Set, or public keys or certificates in PEM format.
	// NewVerifier and SetIssuers read it, and a guard reads it again within two seconds of a change. A key that cannot
	// verify signatures is an error. PEM keys have no kid, so a token's kid is ignored for them.
	JWKSFile string `json:"jwks-file" yaml:"jwks-file"`

	// JWKS is a JWK Set, treated like the content of JWKSFile.
	JWKS []byte `json:"-" yaml:"-"`

	// PublicKeys are of type *rsa.PublicKey, *ecdsa.PublicKey or ed25519.PublicKey. They have no kid, so a token's
	// kid is ignored.
	PublicKeys []crypto.PublicKey `json:"-" yaml:"-"`

	// Keys holds the keys of an issuer that runs in this process, usually a *signing.KeySet. See Issuer.Trust in
	// package issuer.
	Keys PublicKeySet `json:"-" yaml:"-"`

	// Clock records the tokens that the verifier sees dated in the future. Issuer.Trust sets it, so that the
	// issuer's logouts cover every token that the verifier has accepted. If it is nil, the verifier creates an
	// IssuerClock.
	Clock *IssuerClock `json:"-" yaml:"-"`

	// HS256Secret is the secret for HS256, HS384 and HS512. It must be random and have at least 32, 48 or 64 bytes
	// respectively. A token's kid is ignored.
	HS256Secret []byte `json:"-" yaml:"-"`

	// HS256SecretFile is the path of a file that contains the secret. If the file is text, a trailing line break is
	// ignored. It is read whenever JWKSFile would be.
	HS256SecretFile string `json:"hs256-secret-file" yaml:"hs256-secret-file"`

	// HS256MoreSecrets and HS256MoreSecretFiles are additional secrets to accept during a rotation: the previous
	// secret until its last tokens have expired, or the next secret.
	HS256MoreSecrets     [][]byte `json:"-" yaml:"-"`
	HS256MoreSecretFiles []string `json:"hs256-more-secret-files" yaml:"hs256-more-secret-files"`

	// OtherSecrets is like HS256MoreSecrets, but its secrets may have any length. With OtherSecrets or
	// RefreshSecrets, each secret verifies all Algorithms, and none needs more than 32 bytes.
	OtherSecrets [][]byte `json:"-" yaml:"-"`

	// RefreshSecrets are HMAC secrets that sign only refresh tokens. A token with such a signature is a refresh token,
	// whatever its claims say. The issuer needs a secret for its access tokens too.
	RefreshSecrets [][]byte `json:"-" yaml:"-"`

	// HS256SecretEncoding says how all of these secrets are written: "raw", "base64" or "hex". Set it if the
	// application's library decodes the secret before it signs. Empty means "raw".
	HS256SecretEncoding string `json:"hs256-secret-encoding" yaml:"hs256-secret-encoding"`

	// AllowShortSecret accepts secrets of 16 bytes or more, and logs a warning. Anyone who has a token can try to
	// guess the secret offline, so a published secret, or a short one that looks typed, stays refused.
	AllowShortSecret bool `json:"allow-short-secret" yaml:"allow-short-secret"`

	// SessionClaim, SubjectClaim and ClientClaim name the claims that the issuer uses instead of sid, sub and
	// client_id, such as session_id at Supabase. Dots select members of nested objects. If a token lacks the named
	// claim, the standard claim is used. If it has both, a revocation of either value covers it.
	//
	// A field may list alternatives, as in "id or userId". The first claim that a token has counts.
	SessionClaim string `json:"session-claim" yaml:"session-claim"`
	SubjectClaim string `json:"subject-claim" yaml:"subject-claim"`
	ClientClaim  string `json:"client-claim" yaml:"client-claim"`

	// SubjectPrefixClaim names a claim that is part of the user's identity, such as a tenant or a user model. The
	// subject of a token that has this claim is PrefixedSubject(claim, sub). A revocation of the bare sub ends
	// the tokens of that sub under every prefix.
	SubjectPrefixClaim string `json:"subject-prefix-claim" yaml:"subject-prefix-claim"`

	// LenientClaims reads standard claims in forms that RFC 7519 does not allow: whole numbers as identifiers (7 is
	// "7"), null and an empty identifier as absent, and times in quotes or with an exponent. It also reads
	// ASP.NET Core's XML names for algorithms.
	LenientClaims bool `json:"lenient-claims" yaml:"lenient-claims"`

	// RequireClaims lists what every access token must have, each as a path or as path:value; see ClaimValue. Other
	// tokens are refused with ErrType. Use it if the same key also signs other tokens, such as password resets.
	// An entry may list alternatives, as in "azp or appid".
	RequireClaims []string `json:"require-claims" yaml:"require-claims"`

	// RefuseClaims lists what no access token may have, written and matched like RequireClaims. A token that has one
	// of them is refused with ErrType, whatever else allows it. Use it if only the other tokens have a mark.
	RefuseClaims []string `json:"refuse-claims" yaml:"refuse-claims"`

	// RefuseMissing lists the claims that a token must have, out of "sub", "iat" (in access tokens), "refresh iat" and
	// "sid" (both in refresh tokens). Checks refuse a token that lacks one with ErrNotReady. A guard derives the list
	// from its Config.AllowMissing, which has the rules, and 'rescind serve' derives it from allow-missing.
	RefuseMissing []string `json:"-" yaml:"-"`

	// AllowIDTokens accepts tokens that look like ID tokens: those with nonce, at_hash or c_hash, and those whose typ
	// or token_use claim says ID. It also accepts an events claim that is not a security event. Logout tokens,
	// security events and refresh tokens stay refused. Set Audience too, or the ID tokens of every client pass.
	AllowIDTokens bool `json:"allow-id-tokens" yaml:"allow-id-tokens"`

	// IssuedAtClaim names the claim with the time of issue, such as orig_iat. If a token has iat too, the earlier
	// time counts.
	IssuedAtClaim string `json:"issued-at-claim" yaml:"issued-at-claim"`

	// IssuedAtOffset is how far the issuer backdates iat: five minutes at Microsoft Entra ID. Without it, a login
	// within that time after "log out everywhere" is refused. The issuer must backdate every token by at least this
	// much, or a logout misses its latest tokens. It may be at most one hour.
	IssuedAtOffset time.Duration `json:"issued-at-offset" yaml:"issued-at-offset"`

	// AccessLifetime dates access tokens that have no time of issue: they count as issued this long before their exp.
	// Without it, "log out everywhere" also refuses all later tokens, until the revocation expires.
	//
	// It must be the longest lifetime that the issuer gives an access token. A token that lives longer is refused at
	// first. Later it is accepted and counts as newer than it is, so a logout can miss it.
	AccessLifetime time.Duration `json:"access-lifetime" yaml:"access-lifetime"`

	// RefreshLifetime is AccessLifetime for refresh tokens. If it is 0, a guard derives it from its Lifetime.
	RefreshLifetime time.Duration `json:"-" yaml:"-"`

	// RefreshWindow is how long after exp the application still refreshes a token. A RefreshVerifier accepts the token
	// until then. A token's lifetime plus RefreshWindow must fit within the maximum lifetime. The token's revocation
	// lasts for all of that maximum, so that a longer window does not revive the token.
	RefreshWindow time.Duration `json:"refresh-window" yaml:"refresh-window"`

	// IssuedAtPrecision is the unit to which the issuer rounds iat down, at most 1 s. It decides what happens to
	// tokens issued in the same second as a "log out everywhere". With 0, the verifier rejects all of them,
	// including a token from a new login. With 1 s, it accepts all of them, including those issued just before the
	// logout. With 1 ms, the issuer promises that iat, and auth_time if AuthTime is set, have milliseconds. A logout then
	// waits for the next millisecond instead of the next second.
	IssuedAtPrecision time.Duration `json:"issued-at-precision" yaml:"issued-at-precision"`

	// DecryptionKeys decrypt this issuer's encrypted tokens, which are signed tokens nested in a JWE. If it is
	// empty, encrypted tokens are rejected. Unencrypted tokens are accepted either way, because encryption only
	// hides the claims and does not prove who made them. Several issuers may have the same key.
	DecryptionKeys []jwe.Key `json:"-" yaml:"-"`

	// AllowUnsignedJWE also accepts claims that are not signed, if they are encrypted with one of the DecryptionKeys
	// for dir, as Auth.js does. Whoever holds that key can then mint tokens. Such a token needs no iss: it has this
	// Issuer, and the KeyID of that key. An issuer that signs nothing leaves out Algorithms and the source of keys.
	AllowUnsignedJWE bool `json:"allow-unsigned-jwe" yaml:"allow-unsigned-jwe"`

	// Types lists the typ values of the issuer's access tokens. Case and the prefix "application/" are ignored, and
	// "" matches a token without typ. The default is "", JWT and at+jwt. Refresh and logout tokens are never
	// accepted as access tokens, even if only a claim such as "token_type": "refresh" identifies them. For ID tokens,
	// see AllowIDTokens.
	Types []string `json:"types" yaml:"types"`

	// EventsOnly accepts only security events from this issuer. Use it for a transmitter that issues no access
	// tokens.
	EventsOnly bool `json:"events-only" yaml:"events-only"`

	// AllowNoExp accepts tokens without exp, and treats them as expiring MaxLifetime after iat. A token that has
	// neither claim is still rejected, because it would outlive its revocation.
	AllowNoExp bool `json:"allow-no-exp" yaml:"allow-no-exp"`

	// SenderConstrained selects how to treat tokens that are bound to a key of their holder: BoundRefuse,
	// BoundCheck or BoundIgnore. Empty means BoundRefuse.
	SenderConstrained string `json:"sender-constrained" yaml:"sender-constrained"`

	// DPoPNonce requires DPoP proofs to carry a nonce from this cluster (RFC 9449 section 9), so that proofs cannot
	// be signed far in advance. Each client then has one request rejected about every ten minutes, to get a new
	// nonce. DPoPNonce requires BoundCheck and a node as the Checker.
	DPoPNonce bool `json:"dpop-nonce" yaml:"dpop-nonce"`

	// StatusLists are the URLs of the issuer's Token Status Lists (draft-ietf-oauth-status-list). Each must use
	// https, or http on a loopback address, and have no query. A URL that ends in / allows every list below it. Any
	// other URL names one list, which is fetched at startup.
	//
	// The verifier checks the status of a token that refers to one of these lists, and rejects a token that refers
	// to any other list. If StatusLists is empty, references to status lists are ignored.
	StatusLists []string `json:"status-lists" yaml:"status-lists"`

	// StatusKeysURL is the URL of the keys that sign the status lists, if a party other than the issuer signs them.
	// It is fetched like JWKSURL.
	StatusKeysURL string `json:"status-jwks-url" yaml:"status-jwks-url"`

	// AcceptUnknownStatus accepts a token while its status list is unavailable. Otherwise the token is rejected
	// with ErrNotReady. A token that an expired copy of the list marks as revoked is rejected either way.
	AcceptUnknownStatus bool `json:"accept-unknown-status" yaml:"accept-unknown-status"`

	// PublishedLists are the URIs of the status lists that the Checker's cluster publishes for this issuer's
	// tokens, as 'rescind serve' can. A token that refers to such a list can also be revoked by its list entry; see
	// [StatusReference.Key].
	PublishedLists []string `json:"-" yaml:"-"`

	// IgnoreAuthTime makes the verifier ignore auth_time, as "auth-time: false" does in a settings file. Set it if a
	// new login can keep the old auth_time, as a silent login with single sign-on does. Such a login would otherwise
	// stay refused after a logout.
	//
	// By default, revocations are compared with a token's auth_time if that is earlier than its iat. "Log out
	// everywhere" then also ends a session that is being refreshed. The start time of the revocation list is always
	// compared with iat.
	IgnoreAuthTime bool `json:"-" yaml:"-"`

	// AuthTime confirms that revocations are compared with auth_time; see IgnoreAuthTime. If the tokens of a provider's
	// Preset have that claim, one of the two fields must be set. Also set AuthTime for the tokens of package issuer,
	// which can end a user's other sessions. With AuthTime, the logout of a user stores a second record.
	AuthTime bool `json:"auth-time" yaml:"auth-time"`
}

// PublicKeySet is a set of public keys that can change at run time, such as a *signing.KeySet.
type PublicKeySet interface {
	// Public returns the current keys, or nil if there are none. It must not block. It must return the same pointer
	// for as long as the keys are unchanged, because a new pointer invalidates the cache of verified tokens.
	Public() *jwks.Set
}

// VerifierConfig configures a Verifier. Checker is required. If Issuers is empty, every token is rejected.
type VerifierConfig struct {
	secret.Redacted[*VerifierConfig]

	Issuers []TrustedIssuer

	// Checker decides whether a token is revoked. It is usually a *cluster.Node or a *follower.Node.
	Checker Checker

	// DangerouslyIgnoreRevocations allows Checker to be nil. Revoked tokens
	// are then accepted.
	DangerouslyIgnoreRevocations bool

	// Leeway is the clock difference to tolerate when checking exp, nbf and iat. 0 means DefaultLeeway, and a
	// negative value means none. The maximum is rescind.MaxLeeway, the time by which revocations outlive their
	// tokens. Regardless of Leeway, iat may be up to rescind.MaxClockSkew in the future, and so may an nbf that is
	// not after iat.
	Leeway time.Duration

	// MaxLifetime is the longest accepted time from iat to exp, or from now to exp if the token has no iat. 0 means
	// DefaultMaxLifetime, or the Checker's maximum lifetime if that is shorter. A token with iat may exceed it by 5 s,
	// but the excess plus Leeway must stay within rescind.MaxLeeway.
	//
	// MaxLifetime must not exceed the cluster's maximum lifetime, or a token could outlive the revocation of its
	// session or subject. NewVerifier enforces this if the Checker is a [LifetimeChecker]. An issuer whose tokens
	// have no iat must never issue longer-lived tokens, because the verifier cannot determine their age.
	//
	// With a FollowingChecker, each check uses the Checker's current lifetime if MaxLifetime is 0 or longer than
	// that lifetime.
	MaxLifetime time.Duration

	// MaxTokenBytes is the maximum length of a token. 0 means DefaultMaxTokenBytes. It must not be negative.
	MaxTokenBytes int

	// MaxDepth is the maximum nesting depth of a token's JSON. 0 means 16. It must not be negative.
	MaxDepth int

	// CacheTokens is the number of verified tokens to cache, so that a repeated token costs a lookup instead of a
	// signature check. Times and revocations are still checked on every call. A change of an issuer's keys
	// invalidates its entries, and expired entries are evicted as new ones are added. 0 means 10,000,
	// and a negative value disables the cache. For a larger number, raise CacheBytes too.
	CacheTokens int

	// CacheBytes limits the cache's memory, to within about ten per cent. 0 means DefaultCacheBytes, and a negative
	// value disables the cache.
	CacheBytes int

	// CacheSignatures is the number of good signatures to remember, for nodes with more active tokens than
	// CacheTokens. Such a token is parsed again but skips the public-key operation. An entry takes about 20 bytes,
	// allocated as tokens arrive. 0 means DefaultCacheSignatures, or none if CacheTokens or CacheBytes is set, so
	// that their limit holds. A negative value means none.
	CacheSignatures int

	// Now is the clock. nil means time.Now.
	Now func() time.Time

	// HTTPClient fetches key sets and status lists. nil means a default client. A client without a timeout gets a
	// timeout of 10 s. Redirects are followed only to https URLs.
	HTTPClient *http.Client

	// Logger receives warnings, for example when fetching a key set fails, and a message when it recovers. nil
	// means slog.Default().
	Logger *slog.Logger

	// Trace, if not nil, is called for each request that is checked; see [Verifier.Observe].
	Trace Trace

	// Review, if not nil, receives well-signed tokens and their refusals.
	Review *Review

	// Guard is nil unless the verifier belongs to a guard. Advice then names the fields of guard.Config, and the log gets
	// hints about the tokens that the application mints. Only package guard sets it.
	Guard *GuardConfig

	// Admit, if not nil, lets the application refuse an access token that would otherwise pass. It returns the reason,
	// or nil to accept the token. The result is cached with the token, and logouts ignore it.
	Admit func(*Verified) error

	// Routes holds the defaults of [Middleware] and of the interceptors of package tokengrpc.
	Routes RouteDefaults

	// Repeats says which repeats of a retired refresh token a guard's Rotate accepts. Only a guard sets it.
	Repeats rotation.Options

	// OthersHaveKeys means that other code verifies the tokens, with keys that the verifier does not know.
	OthersHaveKeys bool

	// NoKey, if not nil, is the error for every token that the verifier is asked to verify. A guard sets it if only the
	// application has keys. Tokens that the application has verified can still be checked.
	NoKey *Error
}

// GuardConfig holds what a guard's verifier must know of guard.Config. It is not for applications.
type GuardConfig struct {
	// UserClaim is guard.Config.UserClaim. Unlike the issuer's SubjectClaim, it never comes from a preset.
	UserClaim string
}

// RouteDefaults apply to each route that lacks the corresponding option.
type RouteDefaults struct {
	// TokenFrom lists the places that hold a request's token. nil means [Bearer] alone.
	TokenFrom Places

	// TrustedOrigins is the default of the option of that name.
	TrustedOrigins []string

	// LogAdvice, if not nil, gets the error of a refused request, and the answer then leaves out the advice for
	// developers. A guard sets it. An HTTP route with an [ErrorHandler] does not call it.
	LogAdvice func(error)
}

// signatureCacheSize resolves CacheSignatures. Call it before the other defaults are filled in.
func (c *VerifierConfig) signatureCacheSize() int {
	if c.CacheSignatures == 0 && c.CacheTokens == 0 && c.CacheBytes == 0 {
		return DefaultCacheSignatures
	}
	return c.CacheSignatures
}

// remote returns the settings for fetching key sets.
func (c *VerifierConfig) remote() jwks.RemoteConfig {
	return jwks.RemoteConfig{Client: c.HTTPClient, Leeway: c.Leeway, Now: c.Now, Logger: c.Logger}
}
