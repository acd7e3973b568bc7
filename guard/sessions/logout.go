package sessions

import (
	"context"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/tokens/sessiontoken"
)

// finder lets the guard's logouts take the tokens of sessions. It implements sessiontoken.Finder. Its methods have no
// context, because a logout goes on after its client has disconnected. The store limits the wait.
type finder struct{ *Manager }

func (finder) SessionID(raw string) string {
	presented, err := parseRefreshToken(raw)
	if err != nil {
		return ""
	}
	return presented.sessionID()
}

func (f finder) Find(raw string) (sessiontoken.Session, error) {
	presented, err := parseRefreshToken(raw)
	if err != nil {
		return sessiontoken.Session{}, err
	}

	ctx := sessionstore.AsLogout(context.Background())
	row, found, err := f.store.Get(ctx, presented.sessionID())
	switch {
	case err != nil:
		return sessiontoken.Session{}, err
	case !found && f.isLoggedOutForGood(presented.sessionID()):
		return sessiontoken.Session{}, sessiontoken.ErrEnded
	case !found:
		return sessiontoken.Session{}, sessiontoken.ErrNoRow
	case f.isForeign(row) && f.hasForeignEnded(row):
		return sessiontoken.Session{}, sessiontoken.ErrEnded
	case f.isForeign(row):
		return sessiontoken.Session{}, errForeign
	}
	if f.checkLive(row) == errTimedOut {
		if err := f.keepTimedOut(ctx, row); err != nil {
			return sessiontoken.Session{}, err
		}
	}

	// A revocation without a cutoff blocks the whole client. As with a JWT, that does not limit the holder's logout.
	isClientCutOff := f.isClientRevoked(row) && !f.refusesClient(row, rescind.Ever)
	return sessiontoken.Session{
		Issuer:     row.Issuer,
		ID:         row.ID,
		User:       row.User,
		LoggedInAt: row.LoggedInAt,
		ExpiresAt:  f.timeoutOf(row),
		IsRetired:  !presented.mayRefresh(row) || isClientCutOff,
	}, nil
}

// RevocationWithoutRow needs a record only for the access tokens, because the session cannot refresh. A repeat gets the
// expiry of the first record. A repeat does not count towards the quota, so it must not keep that record in the list
// for longer.
//
// If a restore brings the row back, the session can refresh again once that record has expired.
func (f finder) RevocationWithoutRow(id string) (rescind.Revocation, error) {
	revocation := f.revocationOf(id)
	if until := f.revokedUntil(id); until.Time().After(time.Now()) {
		revocation.ExpiresAt = f.recordExpiry(until)
		return revocation, nil
	}

	revocation.ExpiresAt = time.Now().Add(f.config.AccessLifetime)
	return revocation, f.host.Logouts.ChargeAnonymous(&f.rowlessLogouts, revocation)
}

// isLoggedOutForGood reports whether a session has a longer record than RevocationWithoutRow gives it.
func (f finder) isLoggedOutForGood(id string) bool {
	return time.Until(f.revokedUntil(id).Time()) > f.config.AccessLifetime+rescind.RetentionMargin
}

// revokedUntil returns when the record that ends a session expires, or 0 if the list has none.
func (f finder) revokedUntil(id string) (until rescind.Millis) {
	list := f.host.Logouts.Node
	for _, issuer := range f.issuerNames() {
		for _, finding := range list.Explain(rescind.Token{Issuer: issuer, Session: id, IssuedAt: rescind.Ever}) {
			if finding.Scope == rescind.ScopeSID && finding.Covers {
				until = max(until, finding.Record.ExpiresAt)
			}
		}
	}
	return until
}

// CheckUnknownIssuer reads the token without verifying it, which is safe because the result ends nothing.
func (f finder) CheckUnknownIssuer(accessToken string) error {
	claims := jwt.MapClaims{}
	_, _, _ = jwt.NewParser().ParseUnverified(accessToken, claims) // An unreadable token has no session.
	id, _ := claims[f.sessionClaim()].(string)
	if claims[sessiontoken.LoginClaim] == nil || !isSessionID(id) {
		return nil
	}

	row, found, err := f.store.Get(sessionstore.AsLogout(context.Background()), id)
	if err != nil || !found || f.hasForeignEnded(row) {
		return err
	}
	return errForeign
}
