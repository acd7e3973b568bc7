package compare

import (
	"context"

	"github.com/golang-jwt/jwt/v5"

	"rescind/bench/internal/fixture"
)

// api is one process of an API, as far as it judges tokens. Its functions are safe
// for concurrent use.
type api struct {
	// check judges a token as for a request: form, signature, claims and revocation.
	check question

	// revoked checks only the revocation of a verified token. It is nil if a contender has no such separate step.
	revoked question

	// revoke logs a token out. It returns once the contender has acknowledged the logout.
	revoke func(ctx context.Context, id string) error
}

// question reports whether a token is refused as revoked. An error means that the API can't know.
type question func(ctx context.Context, t *fixture.Token) (refused bool, err error)

// denylist is where an alternative keeps the revoked identifiers.
type denylist interface {
	revoked(ctx context.Context, id string) (bool, error)
	revoke(ctx context.Context, id string) error
}

// withGolangJWT is the API that most teams have: golang-jwt, then a denylist.
func withGolangJWT(p *fixture.Signer, list denylist) api {
	key := p.Key
	parser := jwt.NewParser(jwt.WithValidMethods([]string{p.Alg}), jwt.WithExpirationRequired(),
		jwt.WithIssuer(fixture.Issuer), jwt.WithAudience(fixture.Audience))
	return api{
		check: func(ctx context.Context, t *fixture.Token) (bool, error) {
			var claims jwt.RegisteredClaims
			if _, err := parser.ParseWithClaims(t.Raw, &claims, key); err != nil {
				return false, err
			}
			return list.revoked(ctx, claims.ID)
		},
		revoked: func(ctx context.Context, t *fixture.Token) (bool, error) { return list.revoked(ctx, t.ID()) },
		revoke:  list.revoke,
	}
}

// noDenylist is golang-jwt alone: a logout deletes the token in the browser, and any copy of the token stays valid.
type noDenylist struct{}

func (noDenylist) revoked(context.Context, string) (bool, error) { return false, nil }
func (noDenylist) revoke(context.Context, string) error          { return nil }
