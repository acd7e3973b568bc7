// Package apitoken signs and revokes the access tokens of a measurement.
package apitoken

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/bench/internal/ids"
	"rescind/bench/internal/pace"
	"rescind/token"
)

// What its tokens say.
const (
	Issuer   = "https://issuer.compare.invalid"
	Audience = "https://api.compare.invalid"
	Lifetime = 2 * time.Hour
)

// Token is a token as a client presents it, and what verifying it brings.
type Token struct {
	Raw  string
	Said rescind.Token // its claims
}

// ID returns its jti, what rivals ask for.
func (t *Token) ID() string { return t.Said.ID }

// Pool signs the tokens of a comparison. It is safe for concurrent use.
type Pool struct {
	Alg     string
	private any
	Public  crypto.PublicKey
	Trust   token.TrustedIssuer // for a verifier of these tokens
	made    atomic.Uint64       // by Fresh
}

// NewPool makes a key for ES256, RS256, EdDSA or HS256.
func NewPool(alg string) (p *Pool, err error) {
	p = &Pool{Alg: alg}
	p.Trust = token.TrustedIssuer{Issuer: Issuer, Audience: []string{Audience}, Algorithms: []string{alg}}
	var key crypto.Signer
	switch alg {
	case "ES256":
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case "RS256":
		key, err = rsa.GenerateKey(rand.Reader, 2048)
	case "EdDSA":
		_, key, err = ed25519.GenerateKey(rand.Reader)
	default:
		secret := make([]byte, 32)
		rand.Read(secret) // never fails
		p.private, p.Public, p.Trust.HS256Secret = secret, secret, secret
		return p, nil
	}
	if err != nil {
		return nil, err
	}
	p.private, p.Public = key, key.Public()
	p.Trust.JWKS, err = json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: p.Public}}})
	return p, err
}

// NewTokens returns a new pool and n of its tokens, as clients present them.
func NewTokens(alg string, n int) (p *Pool, raw []string, err error) {
	if p, err = NewPool(alg); err != nil {
		return nil, nil, err
	}
	tokens, err := p.Fresh(n)
	for _, t := range tokens {
		raw = append(raw, t.Raw)
	}
	return p, raw, err
}

// Key is the jwt.Keyfunc of these tokens.
func (p *Pool) Key(*jwt.Token) (any, error) { return p.Public, nil }

// Revoke revokes a token by its jti, and returns when that is durable at the node.
func Revoke(ctx context.Context, node token.Revoker, id string) error {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: Issuer, ID: id}
	_, err := node.Revoke(ctx, rescind.Revocation{Key: key, ExpiresAt: time.Now().Add(Lifetime)}, rescind.AckLocal)
	return err
}

// Fill revokes the identifiers 0 to n-1.
func Fill(ctx context.Context, node token.Revoker, n int) error {
	return pace.Each(ctx, 1024, n, func(i int) error { return Revoke(ctx, node, ID(uint64(i))) })
}

// Fresh returns n tokens that nobody has revoked.
func (p *Pool) Fresh(n int) ([]*Token, error) {
	tokens := make([]*Token, n)
	for i := range tokens {
		var err error
		if tokens[i], err = p.Sign(ID(ids.AbsentFrom + p.made.Add(1))); err != nil {
			return nil, err
		}
	}
	return tokens, nil
}

// Sign makes a token with the claims of RFC 9068, as access tokens have them.
func (p *Pool) Sign(id string) (*Token, error) {
	now := time.Now().Truncate(time.Second)
	t := &Token{Said: rescind.Token{
		Issuer: Issuer, ID: id, Session: "session-" + id, Subject: "user-" + id, ClientID: "shop",
		IssuedAt: rescind.MillisOf(now), ExpiresAt: rescind.MillisOf(now.Add(Lifetime)),
	}}
	tok := jwt.NewWithClaims(jwt.GetSigningMethod(p.Alg), jwt.MapClaims{
		"iss": Issuer, "aud": Audience, "sub": t.Said.Subject, "sid": t.Said.Session, "jti": id, "client_id": "shop",
		"iat": now.Unix(), "exp": now.Add(Lifetime).Unix(),
	})
	tok.Header["typ"] = "at+jwt"
	var err error
	if t.Raw, err = tok.SignedString(p.private); err != nil {
		return nil, fmt.Errorf("sign a token: %w", err)
	}
	return t, nil
}

// ID returns the i-th of a series of distinct identifiers that look like
// UUIDs.
func ID(i uint64) string {
	a, b := ids.Scramble(i), ids.Scramble(^i)
	return fmt.Sprintf("%08x-%04x-4%03x-9%03x-%012x", a>>32, a>>16&0xffff, a&0xfff, b>>48&0xfff, b&0xffffffffffff)
}
