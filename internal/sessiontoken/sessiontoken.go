// Package sessiontoken holds what package sessions and a token.Verifier share about the tokens of a session.
package sessiontoken

import (
	"sync/atomic"

	"rescind"
	"rescind/internal/problem"
)

const (
	// LoginClaim marks the access token of a session, and holds the time of the login in Unix milliseconds. A verifier
	// compares revocations with that time instead of iat, so a refresh cannot escape a logout.
	LoginClaim = "urn:rescind:login"

	// RefreshPrefix begins every refresh token. No JWT begins like that.
	RefreshPrefix = "rsn_"

	// RefreshLength is the length of every refresh token.
	RefreshLength = len(RefreshPrefix) + 72
)

// ErrEnded refuses a refresh token whose session has no row.
var ErrEnded = problem.Refuse(rescind.ErrRevoked, "revocation", "the session has ended; log in again")

// Session describes the session of a refresh token.
type Session struct {
	Issuer, ID, User      string
	LoggedInAt, ExpiresAt rescind.Millis

	// IsRetired reports that the token can never refresh again. It may be stolen, so it must not end later logins.
	IsRetired bool
}

// Finder looks up the session of a refresh token in the database.
type Finder func(refreshToken string) (Session, error)

// Shared is the part of a token.Verifier that package sessions needs.
type Shared struct {
	// VerifyNew checks an access token that has just been signed, and does not cache it. A trial token may lack the
	// claims that the issuer's settings require, and is not looked up in the list.
	VerifyNew func(raw string, isTrial bool) (rescind.Token, error)

	// ForcedRefresh returns the revocation that makes the present access tokens of a user's sessions count as expired.
	// The issuer must be a trusted one. The caller sets the expiry.
	ForcedRefresh func(issuer, user string) rescind.Revocation

	// Finder lets the verifier log out with a refresh token. It is nil until package sessions sets it.
	Finder atomic.Pointer[Finder]
}
