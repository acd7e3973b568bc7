package compare

import (
	"context"
	"crypto"
	"errors"
	"fmt"

	"github.com/golang-jwt/jwt/v5"

	"rescind/bench/internal/apitoken"
	"rescind/bench/internal/sets"
)

// api is one process of an API, as far as it judges tokens. Its methods are safe
// for concurrent use.
type api interface {
	// check judges a token as for a request: form, signature, claims and
	// revocation. nil lets it through; errRevokedToken is the answer 401; any
	// other error means that the API can't know.
	check(ctx context.Context, t *apitoken.Token) error

	// revoked is the question about revocation alone, for a token that has been
	// verified. errNotApart if it can't be asked by itself.
	revoked(ctx context.Context, t *apitoken.Token) (bool, error)

	// revoke logs the token out. It returns when the way of this API promises
	// that it holds.
	revoke(ctx context.Context, t *apitoken.Token) error
}

var (
	errRevokedToken = errors.New("the token is revoked")
	errNotApart     = errors.New("signature and revocation are checked in one request")
)

// denylist is where a rival keeps the revoked identifiers.
type denylist interface {
	revoked(ctx context.Context, id string) (bool, error)
	revoke(ctx context.Context, id string) error
}

// withGolangJWT is the API that most teams have: golang-jwt, then a denylist.
type withGolangJWT struct {
	parser *jwt.Parser
	key    crypto.PublicKey
	denylist
}

func newWithGolangJWT(p *apitoken.Pool, b denylist) withGolangJWT {
	parser := jwt.NewParser(jwt.WithValidMethods([]string{p.Alg}), jwt.WithIssuer(apitoken.Issuer), jwt.WithAudience(apitoken.Audience), jwt.WithExpirationRequired())
	return withGolangJWT{parser, p.Public, b}
}

func (a withGolangJWT) check(ctx context.Context, t *apitoken.Token) error {
	var claims jwt.RegisteredClaims
	if _, err := a.parser.ParseWithClaims(t.Raw, &claims, func(*jwt.Token) (any, error) { return a.key, nil }); err != nil {
		return err
	}
	revoked, err := a.denylist.revoked(ctx, claims.ID)
	switch {
	case err != nil:
		return fmt.Errorf("ask the denylist: %w", err)
	case revoked:
		return errRevokedToken
	}
	return nil
}

func (a withGolangJWT) revoked(ctx context.Context, t *apitoken.Token) (bool, error) {
	return a.denylist.revoked(ctx, t.ID())
}

func (a withGolangJWT) revoke(ctx context.Context, t *apitoken.Token) error {
	return a.denylist.revoke(ctx, t.ID())
}

// noDenylist is golang-jwt alone: a logout deletes the token in the browser,
// and whoever has a copy goes on.
type noDenylist struct{}

func (noDenylist) revoked(context.Context, string) (bool, error) { return false, nil }
func (noDenylist) revoke(context.Context, string) error          { return nil }

// rivalDenylist is a set in the memory of one process.
type rivalDenylist struct {
	add   func(id string)
	found func(id string) bool
}

func (r rivalDenylist) revoked(_ context.Context, id string) (bool, error) { return r.found(id), nil }

func (r rivalDenylist) revoke(_ context.Context, id string) error {
	r.add(id)
	return nil
}

func newBloomMapDenylist(n int) rivalDenylist {
	m := sets.NewBloomMap(n)
	return rivalDenylist{m.Add, m.Revoked}
}

func newSyncMapDenylist(int) rivalDenylist {
	m := new(sets.SyncMap)
	return rivalDenylist{m.Add, func(id string) bool { _, ok := m.Load(id); return ok }}
}
