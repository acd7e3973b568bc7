// Package sessiontoken holds what package sessions and a token.Verifier share about the tokens of a session.
package sessiontoken

import (
	"strings"

	"rescind"
	"rescind/internal/base/problem"
)

const (
	// LoginClaim marks the access token of a session, and holds the time of the login in Unix milliseconds. A verifier
	// compares revocations with that time instead of iat, so a refresh cannot escape a logout.
	LoginClaim = "urn:rescind:login"

	// TrialSession is the session of the token with which package sessions tests its settings. The program mints that
	// token for itself, so the token shows nothing about the application's tokens.
	TrialSession = "rescind-trial"

	// RefreshPrefix begins every refresh token. No JWT begins like that.
	RefreshPrefix = "rsn_"

	// RefreshLength is the length of every refresh token.
	RefreshLength = len(RefreshPrefix) + 72
)

// IsRefreshToken reports whether text has the form of a refresh token.
func IsRefreshToken(text string) bool {
	return len(text) == RefreshLength && strings.HasPrefix(text, RefreshPrefix)
}

// ErrEnded refuses a refresh token whose session has ended.
var ErrEnded = problem.Refuse(rescind.ErrRevoked, "revocation", "the session has ended; log in again")

// These errors refuse the logout of a refresh token whose session may still be usable, so their status is not 401.
var (
	// ErrNoRow reports that the session has no row, although the list does not show its logout.
	ErrNoRow error = &problem.Error{
		Kind:   problem.InvalidField,
		Field:  "refresh_token",
		Detail: "the token was not logged out, because its session is unknown; use PlanLogout or the guard's logouts",
	}

	// ErrNoFinder reports that the program does not run package sessions.
	ErrNoFinder error = &problem.Error{
		Kind:  problem.InvalidField,
		Field: "refresh_token",
		Detail: "the refresh token was not logged out, because only the service that has issued it can find its session; " +
			"send it to that service, or send the access token",
	}
)

// Session describes the session of a refresh token.
type Session struct {
	Issuer, ID, User      string
	LoggedInAt, ExpiresAt rescind.Millis

	// IsRetired reports that the token can never refresh again. It may be stolen, so it must not end later logins.
	IsRetired bool
}

// Finder tells a logout about the sessions in the database.
type Finder interface {
	// SessionID returns the ID that a refresh token yields, or "" for any other text. It does not use the database.
	SessionID(refreshToken string) string

	// Find returns the session of a refresh token. If the session has no row, the error is ErrEnded or ErrNoRow.
	Find(refreshToken string) (Session, error)

	// RevocationWithoutRow returns the revocation of a session that has no row. Anybody can invent such a session, so the
	// method counts the record towards a quota, and fails if that is spent.
	RevocationWithoutRow(id string) (rescind.Revocation, error)

	// CheckUnknownIssuer returns an error if a token, whose issuer the verifier does not know, names a session that may
	// be live. Replicas that have renamed the issuer mint such tokens.
	CheckUnknownIssuer(accessToken string) error
}
