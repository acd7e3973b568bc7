package guard

import (
	"context"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
)

var errUserSuspended = problem.Refuse(problem.ErrSubjectSuspended, "revocation", "the user is suspended")

// Suspend refuses all tokens of a user, including those of later logins, until Reinstate is called or
// rescind.MaxSuspension has passed. It replaces the end of an earlier suspension. LogoutUser describes the errors.
func (g *Guard) Suspend(ctx context.Context, user string) error {
	return g.changeSuspension(ctx, user, logout.Target{Action: logout.Suspend})
}

// SuspendUntil is Suspend with an end, which must lie in the future, and at most rescind.MaxSuspension ahead. A later
// call replaces the end, also by an earlier one. The end is rounded up to a second if it is within 14 days, to a minute
// within a year, and else to a quarter of an hour.
//
// Afterwards the user must log in again, because the tokens that are dated up to the end stay refused. If iat has whole
// seconds, a login in the first second after the end is refused too.
func (g *Guard) SuspendUntil(ctx context.Context, user string, until time.Time) error {
	if until.IsZero() { // The node would take it for a suspension without an end.
		return &rescind.InvalidError{Field: "until", Problem: "is zero; for a ban without an end, call Suspend"}
	}
	return g.changeSuspension(ctx, user, logout.Target{Action: logout.Suspend, Until: until})
}

// Reinstate lifts the suspension of a user, whose earlier tokens stay refused. It waits as LogoutUser does. If the user
// is not suspended, it ends no token.
func (g *Guard) Reinstate(ctx context.Context, user string) error {
	return g.changeSuspension(ctx, user, logout.Target{Action: logout.Reinstate})
}

// changeSuspension suspends or reinstates a user.
//
// Of several suspensions and reinstatements of one user, the latest wins, so the node dates a new one after the latest
// that it holds. A replica whose lease has expired may lack that one, and could choose too early a date. The call of
// Check makes such a replica catch up first.
func (g *Guard) changeSuspension(ctx context.Context, user string, req logout.Target) error {
	g.node.Check(rescind.Token{})
	return g.revokeUser(ctx, user, req)
}

// UserStatus says why a user's tokens are refused. The zero value means that nothing is held against the user.
//
// A single token may be refused for other reasons: it has expired, its session was logged out, or it is older than the
// list. The error of its check names that reason.
type UserStatus struct {
	// Suspended reports that the user is banned, so that all tokens are refused.
	Suspended bool

	// Until is the end of the suspension, rounded as SuspendUntil describes. A suspension without an end has the time
	// rescind.MaxSuspension after the call of Suspend. Until is zero unless Suspended is set.
	Until time.Time

	// EndedBefore says that the tokens dated up to and including this time were ended by "log out everywhere" or a
	// former ban. An operator's logout of all users counts too. It is zero if no tokens were ended, or if the logout's
	// record has expired with them. While Suspended is set, it omits the user's earlier logouts and bans.
	EndedBefore time.Time
}

// UserStatus says from memory why a user's tokens are refused. Name the user as for Suspend. Unless that name is
// invalid, an error means that the replica cannot know, and token.Status gives 503.
//
// Like a check, UserStatus looks for records under the issuer's name and aliases, and under the user with and without a
// prefix. Records may also be under two names that only tokens contain: an iss that Config does not list, and the
// user's sub if Config.UserClaim is another claim. UserStatus finds those records only after this replica has seen such
// a token.
func (g *Guard) UserStatus(user string) (UserStatus, error) {
	if user == "" {
		return UserStatus{}, &rescind.InvalidError{Field: "user", Problem: "must not be empty"}
	}
	if g.isWholeToken(user) {
		return UserStatus{}, &rescind.InvalidError{
			Field: "user", Problem: "is a whole token; pass the user's ID, or call Check",
		}
	}

	// If the guard's issuer settings do not match the list, a ban may be stored under a name that the guard lacks.
	keeper := g.verifier.NameKeeper()
	if err := keeper.Check(context.Background()); err != nil && !keeper.MayOnlyBan(err) {
		return UserStatus{}, problem.RefuseVerdict(rescind.Unknown)
	}

	subject, err := g.verifier.Report().ExplainSubject(g.issuerName(), user)
	if err != nil {
		return UserStatus{}, err
	}
	status := UserStatus{Suspended: !subject.SuspendedUntil.IsZero(), Until: subject.SuspendedUntil}
	if subject.Logout != nil {
		status.EndedBefore = g.endedBy(subject.Logout.Record)
	}
	return status, nil
}

// endedBy returns UserStatus.EndedBefore for the record with the latest cutoff.
func (g *Guard) endedBy(record rescind.Record) time.Time {
	// The cutoff rescind.Ever belongs to a withdrawn issuer. Even its new tokens are refused until the record expires.
	if record.IssuedBefore == rescind.Ever {
		return record.ExpiresAt.Time()
	}

	// A new list also stores its start time as a logout of all users, for programs that cannot read a start time. That
	// record is nobody's logout, so UserStatus leaves it out.
	if g.node.Check(rescind.Token{IssuedAt: record.IssuedBefore}) == rescind.Predated {
		return time.Time{}
	}
	return record.IssuedBefore.Time()
}

// CheckUser returns an error that matches token.ErrSuspended if UserStatus says that the user is banned. Call it in
// your login, after the check of the password, so that a banned user gets no token and nobody else learns of the ban.
// token.Status gives 401 for a ban, and 503 while the node cannot decide.
func (g *Guard) CheckUser(user string) error {
	status, err := g.UserStatus(user)
	if status.Suspended {
		return errUserSuspended
	}
	return err
}
