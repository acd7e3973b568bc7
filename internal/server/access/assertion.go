package access

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/parties"
	"rescind/internal/protocol/recordfmt"
	"rescind/token/jwks"
)

const (
	assertionType = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"

	maxAssertionBytes = 8 << 10

	// maxAssertionLifetime limits how long a use is remembered. Authlib and zitadel/oidc sign for an hour.
	maxAssertionLifetime = time.Hour + rescind.MaxClockSkew
)

var assertionParser = jwt.NewParser(jwt.WithStrictDecoding())

// parseKeys reads Client.PublicKeys.
func parseKeys(text string) (*jwks.Set, error) {
	switch {
	case text == "":
		return nil, nil
	case strings.HasPrefix(strings.TrimSpace(text), "{"):
		return jwks.Parse([]byte(text))
	}
	return jwks.ParsePEM([]byte(text))
}

// asserted returns the client that has signed the assertion in form (RFC 7523 sections 2.2 and 3). The error gives
// details only if the signature is valid.
func (ru *Rules) asserted(r *http.Request, form url.Values) (*parties.Client, error) {
	if _, _, basic := r.BasicAuth(); basic || form.Has("client_secret") {
		return nil, errTwoWays
	}
	raw := form.Get("client_assertion")
	if ru.clients == nil || form.Get("client_assertion_type") != assertionType || len(raw) > maxAssertionBytes {
		return nil, problem.ErrInvalidClient
	}
	var claims jwt.RegisteredClaims
	if !ru.clients.hasSigned(raw, &claims) {
		return nil, problem.ErrInvalidClient
	}
	// With a second audience, the server of that name could replay the assertion here as the client.
	base := strings.TrimSuffix(ru.URL(), "/")
	ours := []string{ru.URL(), base + "/oauth2/token", base + r.URL.Path}
	foreign := func(aud string) bool { return !slices.Contains(ours, aud) }
	timely := jwt.NewValidator(jwt.WithExpirationRequired(), jwt.WithLeeway(rescind.MaxClockSkew))
	switch {
	case claims.Subject != claims.Issuer || cmp.Or(form.Get("client_id"), claims.Issuer) != claims.Issuer:
		return nil, badAssertion("must name the client as both iss and sub")
	case base == "" || len(claims.Audience) == 0 || slices.ContainsFunc(claims.Audience, foreign):
		return nil, badAssertion("must have as its only aud the issuer or an endpoint in this node's metadata")
	case timely.Validate(claims) != nil || time.Until(claims.ExpiresAt.Time) > maxAssertionLifetime:
		if !ru.node.KnowsTime() {
			return nil, rescind.ErrNotReady
		}
		return nil, badAssertion("must be valid now and expire within an hour")
	}
	if err := ru.consume(r.Context(), &claims); err != nil {
		return nil, err
	}
	return &ru.clients.byID[claims.Issuer].Client, nil
}

// hasSigned decodes an assertion into claims, and reports whether the client that iss names has signed it.
func (c *clients) hasSigned(raw string, claims *jwt.RegisteredClaims) bool {
	// golang-jwt calls a token unverifiable if its global registry lacks the algorithm's name, as it lacks Ed25519.
	t, parts, err := assertionParser.ParseUnverified(raw, claims)
	if err != nil && !errors.Is(err, jwt.ErrTokenUnverifiable) {
		return false
	}
	signature, err := assertionParser.DecodeSegment(parts[2])
	if err != nil {
		return false
	}

	name, _ := t.Header["alg"].(string)
	algorithm := jwks.Algorithms[name]
	if _, critical := t.Header["crit"]; critical || algorithm == nil || algorithm.Type == jwks.TypeSymmetric {
		return false
	}
	known := c.byID[claims.Issuer]
	if known == nil || known.keys == nil {
		return false
	}

	kid, _ := t.Header["kid"].(string)
	keys, _ := known.keys.Find(kid, name, algorithm)
	return slices.ContainsFunc(keys, func(key *jwks.Key) bool {
		return algorithm.Method.Verify(parts[0]+"."+parts[1], signature, key.Public) == nil
	})
}

// consume makes an assertion work only once in the cluster. RFC 7523 makes jti optional. Without a jti, two honest
// assertions from the same second may be identical, so such an assertion works until it expires.
func (ru *Rules) consume(ctx context.Context, claims *jwt.RegisteredClaims) error {
	if claims.ID == "" {
		return nil
	}
	expires := claims.ExpiresAt.Time
	if lifetime := ru.node.MaxLifetime(); time.Until(expires) > lifetime+rescind.MaxClockSkew {
		return badAssertion("must not live longer than the maximum token lifetime of " + lifetime.String())
	}
	// An assertion without iat counts as new. Otherwise a node in memory would refuse every assertion of its client.
	issued := cmp.Or(claims.IssuedAt, jwt.NewNumericDate(time.Now()))
	err := ru.node.Consume(ctx, rescind.Token{
		Issuer:    recordfmt.ClientAssertionIssuer,
		ID:        fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q%q", claims.Issuer, claims.ID))),
		IssuedAt:  rescind.MillisOf(issued.Time),
		ExpiresAt: rescind.MillisOf(expires),
	}, rescind.Available)
	switch {
	case errors.Is(err, rescind.ErrConsumed):
		return badAssertion("has already been used")
	case errors.Is(err, rescind.ErrPredated):
		return badAssertion("is older than the revocation list and may have been used; sign a new one")
	}
	return err
}

func badAssertion(why string) error {
	return &problem.Error{Kind: problem.InvalidClient, Detail: "the client assertion " + why}
}
