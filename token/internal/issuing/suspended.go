package issuing

import (
	"rescind/internal/problem"
	"rescind/token/internal/names"
)

// checkSuspended returns an error that matches rescind.ErrSuspended if subject is suspended.
func (i *Issuer) checkSuspended(subject string) error {
	if _, suspended := names.SuspendedUntil(i.Config.Checker, i.Config.Issuer, subject); suspended {
		return i.tokens.Refuse(problem.ErrSubjectSuspended, "revocation", "the subject is suspended")
	}
	return nil
}
