package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/spf13/cobra"

	"rescind"
	"rescind/internal/tokens/preset"
	"rescind/token"
	"rescind/token/jwks"
)

// The claims in which applications put the user, the session, the tenant and the time of issue, the likeliest first.
var (
	subjectClaims = slices.Concat([]string{"sub"}, userIDClaims, userNameClaims)
	userIDClaims  = []string{
		"user_id", "userId", "userID", "uid", "id", "_id", "nameid",
		"http://schemas.xmlsoap.org/ws/2005/05/identity/claims/nameidentifier", "identity", "oid",
		"sub.id", "sub.user_id", "identity.id", "user.id", "user._id", "data.user.id", "data.id", "user", "Sid",
	}
	userNameClaims = []string{
		"username", "user_name", "unique_name", "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/name", "email",
	}
	sessionClaims  = []string{"sid", "session_id", "sessionId", "session_state", "origin_jti"}
	tenantClaims   = []string{"tenant", "tenant_id", "tenantId", "org_id"}
	issuedAtClaims = []string{"iat", "orig_iat", "nbf"}
)

// idTokenClaims state that a token is an ID token. nonce and at_hash only suggest that.
var idTokenClaims = []string{"typ:ID", "typ:id", "token_use:ID", "token_use:id"}

// loginRoute matches an iss that is the URL of the request that minted the token.
var loginRoute = regexp.MustCompile(`^https?://[^/]+/(.*/)?(login|signin|register|refresh)$`)

// otherType matches a header typ, in lower case, that marks a refresh token, an ID token or a logout token.
var otherType = regexp.MustCompile(`^(refresh|rt|id|logout)([_ -]?token)?(\+jwt)?$`)

var errNoAccessToken = errors.New("the sample is a refresh token, an ID token or the like; give an access token")

const day = 24 * time.Hour

// commonLifetimes are the values that access-lifetime is rounded up to.
var commonLifetimes = []time.Duration{
	5 * time.Minute, 15 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour, 8 * time.Hour, 12 * time.Hour,
	day, 3 * day, 7 * day, 14 * day, 30 * day,
}

// SuggestCommand returns 'rescind issuers suggest'.
func SuggestCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "suggest [FILE]",
		Short: "Print the entry that accepts a sample token",
		Args:  cobra.MaximumNArgs(1),
		Long: `Reads one access token from FILE or standard input, and prints the entry of tokens.issuers that accepts it.
Comments say where the key goes, what a logout cannot do for such tokens, and which claim would fix that.

The token may have expired. The command sends it nowhere, and prints neither the token nor who its user is.`,
		RunE: Action(func(ctx context.Context, e Env) error {
			raw, err := readToken(e, operand(e))
			if err != nil {
				return err
			}
			entry, err := suggestEntry(ctx, raw, time.Now())
			if err != nil {
				return err
			}
			_, err = fmt.Fprint(e.Stdout, entry)
			return err
		}),
	}
}

// suggestion is an entry of tokens.issuers while its fields are chosen.
type suggestion struct {
	sample  *sample
	library preset.Preset // the zero Preset if no library was recognized
	entry   token.TrustedIssuer

	// validAt is a moment at which the sample was valid.
	validAt time.Time
	// maxLifetime is the tokens.max-lifetime that the sample needs, if the default is too short.
	maxLifetime time.Duration
}

// suggestEntry returns a YAML list with one commented entry of tokens.issuers that accepts the token raw, once the
// entry has the issuer's key. The token may have expired.
//
// It infers the fields from the sample, and then lets a real verifier check the sample's claims under those fields, so
// it returns only an entry that works. The entry has the names of claims, but no values except alg, typ, iss and aud,
// and those only where they do not name the user.
func suggestEntry(ctx context.Context, raw string, now time.Time) (string, error) {
	sample, err := decodeSample(raw)
	if err != nil {
		return "", err
	}
	s := &suggestion{sample: sample, library: sample.library()}
	if err := s.chooseHeaderFields(); err != nil {
		return "", err
	}
	s.chooseIssuer()
	s.chooseClaims()
	if err := s.chooseTimes(now); err != nil {
		return "", err
	}
	verified, err := s.try(ctx)
	if err != nil && !errors.Is(err, token.ErrType) && !s.entry.LenientClaims {
		s.entry.LenientClaims = true
		verified, err = s.try(ctx)
	}
	if errors.Is(err, token.ErrType) && !slices.ContainsFunc(idTokenClaims, s.sample.has) {
		s.entry.AllowIDTokens = true
		verified, err = s.try(ctx)
	}
	switch {
	case errors.Is(err, token.ErrType):
		return "", errNoAccessToken
	case err != nil:
		return "", fmt.Errorf("no entry accepts this token: %w", err)
	}
	return s.print(verified), nil
}

func (s *suggestion) hasSecret() bool { return strings.HasPrefix(s.entry.Algorithms[0], "HS") }

func (s *suggestion) chooseHeaderFields() error {
	alg, _ := s.sample.header["alg"].(string)
	if standard := preset.XMLAlgorithm(alg); standard != "" {
		alg, s.entry.LenientClaims = standard, true
	}
	if jwks.Algorithms[alg] == nil {
		return fmt.Errorf("no entry accepts the token's alg; sign tokens with one of %s",
			strings.Join(slices.Sorted(maps.Keys(jwks.Algorithms)), ", "))
	}
	s.entry.Algorithms = []string{alg}
	s.entry.AllowShortSecret = s.hasSecret() && s.library.Fields.AllowShortSecret

	typ, _ := s.sample.header["typ"].(string)
	switch normal := strings.TrimPrefix(strings.ToLower(typ), "application/"); {
	case otherType.MatchString(normal): // listing it in types would make such tokens pass as access tokens
		return errNoAccessToken
	case !slices.Contains([]string{"", token.TypeJWT, token.TypeAccess}, normal):
		s.entry.Types = []string{typ}
	}
	return nil
}

func (s *suggestion) chooseIssuer() {
	s.entry.Issuer = s.sample.text("iss")
	if s.entry.Issuer == "" {
		s.entry.Issuer, s.entry.AllowNoIss = "app", true
	}
	known := s.library.Fields
	known.IssIsRequestURL = known.IssIsRequestURL || loginRoute.MatchString(s.entry.Issuer)
	if s.entry.IssuerAliases = known.Aliases(s.entry.Issuer); s.issIsRoute() {
		s.entry.Issuer = strings.TrimSuffix(s.entry.IssuerAliases[0], "/*")
	}
	for _, aud := range s.sample.audiences() {
		// Auth0 adds its own userinfo endpoint to the tokens for every API.
		if !s.sample.identifiesUser(aud) && !strings.HasSuffix(aud, "/userinfo") {
			s.entry.Audience = []string{aud}
			break
		}
	}
	s.entry.AllowAnyAudience = len(s.sample.audiences()) > 0 && len(s.entry.Audience) == 0
}

// discoverable reports whether the issuer's name can lead to its keys.
func (s *suggestion) discoverable() bool {
	u, err := url.Parse(s.entry.Issuer)
	return err == nil && u.Scheme == "https" && u.Host != "" && !s.issIsRoute()
}

// issIsRoute reports whether the sample's iss is the URL of the request that minted it.
func (s *suggestion) issIsRoute() bool {
	return slices.ContainsFunc(s.entry.IssuerAliases, func(alias string) bool { return strings.HasSuffix(alias, "/*") })
}

func (s *suggestion) chooseClaims() {
	known, e := s.library.Fields, &s.entry
	if path := cmp.Or(s.sample.first(known.SubjectClaim), s.sample.userClaim()); path != "sub" {
		e.SubjectClaim = path
	}
	if path := cmp.Or(s.sample.first(known.SessionClaim), s.sample.first(sessionClaims...)); path != "sid" {
		e.SessionClaim = path
	}
	e.SubjectPrefixClaim = s.sample.first(known.SubjectPrefixClaim)
	e.ClientClaim = s.sample.first(known.ClientClaim)
	e.LenientClaims = e.LenientClaims || known.LenientClaims
	if !slices.ContainsFunc(known.RequireClaims, func(claim string) bool { return !s.sample.meets(claim) }) {
		e.RequireClaims = known.RequireClaims
	}
	e.RefuseClaims = known.RefuseClaims
	if kind := s.sample.text("tt"); kind == "0" || kind == "1" {
		e.RefuseClaims = []string{"tt:1"} // Gitea and Forgejo number the kinds of tokens, and 1 is a refresh token.
	}
	if s.sample.claims["cnf"] != nil {
		e.SenderConstrained = token.BoundCheck
	}
}

func (s *suggestion) chooseTimes(now time.Time) error {
	e := &s.entry
	e.IssuedAtOffset, e.RefreshWindow = s.library.Fields.IssuedAtOffset, s.library.Fields.RefreshWindow
	var issued time.Time
	if i := slices.IndexFunc(issuedAtClaims, func(name string) bool { return !s.sample.time(name).IsZero() }); i >= 0 {
		issued = s.sample.time(issuedAtClaims[i])
		if issuedAtClaims[i] != "iat" {
			e.IssuedAtClaim = issuedAtClaims[i]
		}
	}
	expires := s.sample.time("exp")
	switch {
	case issued.IsZero() && expires.IsZero():
		return errors.New("the token has neither exp nor iat, so it would outlive every revocation; " +
			"add iat to the tokens that your application mints")
	case expires.IsZero():
		e.AllowNoExp, expires = true, issued
	case issued.IsZero():
		e.AccessLifetime = guessLifetime(expires.Sub(now))
		issued = expires.Add(-e.AccessLifetime)
	}
	s.validAt = issued.Add(e.IssuedAtOffset)
	if nbf := s.sample.time("nbf"); nbf.After(s.validAt) {
		s.validAt = nbf
	}
	lifetime := expires.Add(e.RefreshWindow).Sub(issued)
	if lifetime > rescind.MaxLifetimeLimit {
		return fmt.Errorf("the token lives longer than the limit of %d days; shorten its lifetime, and write exp "+
			"in seconds", rescind.MaxLifetimeLimit/day)
	}
	if lifetime > token.DefaultMaxLifetime {
		s.maxLifetime = roundUp(lifetime, day)
	}
	return nil
}

// guessLifetime returns the likeliest lifetime of a token that expires after the remaining time.
func guessLifetime(remaining time.Duration) time.Duration {
	if remaining <= 0 {
		return time.Hour
	}
	if i, _ := slices.BinarySearch(commonLifetimes, remaining); i < len(commonLifetimes) {
		return commonLifetimes[i]
	}
	return roundUp(min(remaining, rescind.MaxLifetimeLimit+day), day)
}

func roundUp(d, unit time.Duration) time.Duration { return (d + unit - 1).Truncate(unit) }

// try verifies the sample under the entry. The issuer's key is unknown, so try signs the claims with a random secret.
func (s *suggestion) try(ctx context.Context) (*token.Verified, error) {
	entry := s.entry
	entry.Algorithms, entry.HS256Secret = []string{"HS256"}, []byte(rand.Text()+rand.Text())
	entry.SenderConstrained = token.BoundIgnore // there is no request with a proof
	verifier, err := token.NewVerifier(ctx, token.VerifierConfig{
		Issuers: []token.TrustedIssuer{entry}, DangerouslyIgnoreRevocations: true, MaxLifetime: s.maxLifetime,
		Now: func() time.Time { return s.validAt }, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, err
	}
	defer verifier.Close()

	header := maps.Clone(s.sample.header)
	header["alg"] = "HS256"
	text, err := json.Marshal(header)
	if err != nil {
		return nil, err
	}
	input := base64.RawURLEncoding.EncodeToString(text) + "." + s.sample.payload
	signature, err := jwt.SigningMethodHS256.Sign(input, entry.HS256Secret)
	if err != nil {
		return nil, err
	}
	return verifier.Verify(input + "." + base64.RawURLEncoding.EncodeToString(signature))
}
