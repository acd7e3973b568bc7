package token

// This file refuses a token that lacks a claim which logouts depend on, or whose issuer has no audience configured.
// The refusal lists all of these problems at once. Otherwise an operator would discover one more with each deployment.

import (
	"errors"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/base/defaults"
	"rescind/internal/base/problem"
)

// need describes one problem that a change of the settings, or of the issuer's tokens, would fix.
type need struct {
	check, claim, reason string
	cure, guardCure      string // the advice, worded for a settings file and for guard.Config
}

var (
	needUser = &need{
		check: "claims", claim: "sub", reason: "the token names no user, so a ban would miss it",
		cure:      "set subject-claim to the claim that names the user, or add sub to allow-missing",
		guardCure: `set guard.Config.UserClaim to the claim that names the user, or add "sub" to guard.Config.AllowMissing`,
	}
	needIat = &need{
		check: "claims", claim: "iat", reason: "the token has no iat, so a logout cannot tell its age",
		cure: "add iat to the tokens, set access-lifetime if they all last equally long, or add iat to allow-missing",
		guardCure: "add iat to the tokens, set guard.Config.Issuer.AccessLifetime if they all last equally long, " +
			`or add "iat" to guard.Config.AllowMissing`,
	}
	needRefreshIat = &need{
		check: "claims", claim: "iat", reason: "the refresh token has no iat, so a logout cannot tell its age",
		cure: "add iat to the refresh tokens, or add iat to allow-missing",
		guardCure: "add iat to the refresh tokens, set guard.Config.Issuer.RefreshLifetime if they all last equally " +
			`long, or add "iat" to guard.Config.AllowMissing`,
	}
	needSession = &need{
		check: "claims", claim: "sid",
		reason:    "the refresh token has no sid, so the logout of its access token would miss it",
		cure:      "give all tokens of a login the same random sid, set session-claim, or add sid to allow-missing",
		guardCure: `give all tokens of a login the same random sid, or add "sid" to guard.Config.AllowMissing`,
	}
	needAudience = &need{
		check: "audience", claim: "aud",
		reason: "the token has aud, but its issuer has no audience here; set audience, or allow-any-audience",
		cure: "list this service's aud in the issuer's audience, or set allow-any-audience if the tokens for every API " +
			"may pass (in Go, TrustedIssuer.Audience or AllowAnyAudience)",
		guardCure: "list this service's aud in guard.Config.Issuer.Audience, or set guard.Config.Issuer.AllowAnyAudience " +
			"if the tokens for every API may pass",
	}
)

const adviceOfListStart = "the token counts as older than the revocation list; only at a first deployment, set " +
	"store.empty-until (RESCIND_STORE_EMPTY_UNTIL) to a time after the rollout"

// errNoClaim marks a token that lacks claims. refuseWithNeeds replaces it by a refusal that names them.
var errNoClaim = refuse(ErrNotReady, "claims", "the token lacks a claim that a logout needs")

// missingClaims returns a need for each claim that signed lacks and its issuer requires.
func (signed *signedToken) missingClaims() (needs []*need) {
	isAccess, isRefresh := signed.isAccessToken(), signed.Type == TypeRefresh
	requires := func(claim string) bool { return slices.Contains(signed.issuer.RefuseMissing, claim) }

	if (isAccess || isRefresh) && signed.Token.Subject == "" && requires("sub") && !signed.IsOfMachine() {
		needs = append(needs, needUser)
	}
	if isAccess && !signed.hasIat && requires("iat") {
		needs = append(needs, needIat)
	}
	if isRefresh && !signed.hasIat && requires(defaults.RefreshIat) {
		needs = append(needs, needRefreshIat)
	}
	if isRefresh && signed.Token.Session == "" && requires("sid") {
		needs = append(needs, needSession)
	}
	return needs
}

// IsOfMachine reports whether v is a machine's access token, as from the client credentials grant: it names a client,
// but neither a session nor a user. A sub that repeats the client ID names no user, even with the suffix "@clients"
// that Auth0 appends.
func (v *Verified) IsOfMachine() bool {
	t := &v.Token
	if t.ClientID == "" || t.Session != "" || v.Type == TypeRefresh {
		return false
	}
	if t.Subject == "" {
		return v.likelyUser() == ""
	}
	return strings.TrimSuffix(t.Subject, "@clients") == t.ClientID
}

// checkAudienceIsSet refuses a token that has aud if its issuer has no Audience to compare it with.
func (v *Verifier) checkAudienceIsSet(signed *signedToken, opts *verifyOptions, now rescind.Millis) error {
	if len(signed.issuer.Audience) > 0 || signed.passesAudience(opts) {
		return nil
	}
	return v.refuseWithNeeds(signed, append(signed.missingClaims(), needAudience), v.checkLists(signed, opts, now))
}

// checkNeededClaims refuses a token that lacks a claim which logouts need, or that VerifierConfig.Admit has refused. It
// does not apply to a purpose that skips the revocation list, such as a logout, or to a request's second token.
func (v *Verifier) checkNeededClaims(signed *signedToken, opts *verifyOptions, now rescind.Millis) error {
	if signed.refusal == nil || opts.purpose.rules().ignoresList || opts.purpose == forOtherToken {
		return nil
	}

	listErr := v.checkListsAndNoteClock(signed, opts, now)
	switch {
	case signed.refusal == errNoClaim:
		return v.refuseWithNeeds(signed, signed.missingClaims(), listErr)
	case listErr != nil:
		return listErr
	}
	return signed.refusal
}

// refuseWithNeeds returns the error for a token that has these needs. listErr is the result of checkLists.
//
// If the token is certainly revoked, the error is listErr, because the client must log in again whatever the settings
// say. If the token certainly predates the list, the error is listErr with advice on the needs. Otherwise the error
// matches ErrNotReady (503), so that the client keeps a token that the right settings would accept. The last two errors
// are logged.
func (v *Verifier) refuseWithNeeds(signed *signedToken, needs []*need, listErr error) error {
	// Without iat the time of issue is only an estimate, so a refusal that depends on that time is not certain.
	isCertain := isRefusal(listErr) && (signed.hasIat || !v.isRefusedOnlyByDate(signed, listErr))
	if isCertain && !errors.Is(listErr, ErrPredated) {
		return listErr
	}

	reason, advice := v.describeNeeds(needs)
	refusal := &Error{Check: needs[0].check, Claim: needs[0].claim, Reason: reason, Advice: advice, Err: ErrNotReady}
	if predated, ok := errors.AsType[*Error](listErr); ok && isCertain {
		refusal = new(*predated)
		refusal.Advice = adviceOfListStart + problem.Also + reason + "; " + advice
	} else if v.isBeforeListStart(signed) {
		refusal.Advice += problem.Also + adviceOfListStart
	}

	v.reportNeeds(signed, refusal)
	return refusal
}

// withNeeds returns err, an error from checkLifetime, with added advice on the token's other problems.
func (v *Verifier) withNeeds(err error, signed *signedToken, opts *verifyOptions) error {
	if opts.purpose.rules().ignoresList { // A logout takes a token that lacks claims.
		return err
	}

	needs := signed.missingClaims()
	if !signed.passesAudience(opts) {
		needs = append(needs, needAudience)
	}

	var more string
	if len(needs) > 0 {
		reason, advice := v.describeNeeds(needs)
		more += problem.Also + reason + "; " + advice
	}
	if v.isBeforeListStart(signed) {
		more += problem.Also + adviceOfListStart
	}

	refusal, ok := err.(*Error)
	if !ok || more == "" {
		return err
	}
	refusal = new(*refusal)
	refusal.Advice += more
	return refusal
}

// describeNeeds joins the reasons and the cures of needs.
func (v *Verifier) describeNeeds(needs []*need) (reason, advice string) {
	isGuard := v.config.Guard != nil
	var reasons, cures []string
	for _, n := range needs {
		reasons = append(reasons, n.reason)
		if isGuard {
			cures = append(cures, n.guardCure)
		} else {
			cures = append(cures, n.cure)
		}
	}
	return strings.Join(reasons, "; "), strings.Join(cures, problem.Also)
}

// isBeforeListStart reports whether the token counts as issued before the revocation list was started.
func (v *Verifier) isBeforeListStart(signed *signedToken) bool {
	checker := v.config.Checker
	return checker != nil && checker.Check(rescind.Token{IssuedAt: signed.listedAt()}) == rescind.Predated
}

// isRefusedOnlyByDate reports whether listErr depends on the token's time of issue. That is so if the token predates
// the list, or if it is no longer revoked once its subject is left out, as after a "log out everywhere".
func (v *Verifier) isRefusedOnlyByDate(signed *signedToken, listErr error) bool {
	if listErr != errRevoked {
		return errors.Is(listErr, ErrPredated)
	}
	withoutUser := signed.Token
	withoutUser.Subject = ""
	return signed.verdictOf(v.config.Checker, &withoutUser) != rescind.Revoked
}
