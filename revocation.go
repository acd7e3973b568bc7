package rescind

import (
	"context"
	"fmt"
	"time"
)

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

	// Purpose is for Rescind's own packages, which set it on records that are no logout, such as those of a refresh. A
	// wrapper of a node must pass it on. Leave it zero, or the call may return before the record is stored, or
	// before all nodes refuse the token.
	Purpose uint8 `json:"-"`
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

type administratorKey struct{}

// AsAdministrator returns a context that marks revocations as made by an administrator. A node that has reached its
// revocation limit still accepts such revocations, up to a reserve. Use it only for authenticated administrators,
// never for a request from the holder of a token.
func AsAdministrator(ctx context.Context) context.Context {
	return context.WithValue(ctx, administratorKey{}, true)
}

type callerKey struct{}

// ForCaller returns a context that attributes a node's work to one caller, such as the subject of a token. The node
// uses it to limit each caller's share of common resources, such as the slots for requests that wait for a version.
func ForCaller(ctx context.Context, caller string) context.Context {
	return context.WithValue(ctx, callerKey{}, caller)
}

// CallerOf returns the caller that [ForCaller] stored in ctx, or "" if there is none.
func CallerOf(ctx context.Context) string {
	caller, _ := ctx.Value(callerKey{}).(string)
	return caller
}

// ByAdministrator reports whether ctx comes from AsAdministrator.
func ByAdministrator(ctx context.Context) bool {
	by, _ := ctx.Value(administratorKey{}).(bool)
	return by
}
