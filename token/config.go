package token

import (
	"crypto"
	"log/slog"
	"net/http"
	"time"

	"rescind/token/internal/names"
	"rescind/token/jwe"
	"rescind/token/jwks"
)

// Defaults of VerifierConfig.
const (
	DefaultLeeway        = 5 * time.Second
	DefaultMaxLifetime   = 30 * 24 * time.Hour // as cluster.Config.MaxLifetime
	DefaultMaxTokenBytes = 8 << 10
	DefaultMaxDepth      = 16
	DefaultCacheTokens   = 10_000
	DefaultCacheBytes    = 32 << 20
)

// The token types of the JOSE header's typ, in the form in which Verified.Type
// holds them.
const (
	TypeJWT     = names.JWT
	TypeAccess  = names.Access  // RFC 9068
	TypeRefresh = names.Refresh // refresh tokens, however their issuer marks them
	TypeOneTime = names.OneTime // one-time tokens of package issuer, for Consume only
	TypeLogout  = names.Logout  // OpenID Connect Back-Channel Logout 1.0
	TypeEvent   = names.Event   // security events, RFC 8417

	// TypeGlobalRevocation is what a provider authenticates with that logs a user out everywhere.
	TypeGlobalRevocation = names.GlobalRevocation

	// typeID is what an ID token that has typ JWT, or none, is taken for. No
	// Types can name it, so it is never an access token.
	typeID = "id token"

	// typeIncomplete is the type of a token that would be an access token if it had its issuer's RequireClaims.
	typeIncomplete = "token without a required claim"
)

// TrustedIssuer says whose tokens are trusted, for what and by which keys.
// At most one source of keys is set: JWKSURL, JWKSFile, JWKS, PublicKeys, Keys,
// HS256Secret or HS256SecretFile. Without one the keys are those that the metadata of
// the issuer name, whose name must then be its URL (OpenID Connect Discovery 1.0, RFC 8414).
type TrustedIssuer struct {
	// Issuer is compared with iss byte for byte. Required, and different from
	// that of every other issuer.
	Issuer string `json:"issuer" yaml:"issuer"`

	// Preset names the library or provider that mints the tokens, such as "laravel" or "cognito". It fills in
	// Algorithms and the fields that describe the library's claims, where they have their zero values; see WithPreset.
	// docs/frameworks.md lists the presets.
	Preset string `json:"preset" yaml:"preset"`

	// AllowNoIss also accepts tokens that have no iss, as most frameworks mint them. Revocations of such tokens are
	// filed under Issuer, which can then be any name. At most one issuer has AllowNoIss.
	AllowNoIss bool `json:"allow-no-iss" yaml:"allow-no-iss"`

	// IssuerAliases are further values of iss that count as Issuer. An alias that ends in /* covers every URL below
	// it, for libraries that put the URL of the request into iss. That form is refused with a remote key set, which a
	// provider's tenants may share. No alias may overlap with another issuer. Logout tokens and security events need
	// an iss that is Issuer or equals an alias. See also Verifier.Resolve.
	IssuerAliases []string `json:"issuer-aliases" yaml:"issuer-aliases"`

	// Audience: aud must contain one of these. Empty accepts any aud or none.
	Audience []string `json:"audience" yaml:"audience"`

	// Algorithms that the issuer signs with: RS, PS, ES or HS with 256, 384 or
	// 512, or EdDSA. Required, but see AllowUnsignedJWE. HS goes with a secret, and only with one.
	Algorithms []string `json:"algorithms" yaml:"algorithms"`

	// JWKSURL is where the issuer publishes its keys: https, or http on
	// loopback. It is read in the background every 10 minutes and when a token
	// names an unknown kid, or has a signature by a new key under an old one, then at
	// most every 10 s. Keys that are weak, malformed or for other purposes are skipped,
	// see Verifier.KeySources; a set with a private or symmetric key is refused whole. The
	// last good set is kept for as long as no new one can be had.
	JWKSURL string `json:"jwks-url" yaml:"jwks-url"`

	// JWKSFile is a file with a JWK Set, or with public keys or certificates in PEM, read
	// once by NewVerifier. A key that can't verify signatures is an error. PEM has no kid:
	// that of a token is then ignored.
	JWKSFile string `json:"jwks-file" yaml:"jwks-file"`

	// JWKS is a JWK Set, treated like the content of JWKSFile.
	JWKS []byte `json:"-" yaml:"-"`

	// PublicKeys are of type *rsa.PublicKey, *ecdsa.PublicKey or ed25519.PublicKey. They
	// have no kid: that of a token is ignored.
	PublicKeys []crypto.PublicKey `json:"-" yaml:"-"`

	// Keys are the keys of an issuer in this process, a *signing.KeySet; see
	// Issuer.Trust of package issuer.
	Keys PublicKeySet `json:"-" yaml:"-"`

	// Clock is where the verifier notes tokens that are dated ahead. Issuer.Trust sets it, so that the issuer's
	// logouts cover every token that the verifier has accepted. If it is nil, the verifier creates an IssuerClock.
	Clock *IssuerClock `json:"-" yaml:"-"`

	// HS256Secret is the secret for HS256, HS384 and HS512. It must be random
	// and have at least 32, 48 or 64 bytes. It has no kid: that of a token is ignored.
	HS256Secret []byte `json:"-" yaml:"-"`

	// HS256SecretFile is a file with that secret. A line break at the end of a
	// text is not part of it.
	HS256SecretFile string `json:"hs256-secret-file" yaml:"hs256-secret-file"`

	// HS256MoreSecrets and HS256MoreSecretFiles are further secrets, for the time in which
	// the issuer replaces one: the former until its last tokens have expired, or the next.
	HS256MoreSecrets     [][]byte `json:"-" yaml:"-"`
	HS256MoreSecretFiles []string `json:"hs256-more-secret-files" yaml:"hs256-more-secret-files"`

	// HS256SecretEncoding says how all of these secrets are written: "raw", "base64" or "hex". Set it if the
	// application's library decodes the secret before it signs. Empty means "raw".
	HS256SecretEncoding string `json:"hs256-secret-encoding" yaml:"hs256-secret-encoding"`

	// AllowShortSecret accepts secrets of 16 bytes or more, and logs a warning. Anyone who has a token can try to
	// guess the secret offline, so published and trivial secrets stay refused.
	AllowShortSecret bool `json:"allow-short-secret" yaml:"allow-short-secret"`

	// SessionClaim, SubjectClaim and ClientClaim name the claims that hold what others
	// call sid, sub and client_id: session_id at Supabase, for example. Dots lead into
	// nested objects. A token without such a claim has what the standard's says, and one
	// with both is revoked under either name.
	SessionClaim string `json:"session-claim" yaml:"session-claim"`
	SubjectClaim string `json:"subject-claim" yaml:"subject-claim"`
	ClientClaim  string `json:"client-claim" yaml:"client-claim"`

	// SubjectPrefixClaim names a claim that is part of the user's identity, such as a tenant or a user model. The
	// subject of a token that has this claim is PrefixedSubject(claim, sub). A revocation of the bare sub ends
	// the tokens of that sub under every prefix.
	SubjectPrefixClaim string `json:"subject-prefix-claim" yaml:"subject-prefix-claim"`

	// LenientClaims reads standard claims in forms that RFC 7519 does not allow: whole numbers as identifiers (7 is
	// "7"), null and an empty identifier as absent, and times in quotes or with an exponent. It also reads
	// ASP.NET Core's XML names for HS256, HS384 and HS512.
	LenientClaims bool `json:"lenient-claims" yaml:"lenient-claims"`

	// RequireClaims lists what every access token must have, each as a path or as path:value; see ClaimValue. Other
	// tokens are refused with ErrType. Use it if the same key also signs other tokens, such as password resets.
	RequireClaims []string `json:"require-claims" yaml:"require-claims"`

	// IssuedAtClaim names the claim with the time of issue, such as orig_iat. If a token has iat too, the earlier
	// time counts.
	IssuedAtClaim string `json:"issued-at-claim" yaml:"issued-at-claim"`

	// IssuedAtOffset is how far the issuer backdates iat: five minutes at Microsoft Entra ID. Without it, a login
	// within that time after "log out everywhere" is refused. The issuer must backdate every token by at least this
	// much, or a logout misses its latest tokens. It may be at most one hour.
	IssuedAtOffset time.Duration `json:"issued-at-offset" yaml:"issued-at-offset"`

	// AccessLifetime dates access tokens that have no time of issue: they count as issued this long before their exp.
	// Without it, "log out everywhere" also refuses all later tokens, until the revocation expires. It must be the
	// issuer's longest lifetime. A token whose exp lies further ahead is refused, and would look new near its end.
	AccessLifetime time.Duration `json:"access-lifetime" yaml:"access-lifetime"`

	// RefreshWindow is how long after exp the application still refreshes a token. Revocations of the token last that
	// much longer, and a RefreshVerifier accepts it until then. A token's lifetime plus RefreshWindow must fit within
	// the maximum lifetime.
	RefreshWindow time.Duration `json:"refresh-window" yaml:"refresh-window"`

	// IssuedAtPrecision is the unit in which the issuer writes iat, if that is coarser than
	// the moments that a revocation tells apart. 0 refuses every token that may be older
	// than the revocation: after "log out everywhere", a new token of the same second, too.
	// 1s accepts those of the same second, the new one and also those that were issued
	// earlier in that second, before the logout. At most 1 s.
	IssuedAtPrecision time.Duration `json:"issued-at-precision" yaml:"issued-at-precision"`

	// DecryptionKeys let tokens of this issuer be encrypted: a signed token as
	// above, nested in a JWE. Empty refuses all encrypted tokens. Tokens that
	// are only signed are accepted all the same: encryption hides claims, it
	// proves nothing about who made them.
	DecryptionKeys []jwe.Key `json:"-" yaml:"-"`

	// AllowUnsignedJWE also accepts claims that are not signed, if they are encrypted with one of the DecryptionKeys
	// for dir, as Auth.js does. Whoever holds that key can then mint tokens. Such a token needs no iss: it has this
	// Issuer, and the KeyID of that key. An issuer that signs nothing leaves out Algorithms and the source of keys.
	AllowUnsignedJWE bool `json:"allow-unsigned-jwe" yaml:"allow-unsigned-jwe"`

	// Types are the typ values of the access tokens, in any case and with or
	// without "application/"; "" stands for no typ. Empty means "", JWT and
	// at+jwt. Refresh, logout and ID tokens are never access tokens, also where
	// only a claim marks them, as "token_type": "refresh" does.
	Types []string `json:"types" yaml:"types"`

	// EventsOnly accepts nothing of this issuer but security events: for a
	// transmitter that issues no access tokens.
	EventsOnly bool `json:"events-only" yaml:"events-only"`

	// AllowNoExp accepts tokens without exp, which otherwise are refused. They
	// expire MaxLifetime after iat, and are refused if they have none either:
	// else they would outlive their revocation.
	AllowNoExp bool `json:"allow-no-exp" yaml:"allow-no-exp"`

	// SenderConstrained says what is done with tokens that are bound to a key of their holder:
	// BoundRefuse, BoundCheck or BoundIgnore. Empty means BoundRefuse.
	SenderConstrained string `json:"sender-constrained" yaml:"sender-constrained"`

	// DPoPNonce makes proofs carry a nonce of this cluster (RFC 9449 section 9), so that none
	// can be signed long before. It costs each client a refused request every ten minutes, and
	// needs BoundCheck and a Checker that is a Digester.
	DPoPNonce bool `json:"dpop-nonce" yaml:"dpop-nonce"`

	// StatusLists are where the issuer's Token Status Lists are
	// (draft-ietf-oauth-status-list): https URLs without a query, or http on
	// loopback. One that ends in / stands for every list below it, any other is
	// one list, which is fetched at the start. Of a token that refers to a list,
	// the status is then checked; one that refers to a list elsewhere is refused.
	// Empty: such references are not looked at.
	StatusLists []string `json:"status-lists" yaml:"status-lists"`

	// StatusKeysURL is where the keys that sign the lists are published, if they
	// are not those of the issuer: another party states the status. As JWKSURL.
	StatusKeysURL string `json:"status-jwks-url" yaml:"status-jwks-url"`

	// AcceptUnknownStatus accepts a token while its list can't be had. False
	// refuses it with ErrNotReady. A list that was had, but has expired, still
	// tells what was revoked.
	AcceptUnknownStatus bool `json:"accept-unknown-status" yaml:"accept-unknown-status"`

	// PublishedLists are the URIs of the status lists that the Checker's cluster
	// publishes for tokens of this issuer; see package httpapi. A token that
	// refers to one can also be revoked by that reference; see
	// StatusReference.Key.
	PublishedLists []string `json:"-" yaml:"-"`

	// AuthTime makes revocations compare with auth_time, where a token has it
	// and it is earlier than iat. Then a session that was refreshed on a node
	// that had not yet heard of "log out everywhere" is still logged out. Set
	// it only if users sign in afresh after a logout. False compares with iat
	// alone.
	AuthTime bool `json:"auth-time" yaml:"auth-time"`
}

// PublicKeySet is a set of keys that changes by itself, such as a *signing.KeySet.
type PublicKeySet interface {
	// Public returns the current keys, or nil if there are none. It must not block, and
	// must return the same pointer for as long as the keys are the same: what was
	// verified by them is remembered until they change.
	Public() *jwks.Set
}

// VerifierConfig configures a Verifier. Checker is required. Without Issuers
// every token is refused.
type VerifierConfig struct {
	Issuers []TrustedIssuer

	// Checker knows the revocations.
	Checker Checker

	// DangerouslyIgnoreRevocations allows Checker to be nil. Revoked tokens
	// are then accepted.
	DangerouslyIgnoreRevocations bool

	// Leeway is the allowed clock difference to the issuers, for exp, nbf and
	// iat. 0 means DefaultLeeway; negative means none. At most
	// rescind.MaxLeeway, the time for which revocations outlive their tokens. An iat may
	// be rescind.MaxClockSkew ahead in any case, and so may an nbf that is no later.
	Leeway time.Duration

	// MaxLifetime refuses tokens with exp more than this after iat, or after
	// now if they have no iat. 0 means DefaultMaxLifetime, or the Checker's if that
	// is less. It must not exceed the cluster's maximum lifetime, which is checked
	// where the Checker is a LifetimeChecker: a revocation of a session or a subject
	// lives that long, and no token may live longer. An issuer whose tokens
	// have no iat must not make longer-lived ones at all, since their age
	// can't be told.
	//
	// With a FollowingChecker, each check uses the Checker's current lifetime if MaxLifetime is 0 or longer than
	// that lifetime.
	MaxLifetime time.Duration

	// MaxTokenBytes refuses longer tokens. 0 means DefaultMaxTokenBytes; negative is
	// refused.
	MaxTokenBytes int

	// MaxDepth refuses JSON that nests deeper. 0 means DefaultMaxDepth; negative is
	// refused.
	MaxDepth int

	// CacheTokens is how many verified tokens are remembered, so that a token
	// that comes again costs a look-up instead of a signature check. Times and
	// revocations are checked every time; a changed key set forgets all, and
	// expired tokens are forgotten as new ones come. 0 means
	// DefaultCacheTokens; negative means none.
	CacheTokens int

	// CacheBytes bounds the memory that they occupy, to within some ten per
	// cent. 0 means DefaultCacheBytes; negative means that none is remembered.
	CacheBytes int

	// Now is the clock. nil means time.Now.
	Now func() time.Time

	// HTTPClient fetches key sets. nil means one with a time-out of 10 s. A
	// client without a time-out gets that one; redirects are followed only to
	// https.
	HTTPClient *http.Client

	// Logger is told when a key set can't be fetched and when it can again.
	// nil means slog.Default().
	Logger *slog.Logger

	// Trace is told of the check of each request; see Observe. nil means that nobody is.
	Trace Trace
}

// remote says how the verifier fetches key sets.
func (c *VerifierConfig) remote() jwks.RemoteConfig {
	return jwks.RemoteConfig{Client: c.HTTPClient, Leeway: c.Leeway, Now: c.Now, Logger: c.Logger}
}
