package rescind

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

// Key identifies the target of a revocation. Identifiers are compared byte for byte and never normalised. They are
// scoped by issuer, because two issuers may use the same jti or sub.
type Key struct {
	Scope  Scope
	Issuer string
	ID     string // the claim's value; for ScopeIss, empty or equal to Issuer
}

// Validate returns an [*InvalidError] for the first invalid field of k, or nil.
func (k Key) Validate() error {
	if !k.Scope.Valid() {
		return &InvalidError{Field: "scope", Problem: "must be jti, sid, sub, client_id, kid or iss"}
	}
	if err := validIdentifier("iss", k.Issuer); err != nil {
		return err
	}
	if k.Scope == ScopeIss {
		if k.ID != "" && k.ID != k.Issuer {
			return &InvalidError{Field: "id", Problem: "must be omitted or equal to iss when the scope is iss"}
		}
		return nil
	}
	return validIdentifier("id", k.ID)
}

func validIdentifier(field, s string) error {
	switch {
	case s == "":
		return &InvalidError{Field: field, Problem: "must not be empty"}
	case len(s) > MaxIDLen:
		return &InvalidError{Field: field, Problem: fmt.Sprintf("has %d bytes; at most %d are allowed", len(s), MaxIDLen)}
	case !utf8.ValidString(s):
		return &InvalidError{Field: field, Problem: "is not valid UTF-8"}
	case strings.HasPrefix(s, DerivedIDPrefix) && field == "id":
		return nil
	case strings.IndexByte(s, 0) >= 0:
		return &InvalidError{Field: field, Problem: "contains a NUL character"}
	}
	return nil
}

// DerivedIDPrefix starts the ID of a token that has no jti. The rest of the ID is a digest of the token's signing
// input. A real jti cannot collide with such an ID, because claims that contain NUL are rejected.
const DerivedIDPrefix = "\x00sha256:"

// Revocation is an order to reject, until ExpiresAt, every token that matches Key and was issued at or before
// IssuedBefore. It has no field for a reason, because reasons cannot be merged; they belong in the audit log.
type Revocation struct {
	Key

	// IssuedBefore is the latest issue time that the revocation covers, inclusive. The zero value means now for
	// ScopeSub and ScopeIss, so that users can log in again, and [Ever] for the other scopes.
	IssuedBefore time.Time

	// ExpiresAt is when the last covered token will have expired. Zero means
	// now plus the maximum token lifetime.
	ExpiresAt time.Time

	// Withdraw disables an issuer for the maximum token lifetime. Every token from the issuer is rejected, regardless
	// of its issue time. All nodes drop the issuer's records for tokens, sessions, subjects, clients and keys, which
	// are then redundant. A withdrawal cannot be undone, so the issuer is unusable until the withdrawal expires.
	//
	// Withdraw requires ScopeIss, and IssuedBefore and ExpiresAt must be zero.
	Withdraw bool

	// Counter, if not 0, advances the [Counter] that Key names to this value, and revokes no token. IssuedBefore must
	// be zero. A smaller value than the counter's has no effect.
	Counter Counter

	// Narrowed marks the revocation of a jti that several users may share. A node's Check refuses every token with that
	// jti, but a token.Verifier refuses only those that further records name; see token.Verified.ByHolder. It has an
	// effect only with ScopeJTI and a zero IssuedBefore.
	Narrowed bool
}

// Times applies the defaults to IssuedBefore and ExpiresAt and returns both. It returns an [*InvalidError] if the
// revocation would last longer than maxLifetime, has already expired, or covers tokens issued in the future. The
// checks allow [MaxLeeway] for ExpiresAt and [MaxClockSkew] for IssuedBefore.
func (r Revocation) Times(now time.Time, maxLifetime time.Duration) (issuedBefore, expiresAt Millis, err error) {
	if r.Counter != 0 {
		if err := r.validateCounter(); err != nil {
			return 0, 0, err
		}
	}
	if r.Withdraw {
		return r.withdrawal(now, maxLifetime)
	}
	switch {
	case r.ExpiresAt.IsZero():
		expiresAt = MillisOf(now.Add(maxLifetime))
	case r.ExpiresAt.After(now.Add(maxLifetime + MaxLeeway)):
		return 0, 0, &InvalidError{
			Field: "expires_at", Problem: fmt.Sprintf(
				"is more than the maximum token lifetime of %v in the future", maxLifetime),
		}
	case !r.ExpiresAt.Add(MaxLeeway).After(now):
		return 0, 0, &InvalidError{Field: "expires_at", Problem: "is in the past; an expired token needs no revocation"}
	default:
		expiresAt = MillisOf(r.ExpiresAt.Add(time.Millisecond - 1)) // round up, so that it never expires early
	}
	switch {
	case r.Counter != 0:
		issuedBefore = r.Counter.IssuedBefore()
	case r.IssuedBefore.IsZero() && r.Narrowed && r.Scope == ScopeJTI:
		issuedBefore = Narrowed
	case r.IssuedBefore.IsZero() && r.Scope.coversEver():
		issuedBefore = Ever
	case r.IssuedBefore.IsZero():
		issuedBefore = MillisOf(now)
	case r.IssuedBefore.After(now.Add(MaxClockSkew)):
		return 0, 0, &InvalidError{
			Field: "issued_before", Problem: "is in the future, which would also revoke the tokens of later logins",
		}
	case r.IssuedBefore.Unix() <= 0:
		return 0, 0, &InvalidError{Field: "issued_before", Problem: "is before 1970"}
	default:
		issuedBefore = MillisOf(r.IssuedBefore.Add(time.Millisecond - 1))
	}
	return issuedBefore, expiresAt, nil
}

// withdrawal implements Times for a revocation with Withdraw set. The withdrawal outlasts every record that was
// accepted earlier under the same maximum lifetime.
func (r Revocation) withdrawal(now time.Time, maxLifetime time.Duration) (issuedBefore, expiresAt Millis, err error) {
	switch {
	case r.Scope != ScopeIss:
		return 0, 0, &InvalidError{Field: "withdraw", Problem: "requires scope iss"}
	case !r.IssuedBefore.IsZero() || !r.ExpiresAt.IsZero():
		return 0, 0, &InvalidError{
			Field: "withdraw", Problem: "cannot be combined with issued_before or expires_at: a withdrawal covers " +
				"all tokens for the maximum token lifetime",
		}
	}
	return Ever, MillisOf(now.Add(maxLifetime + MaxLeeway + time.Millisecond)), nil
}
