package issuer

import (
	"context"
	"time"

	"rescind/token/internal/issuing"
)

// DefaultOneTimeLifetime is how long a one-time token may be used by default.
const DefaultOneTimeLifetime = issuing.DefaultOneTimeLifetime // 15 minutes

// PurposeClaim is the name of the claim that holds OneTimeOptions.Purpose.
const PurposeClaim = issuing.PurposeClaim // "purpose"

// OneTimeOptions configures a one-time token. All fields are optional.
type OneTimeOptions struct {
	// Lifetime is how long the token is valid. 0 means DefaultOneTimeLifetime; the maximum is
	// Config.SessionLifetime.
	Lifetime time.Duration

	// SessionID, if not empty, ties the token to a session, so that ending the session also revokes the token.
	SessionID string

	// ClientID, if not empty, is the application that the token is for.
	ClientID string

	// Purpose, if not empty, is stored in the purpose claim, for example "password-reset". The code that consumes
	// the token must check it.
	Purpose string

	// Claims are additional claims. It is an error to pass a claim that the issuer sets itself.
	Claims map[string]any
}

// OneTime returns a token for subject that works once, such as for a link in an email or a download ticket. It is
// not an access token: only token.Verifier.Consume accepts it, and its aud is urn:rescind:one-time, so any API that
// checks the audience rejects it.
//
// Like the tokens of a login, it is dated after every existing revocation of the subject. A later password change
// revokes it. The errors are those of Login. OneTime is safe for concurrent use.
func (i *Issuer) OneTime(ctx context.Context, subject string, o OneTimeOptions) (string, error) {
	return i.core.OneTime(ctx, subject, issuing.OneTimeOptions(o))
}
