package logout

import (
	"context"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/retry"
	"rescind/internal/rules"
)

// maxLoginWait is how far ahead the second after a logout's cutoff can begin. A later cutoff belongs to another
// decision, such as a newer suspension, and waiting would not let the user log in.
const maxLoginWait = rescind.MaxClockSkew + 2*time.Second

// NextLogin returns the earliest time at which a new token is dated after cutoff, even if its iat is rounded down to a
// second.
func NextLogin(cutoff time.Time) time.Time { return cutoff.Truncate(time.Second).Add(time.Second) }

// nextLoginOf is NextLogin for a subject of the given issuer. It is the next millisecond if the settings say that the
// issuer dates its tokens that precisely.
func (s *Service) nextLoginOf(issuer string, cutoff time.Time) time.Time {
	if s.verifier != nil {
		if status, _ := s.verifier.Issuer(issuer); status.IssuedAtPrecision == time.Millisecond {
			return cutoff.Add(time.Millisecond)
		}
	}
	return NextLogin(cutoff)
}

// SetOwnIssuer tells s the name of the node's own issuer. That issuer dates each login after the subject's logouts, so
// a backend's logout of one of its subjects need not wait for the next second.
func SetOwnIssuer(s *Service, issuer string) { s.ownIssuer = issuer }

// loginWait returns how long the answer to req may be delayed for the subject's next login.
//
// A backend or an administrator waits for as long as a guard's caller does. Some requests do not wait, because their
// senders deliver many in a row and mint no token afterwards: those are the lines of a [Batch], which waits once at its
// end, and a provider's events and logout tokens.
func (s *Service) loginWait(ctx context.Context, req Request) time.Duration {
	switch {
	case s.AwaitNextLogin:
		return maxLoginWait
	case req.AwaitNextLogin, req.Protocol == GlobalRevocation: // A proxy or a provider would time out.
		return time.Second + time.Millisecond // A cutoff is rounded up to a millisecond.
	case req.Remote == "", req.ByToken, req.Issuer == s.ownIssuer, rules.IsImport(ctx), req.Origin.Issuer != "":
		return 0
	}
	return maxLoginWait
}

// awaitNextLogin waits until the time nextLogin, unless that takes longer than limit.
func awaitNextLogin(ctx context.Context, nextLogin time.Time, limit time.Duration) error {
	wait := time.Until(nextLogin)
	if wait <= 0 || wait > limit || retry.Pause(ctx, wait) {
		return nil
	}
	return fmt.Errorf("the change is stored, but a token that is minted now would be refused: %w", context.Cause(ctx))
}
