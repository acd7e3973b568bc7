package main

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
)

const (
	accessLifetime  = time.Hour
	refreshLifetime = 24 * time.Hour
	resetLifetime   = 15 * time.Minute
)

func guardConfig(secret []byte) guard.Config {
	return guard.Config{
		Secret: secret, Lifetime: refreshLifetime,
		RetryUntilUsed: true, // A phone that has lost the answer to a refresh keeps its session.
	}
}

// claims are the claims of all tokens. A refresh keeps the user, Session and AuthTime.
type claims struct {
	jwt.RegisteredClaims
	Type    string `json:"token_type"`
	Session string `json:"sid,omitempty"`

	// AuthTime is when the login began. It lets "log out everywhere" also end a login or refresh that is under way.
	AuthTime int64 `json:"auth_time,omitempty"`
}

func newSession(user string, began time.Time) claims {
	c := claims{Session: rand.Text(), AuthTime: began.Unix()}
	c.Subject = user
	return c
}

// sign returns a new token of the given type.
func (c claims) sign(key []byte, tokenType string, lifetime time.Duration) (string, error) {
	now := time.Now()
	c.Type, c.ID = tokenType, rand.Text()
	c.IssuedAt, c.ExpiresAt = jwt.NewNumericDate(now), jwt.NewNumericDate(now.Add(lifetime))
	return jwt.NewWithClaims(jwt.SigningMethodHS256, c).SignedString(key)
}

// resetKey derives the key of reset links, so that a link never passes as an access token, or the reverse.
func resetKey(secret []byte) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte("password reset"))
	return mac.Sum(nil)
}

// parseReset verifies the token of a reset link.
func parseReset(secret []byte, raw string) (guard.Claims, error) {
	var c claims
	key := func(*jwt.Token) (any, error) { return resetKey(secret), nil }
	if _, err := jwt.ParseWithClaims(raw, &c, key, jwt.WithValidMethods([]string{"HS256"})); err != nil {
		return guard.Claims{}, err
	}
	if c.IssuedAt == nil || c.ExpiresAt == nil {
		return guard.Claims{}, jwt.ErrTokenRequiredClaimMissing
	}
	return guard.Claims{Raw: raw, User: c.Subject, IssuedAt: c.IssuedAt.Time, ExpiresAt: c.ExpiresAt.Time}, nil
}
