package issuer

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/internal/names"
)

// DefaultOneTimeLifetime is how long a one-time token may be used by default.
const DefaultOneTimeLifetime = 15 * time.Minute

// PurposeClaim says what a one-time token is for.
const PurposeClaim = "purpose"

// OneTimeOptions are the particulars of a one-time token.
type OneTimeOptions struct {
	// Lifetime is how long it may be used. 0 means DefaultOneTimeLifetime; at
	// most the issuer's SessionLifetime.
	Lifetime time.Duration

	// SessionID ties it to a session: it ends with that. Empty: to none.
	SessionID string

	// ClientID is the application it is for. Empty: none.
	ClientID string

	// Purpose is what it is for, as claim purpose, such as "password-reset": whoever
	// takes the token must compare it. Empty: none.
	Purpose string

	// Claims are added. Claims that the issuer sets itself are refused.
	Claims map[string]any
}

// OneTime returns a token of subject that works once, for a link in a mail or a
// download ticket. It is not an access token: only Verifier.Consume takes it, and its
// aud is urn:rescind:one-time, so that an API that checks the audience refuses it. Like a login it is dated later
// than every revocation of the subject, so "password changed" ends the links that were sent before. Errors are
// those of Login. Safe for concurrent use.
func (i *Issuer) OneTime(ctx context.Context, subject string, o OneTimeOptions) (string, error) {
	o.Lifetime = cmp.Or(o.Lifetime, DefaultOneTimeLifetime)
	switch {
	case subject == "":
		return "", &rescind.InvalidError{Field: "sub", Problem: "must not be empty"}
	case o.Lifetime < time.Second || o.Lifetime > i.sessionLifetime():
		return "", &rescind.InvalidError{
			Field: "lifetime", Problem: fmt.Sprintf("must be from 1s to %v", i.sessionLifetime()),
		}
	case ctx.Err() != nil:
		return "", fmt.Errorf("issuer: minting a one-time token: %w", ctx.Err())
	}
	claims := maps.Clone(o.Claims)
	if o.Purpose != "" {
		if _, twice := claims[PurposeClaim]; twice {
			return "", &rescind.InvalidError{Field: PurposeClaim, Problem: "is there twice"}
		}
		if claims == nil {
			claims = make(map[string]any)
		}
		claims[PurposeClaim] = o.Purpose
	}
	s, err := newSession(subject, LoginOptions{ClientID: o.ClientID, Claims: claims})
	if err != nil {
		return "", err
	}
	s.id, s.audience = o.SessionID, i.config.Audience
	key, err := i.nextSigner()
	if err != nil {
		return "", err
	}
	if err := i.date(&s, key.ID(), 0); err != nil {
		return "", err
	}
	raw, err := i.sign(key, token.TypeOneTime, s, rand.Text(), i.expiry(s, o.Lifetime), []string{names.OneTimeAudience})
	if err != nil {
		return "", fmt.Errorf("issuer: minting a one-time token: %w", err)
	}
	return raw, nil
}
