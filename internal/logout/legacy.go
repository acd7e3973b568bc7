package logout

import (
	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// earlierCopy returns the key of the copy of a user's suspension, if there is one. Up to release 0.14, a script without
// a name stored each suspension under the application's name and under the default name. Both end within one call's
// time of each other.
func (s *Service) earlierCopy(user rescind.Key) (_ rescind.Key, hasCopy bool) {
	copied := user
	copied.Issuer = recordfmt.GuardIssuer
	end, isSuspended := s.Node.SuspendedUntil(user.Issuer, user.ID)
	copyEnd, hasCopy := s.Node.SuspendedUntil(copied.Issuer, copied.ID)
	return copied, isSuspended && hasCopy && copied != user && end.Sub(copyEnd).Abs() <= DefaultAckTimeout
}
