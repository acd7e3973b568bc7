package sessions

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"rescind/internal/base/problem"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/tokens/sessiontoken"
	"rescind/token"
)

// maxRotations bounds the attempts of one refresh. It needs a second one if a parallel tab has been faster.
const maxRotations = 3

var (
	errReused = problem.Refuse(fmt.Errorf("%w: %w", token.ErrReused, token.ErrRevoked), "revocation",
		"the refresh token has been replaced twice and may be stolen, so the session has ended; log in again")

	errOvertaken = &problem.Error{
		Kind:   problem.CannotKnow,
		Detail: "other requests have refreshed the session meanwhile; retry with the newest refresh token",
	}
)

// Refresh returns a new access token and the next refresh token.
//
// If a rotation created the refresh token less than ten seconds ago, Refresh returns that token unchanged, so a page's
// burst of refreshes is one rotation. A retry gets the same refresh token again, until that token has been replaced.
// Any older token suggests a theft. It ends the session with an error that matches token.ErrReused, and a warning names
// the user.
//
// The error matches token.ErrMalformed if refreshToken lacks the form of this package's tokens, as a JWT does. Such a
// call changes nothing, so the application can then try it as a token of its own; see
// docs/reference/existing-logins.md.
//
// token.Status gives 401 only if the client must log in again. After any other error, the client can retry. That
// includes the error of ctx, which Refresh returns unwrapped.
func (m *Manager) Refresh(ctx context.Context, refreshToken string) (Tokens, error) {
	presented, err := parseRefreshToken(refreshToken)
	if err != nil {
		return Tokens{}, err
	}
	ctx = sessionstore.AsCall(ctx)
	row, err := m.rowOf(ctx, presented.sessionID())
	if err != nil {
		return Tokens{}, err
	}

	tokens, err := m.refreshRow(ctx, row, presented)
	switch {
	case err == errTimedOut:
		err = cmp.Or(m.keepTimedOut(ctx, row), err)
	case err == errReused:
		m.host.Log.WarnContext(ctx, "a replaced refresh token was reused and may be stolen, so its session is ended",
			"user", row.User, "session", row.ID, "logged_in_at", row.LoggedInAt.Time())
		err = m.endBecause(ctx, row, "refresh token reused", err)
	case errors.Is(err, ErrNoUser):
		err = m.endBecause(ctx, row, "no such user", err)
	}
	return tokens, err
}

// refreshRow is Refresh once the row is found. It ends no session.
func (m *Manager) refreshRow(ctx context.Context, row sessionstore.Row, presented refreshToken) (Tokens, error) {
	if err := m.checkLive(row); err != nil {
		return Tokens{}, err
	}
	if !presented.mayRefresh(row) {
		if rotationOf(row).hasJustOvertaken(presented) {
			return Tokens{}, errOvertaken
		}
		return Tokens{}, errReused
	}

	// The access token comes first, so that a failure to mint it consumes nothing.
	access, err := m.mint(ctx, row)
	if err != nil {
		return Tokens{}, err
	}
	next, err := m.rotate(ctx, row, presented, access)
	if err != nil {
		return Tokens{}, err
	}
	return access.with(next), nil
}

// mayRefresh reports whether t is the newest token of row, or the one before it.
func (t refreshToken) mayRefresh(row sessionstore.Row) bool {
	return t.hasHash(row.TokenHash) || t.successor(row.Salt).hasHash(row.TokenHash)
}

// successorOf returns the token that the holder of presented gets, and the salt that the row must then have.
func successorOf(row sessionstore.Row, presented refreshToken) (_ refreshToken, salt []byte) {
	if isRetry := !presented.hasHash(row.TokenHash); isRetry {
		return presented.successor(row.Salt), row.Salt
	}
	if isInBurst(rotationOf(row).at) {
		return presented, row.Salt
	}
	salt = nextSalt(row, presented)
	return presented.successor(salt), salt
}

// rotate stores the successor of presented and the expiry of access, and returns that successor. If the row has changed
// since it was read, rotate reads it again. A parallel tab, or a repetition of its own statement, then looks like a
// retry.
func (m *Manager) rotate(
	ctx context.Context, row sessionstore.Row, presented refreshToken, access accessToken,
) (refreshToken, error) {
	for range maxRotations {
		successor, salt := successorOf(row, presented)
		isSameSecond := wholeSeconds(row.RefreshedAt) >= wholeSeconds(access.mintedAt)
		if successor.hasHash(row.TokenHash) && row.AccessUntil >= access.expiresAt && isSameSecond {
			return successor, nil
		}

		next := row
		next.Salt = salt
		next.TokenHash = successor.hash()
		next.RefreshedAt = access.mintedAt
		next.AccessUntil = access.expiresAt
		changed, err := m.store.Rotate(ctx, row.TokenHash, next)
		if changed || err != nil {
			return successor, err
		}

		if row, err = m.rowOf(ctx, row.ID); err != nil {
			return refreshToken{}, err
		}
		if row.IsClosed() {
			return refreshToken{}, sessiontoken.ErrEnded
		}
		if !presented.mayRefresh(row) {
			break // The token was good when it arrived, so this is no sign of a theft.
		}
	}
	return refreshToken{}, errOvertaken
}
