// Package hooks gives Rescind's own packages the parts of a token.Verifier that are not in its public API.
//
// Package token imports this package, which therefore cannot name the types of token. They are type parameters here,
// and callers of [Of] never spell them: Places is token.Places, Verified is token.Verified, and Issuer is
// token.TrustedIssuer.
package hooks

import (
	"context"
	"net/http"
	"sync/atomic"

	"rescind"
	"rescind/internal/tokens/rotation"
	"rescind/internal/tokens/sessiontoken"
)

// Verifier is what a token.Verifier shares with its guard, package sessions, the gRPC interceptors and the HTTP API.
// The fields that are not atomic are set before the verifier is shared.
type Verifier[Places, Verified, Issuer any] struct {
	// Places apply to a route without the option TokenFrom. nil means token.Bearer alone.
	Places Places

	// TrustedOrigins apply to a route without the option of that name.
	TrustedOrigins []string

	// WarnOfUnread logs a warning if r, which passes as anonymous, seems to carry a JWT. It sets warned, and logs
	// nothing once warned is set.
	WarnOfUnread func(r *http.Request, warned *atomic.Bool)

	// ClearDead deletes each cookie of r whose token can never pass again. It adds the Set-Cookie values to h, the
	// headers of the 401 response.
	ClearDead func(h http.Header, r *http.Request, places Places, optional bool)

	// WriteError answers a request that token.Middleware refuses, unless the route has an ErrorHandler. nil means
	// token.WriteError.
	WriteError func(w http.ResponseWriter, err error, realm string)

	// VerifyToRotate checks a token as a refresh route does, but accepts a retired one.
	VerifyToRotate func(raw string) (*Verified, *rotation.Token, error)

	// Inherit makes a follower's verifier judge the tokens of each entry by complete(entry), also after SetIssuers.
	// complete may change only the settings that read a token's claims. It must not block.
	Inherit func(complete func(entry Issuer) Issuer)

	// CheckParentLooksUp returns an error if a follower's parent does not look tokens up by the name in key. It is
	// nil at a member.
	CheckParentLooksUp atomic.Pointer[func(key rescind.Key) error]

	// Readers returns issuertext.Filing.Readers for the logout of a token with this iss. isVouched means that the
	// application has verified the token. The function is nil except at a guard with a database.
	Readers func(iss string, isVouched bool) ([]Issuer, error)

	// Recorded is nil except at a member with a database, at a follower, and in a command.
	Recorded atomic.Pointer[Recorded]

	// CheckTarget returns an error if the trusted issuers show that r can end no token. The caller stores nothing then.
	CheckTarget func(r rescind.Revocation) error

	// CheckMatch returns an error if the tokens so far show that a record under key matches none. The caller stores the
	// record first, because later tokens may differ.
	CheckMatch func(key rescind.Key) error

	// RequireNames makes the verifier refuse the issuers that would revive a stored revocation. It then accepts no token
	// before CheckNames has passed, and SetIssuers fails for such issuers.
	RequireNames func(NameRules)

	// CheckNames compares the issuers with the list, once. Its error matches token.ErrNotReady if the caller may retry.
	CheckNames func() error

	// RenewLinks stores the records by which a later start recognises a renamed issuer. WatchNames does so every minute,
	// and the owner of a member does so before it stops.
	RenewLinks func(context.Context)

	// OthersHaveKeys means that other code verifies the tokens, with keys that the verifier does not know.
	OthersHaveKeys bool

	// HasSeenOtherName reports whether the settings have named a token's user or session, whichever key revokes,
	// differently from that token's standard claim.
	HasSeenOtherName func(key rescind.Key) bool

	// ShareKey reports whether the two trusted issuers with these names have a key in common.
	ShareKey func(a, b string) bool

	// HasTimeOfIssue reports whether the token states when it was issued, in iat or in the issuer's IssuedAtClaim.
	HasTimeOfIssue func(*Verified) bool

	// Admit returns the application's reason to refuse an access token that would otherwise pass, or nil. The result is
	// cached with the token, and logouts ignore it. The function may be nil.
	Admit func(*Verified) error

	// IsOfMachine reports whether the token names a client, and neither a session nor a user.
	IsOfMachine func(*Verified) bool

	// FurtherName returns the token's iss if that is neither the name nor an exact alias of the token's entry, and
	// otherwise "". Checks also look the token up under that name. The function does not parse the token.
	FurtherName func(*Verified) string

	Rotations rotation.Shared
	Sessions  sessiontoken.Shared
}

// Holder is embedded in token.Verifier. It adds no exported name to that type.
type Holder[P, V, I any] struct{ held Verifier[P, V, I] }

func (h *Holder[P, V, I]) hooks() *Verifier[P, V, I] { return &h.held }

// Of returns the hooks of a *token.Verifier.
func Of[P, V, I any](verifier interface{ hooks() *Verifier[P, V, I] }) *Verifier[P, V, I] {
	return verifier.hooks()
}
