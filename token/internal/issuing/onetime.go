package issuing

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"time"

	"rescind"
	"rescind/token/internal/names"
)

// DefaultOneTimeLifetime is how long a one-time token may be used by default.
const DefaultOneTimeLifetime = 15 * time.Minute

// PurposeClaim says what a one-time token is for.
const PurposeClaim = "purpose"

// OneTimeOptions has the fields of issuer.OneTimeOptions, which describes them.
type OneTimeOptions struct {
	Lifetime  time.Duration
	SessionID string
	ClientID  string
	Purpose   string
	Claims    map[string]any
}

// OneTime implements issuer.Issuer.OneTime.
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
			return "", &rescind.InvalidError{Field: PurposeClaim, Problem: "is given twice"}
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
	s.id, s.audience = o.SessionID, i.Config.Audience
	key, err := i.nextSigner()
	if err != nil {
		return "", err
	}
	if err := i.date(&s, key.ID(), 0); err != nil {
		return "", err
	}
	raw, err := i.sign(key, names.OneTime, s, rand.Text(), i.expiry(s, o.Lifetime), []string{names.OneTimeAudience})
	if err != nil {
		return "", fmt.Errorf("issuer: minting a one-time token: %w", err)
	}
	return raw, nil
}
