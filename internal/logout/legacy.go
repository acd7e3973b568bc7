package logout

import (
	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// earlierCopy finds a duplicate of the user's suspension, which must be lifted or replaced together with it.
//
// Up to release 0.14, a script without an issuer name stored each suspension twice: under the application's name, and
// under the default name. A suspension under the default name counts as such a duplicate if the two end at nearly the
// same time. Otherwise it may belong to another application.
func (s *Service) earlierCopy(user rescind.Key) (_ rescind.Key, hasCopy bool) {
	copied := user
	copied.Issuer = recordfmt.GuardIssuer
	end, isSuspended := s.Node.SuspendedUntil(user.Issuer, user.ID)
	copyEnd, hasCopy := s.Node.SuspendedUntil(copied.Issuer, copied.ID)
	return copied, isSuspended && hasCopy && copied != user && end.Sub(copyEnd).Abs() <= DefaultAckTimeout
}
