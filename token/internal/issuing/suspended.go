package issuing

import (
	"rescind/internal/problem"
	"rescind/token/internal/checkers"
)

// checkSuspended returns an error that matches rescind.ErrSuspended if subject is suspended.
func (i *Issuer) checkSuspended(subject string) error {
	if _, suspended := checkers.SuspendedUntil(i.Config.Checker, i.Config.Issuer, subject); suspended {
		return problem.Refuse(problem.ErrSubjectSuspended, "revocation", "the subject is suspended")
	}
	return nil
}
