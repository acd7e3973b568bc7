package guard

// This file logs out a user whom the application names by ID. No token proves that the ID is right, so the file also
// has the checks of such IDs, which LogoutSession and the bans share.

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"rescind"
	"rescind/internal/base/userfile"
	"rescind/internal/logout"
	"rescind/internal/tokens/sessiontoken"
	"rescind/token"
)

// LogoutUser ends all tokens of a user, for example after a change of the password. Pass a numeric user in decimal.
//
// The claim iat has whole seconds, so a token minted in the second of the logout is refused too. LogoutUser therefore
// waits until that second is over. Run the user's next login after it returns, with its check of the password. The
// wait is only a millisecond in two cases:
//
//   - Config.Issuer.IssuedAtPrecision is time.Millisecond, which says that your tokens' times have milliseconds.
//   - ctx carries a token that package sessions has issued to this user, as behind Protect. Start the next session
//     with that package too, because a token with whole seconds would be refused.
//
// If clocks differ, the wait can take up to 32 seconds. A single token whose iat is in the future prolongs the wait for
// every user. A replica whose clock is behind prolongs it too, by at most a second.
//
// LogoutUser returns no error if ctx ends during that wait. A deadline does not shorten the wait to less than a second.
// Cancelling ctx ends the wait at once, unless a logout has cancelled ctx, as happens behind token.EndWithToken. After
// a shortened wait, a token that is minted at once may be refused.
//
// LogoutUser, Suspend, SuspendUntil and Reinstate store their record, but return an error if it visibly matches no
// token:
//
//   - The guard has seen users' tokens, and none had Config.UserClaim. Config.AllowMissing says which tokens are
//     a machine's. If UserClaim is "sub", every token without sub counts as a machine's.
//   - The user was wrongly formatted, as in 1.234567e+06 or "42\n", and the guard has seen no token with such a user.
//     An ID like 0x1a2b3c4d5e counts as a printed pointer only if the tokens' users are numbers, UUIDs or email
//     addresses.
//   - The guard has seen refresh tokens that lack the claim, and cannot tell which are the user's. Reinstate is exempt.
//
// They store nothing, and return an error, if the list's other programs would not look the record up. Give all programs
// of an application the same Config; see docs/library/names.md.
//
// These four methods use the administrators' reserve, so they work on a full list.
func (g *Guard) LogoutUser(ctx context.Context, user string) error {
	return g.revokeUser(ctx, user, logout.Target{Action: logout.Revoke})
}

// revokeUser logs out, suspends or reinstates a user, as req.Action says. After it has stored the record, it returns an
// error if the tokens seen so far show that the record matches none, or misses refresh tokens.
func (g *Guard) revokeUser(ctx context.Context, user string, req logout.Target) error {
	if user == "" {
		return &rescind.InvalidError{Field: "user", Problem: "must not be empty"}
	}
	if err := g.checkNotAToken(user); err != nil {
		return err
	}

	key := rescind.Key{Scope: rescind.ScopeSub, Issuer: g.issuer.Get().Issuer, ID: user}

	// Refresh tokens may name the user only by a different sub, which then needs a record too.
	companions, reachesRefreshTokens := g.verifier.Planner().UserCompanions(key)
	req.Key = key
	req.Before = companions
	req.IsBySession = hasSessionOf(ctx, key)
	if err := g.revokeByName(rescind.AsAdministrator(ctx), req); err != nil {
		return err
	}
	if err := g.checkMatch("user", key); err != nil {
		return err
	}

	if !reachesRefreshTokens && req.Action != logout.Reinstate {
		return &rescind.InvalidError{Field: "user", Problem: fmt.Sprintf("may still refresh: the access tokens have "+
			"ended, but refresh tokens lack the claim %s; add it to them, or correct guard.Config.UserClaim",
			cmp.Or(g.issuer.Get().SubjectClaim, "sub"))}
	}
	return nil
}

// hasSessionOf reports whether ctx carries a token that package sessions has issued to the user.
func hasSessionOf(ctx context.Context, user rescind.Key) bool {
	caller, ok := token.FromContext(ctx)
	isUser := ok && caller.Token.Issuer == user.Issuer && caller.Token.Subject == user.ID
	return isUser && caller.Claim(sessiontoken.LoginClaim) != nil
}

// revokeByName carries out a request that names a user or a session.
func (g *Guard) revokeByName(ctx context.Context, req logout.Target) error {
	out, err := g.logouts.Revoke(ctx, req, fromApplication, logout.Wait{})
	return g.logoutError(ctx, out, err)
}

// checkMatch returns an error if the tokens so far show that the record under key, which is already stored, matches
// none. field names the parameter that holds key.ID.
func (g *Guard) checkMatch(field string, key rescind.Key) error {
	err := g.verifier.Report().CheckMatch(key)
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok {
		return &rescind.InvalidError{Field: field, Problem: settingRenamer.Replace(invalid.Problem)}
	}
	return err
}

// checkUserID returns an error if the application has passed a wrongly formatted value or a token in place of a user.
func (g *Guard) checkUserID(user string) error {
	key := rescind.Key{Scope: rescind.ScopeSub, Issuer: g.issuer.Get().Issuer, ID: user}
	if flaw := g.verifier.Report().Misprint(key); flaw != "" {
		return &rescind.InvalidError{Field: "user", Problem: flaw}
	}
	return g.checkNotAToken(user)
}

// checkNotAToken returns an error if the application has passed one of its tokens in place of a user.
func (g *Guard) checkNotAToken(user string) error {
	if g.isWholeToken(user) {
		return &rescind.InvalidError{Field: "user", Problem: "is a whole token; pass the user's ID, or call LogoutToken"}
	}
	return nil
}

// isWholeToken reports whether the application has passed one of its tokens in place of an identifier.
func (g *Guard) isWholeToken(id string) bool {
	if sessiontoken.IsRefreshToken(id) {
		return true
	}

	_, err := g.verifier.VerifyToRevoke(userfile.Token(id), token.Inspection{
		AllowExpired: true,
		Types:        []string{token.TypeRefresh, token.TypeOneTime},
		AnyAudience:  true,
	})
	return err == nil
}
