package sessions

import (
	"context"
	"errors"
	"fmt"

	"rescind/internal/problem"
	"rescind/internal/sessionstore"
	"rescind/internal/sessiontoken"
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
// A retry gets the same refresh token again, until that token has been used. Any older token suggests a theft. It ends
// the session, with an error that matches token.ErrReused.
//
// The error matches token.ErrMalformed if refreshToken lacks the form of this package's tokens, as a JWT does. Such a
// call changes nothing, so the application can then try it as a token of its own; see docs/go/existing-logins.md.
//
// token.Status gives 401 only if the client must log in again. After any other error, the client can retry.
func (m *Manager) Refresh(ctx context.Context, refreshToken string) (Tokens, error) {
	presented, row, err := m.find(ctx, refreshToken)
	if err != nil {
		return Tokens{}, err
	}
	if err := m.checkLive(row); err != nil {
		return Tokens{}, err
	}
	if !presented.mayRefresh(row) {
		return Tokens{}, m.endBecause(ctx, row, "refresh token reused", errReused)
	}

	// The access token comes first, so that a failure to mint it consumes nothing.
	access, err := m.mint(ctx, row)
	if errors.Is(err, ErrNoUser) {
		return Tokens{}, m.endBecause(ctx, row, "no such user", err)
	}
	if err != nil {
		return Tokens{}, err
	}

	next, err := m.rotate(ctx, row, presented, access)
	if err != nil {
		return Tokens{}, err
	}
	return access.with(next), nil
}

// find parses a refresh token, and returns it with the row of its session.
func (m *Manager) find(ctx context.Context, raw string) (refreshToken, sessionstore.Row, error) {
	presented, err := parseRefreshToken(raw)
	if err != nil {
		return presented, sessionstore.Row{}, err
	}
	row, err := m.rowOf(ctx, presented.sessionID())
	return presented, row, err
}

// mayRefresh reports whether t is the newest token of row, or the one before it.
func (t refreshToken) mayRefresh(row sessionstore.Row) bool {
	return t.hasHash(row.TokenHash) || t.successor(row.Salt).hasHash(row.TokenHash)
}

// rotate stores the successor of presented and the expiry of access, and returns that successor. If the row has changed
// since it was read, rotate reads it again. A parallel tab, or a repetition of its own statement, then looks like a
// retry.
func (m *Manager) rotate(
	ctx context.Context, row sessionstore.Row, presented refreshToken, access accessToken,
) (refreshToken, error) {
	for range maxRotations {
		next := row
		isRetry := !presented.hasHash(row.TokenHash)
		if !isRetry {
			next.Salt = newSalt()
		}
		successor := presented.successor(next.Salt)
		if isRetry && row.AccessUntil >= access.expiresAt {
			return successor, nil
		}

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
