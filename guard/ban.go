package guard

import (
	"context"

	"rescind"
	"rescind/internal/base/problem"
)

var errUserSuspended = problem.Refuse(problem.ErrSubjectSuspended, "revocation", "the user is suspended")

// CheckUser returns an error that matches token.ErrSuspended if the user is banned. Call it in your login, after the
// check of the password, so that a banned user gets no token and nobody else learns of the ban. Name the user as for
// Suspend. token.Status gives 401 for a ban, and 503 while the node cannot decide.
//
// CheckUser answers from memory. Like a check, it looks under the issuer's name and aliases, and under the user with
// and without a prefix. Two further names stand only in tokens, so it knows them once this replica has seen such a
// token: an iss that Config does not name, and a sub beside Config.UserClaim.
func (g *Guard) CheckUser(user string) error {
	if user == "" {
		return &rescind.InvalidError{Field: "user", Problem: "must not be empty"}
	}
	if g.isWholeToken(user) {
		return &rescind.InvalidError{Field: "user", Problem: "is a whole token; pass the user's ID, or call Check"}
	}

	keeper := g.verifier.NameKeeper()
	if err := keeper.Check(context.Background()); err != nil && !keeper.MayOnlyBan(err) { // It may lack a ban's name.
		return problem.RefuseVerdict(rescind.Unknown)
	}

	status, err := g.verifier.Report().ExplainSubject(g.issuerName(), user)
	if err != nil {
		return err
	}
	if !status.SuspendedUntil.IsZero() {
		return errUserSuspended
	}
	return nil
}
