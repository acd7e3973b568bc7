package issuer

import (
	"context"
	"time"

	"rescind/token/internal/issuing"
)

// DefaultOneTimeLifetime is how long a one-time token may be used by default.
const DefaultOneTimeLifetime = issuing.DefaultOneTimeLifetime // 15 minutes

// PurposeClaim says what a one-time token is for.
const PurposeClaim = issuing.PurposeClaim // "purpose"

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
	return i.core.OneTime(ctx, subject, issuing.OneTimeOptions(o))
}
