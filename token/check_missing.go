package token

// This file refuses the tokens that need a missing claim or a missing setting. One refusal names all that a token
// needs, so that a team does not learn of one setting in each rollout.

import (
	"errors"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/base/defaults"
	"rescind/internal/base/problem"
)

// need is a reason to refuse a token that a setting would cure.
type need struct {
	check, claim, reason string
	cure, guardCure      string // in the names of a settings file, and in those of guard.Config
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

// errNoClaim marks a token that lacks claims. refuseNeedy replaces it by a refusal that names them.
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

// IsOfMachine reports whether v is an access token that names a client, and neither a session nor a user. Many issuers
// repeat the client in sub, where Auth0 appends "@clients".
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

// checkAudienceIsSet refuses a token that has an audience, if the settings name none to compare it with.
func (v *Verifier) checkAudienceIsSet(a *signedToken, r *verifyOptions, now rescind.Millis) error {
	if len(a.issuer.Audience) > 0 || a.passesAudience(r) {
		return nil
	}
	return v.refuseNeedy(a, append(a.missingClaims(), needAudience), v.findEnding(a, r, now))
}

// checkNeededClaims refuses a token that lacks a claim which logouts need, or that VerifierConfig.Admit has refused.
// Such a token can still log out, and can stand beside a request's own token.
func (v *Verifier) checkNeededClaims(a *signedToken, r *verifyOptions, now rescind.Millis) error {
	if a.refusal == nil || r.purpose.rules().ignoresList || r.purpose == forOtherToken {
		return nil
	}

	listed := v.checkNotEnded(a, r, now)
	switch {
	case a.refusal == errNoClaim:
		return v.refuseNeedy(a, a.missingClaims(), listed)
	case listed != nil:
		return listed
	}
	return a.refusal
}

// refuseNeedy returns and logs the refusal of a token that has these needs. Its status is 503, because the client must
// keep a token that a setting would cure. listed is the list's refusal, or nil. That refusal prevails if the token has
// certainly ended, because the client must then log in again.
func (v *Verifier) refuseNeedy(a *signedToken, needs []*need, listed error) error {
	isInDoubt := !isRefusal(listed) || !a.hasIat && v.restsOnDate(a, listed)
	if !isInDoubt && !errors.Is(listed, ErrPredated) {
		return listed
	}

	reason, advice := v.describeNeeds(needs)
	refusal := &Error{Check: needs[0].check, Claim: needs[0].claim, Reason: reason, Advice: advice, Err: ErrNotReady}
	if predated, ok := errors.AsType[*Error](listed); ok && !isInDoubt {
		refusal = new(*predated)
		refusal.Advice = adviceOfListStart + problem.Also + reason + "; " + advice
	} else if v.isBeforeListStart(a) {
		refusal.Advice += problem.Also + adviceOfListStart
	}

	v.reportNeeds(a, refusal)
	return refusal
}

// withNeeds returns err, the refusal of a token's lifetime, with advice on all else that the token needs.
func (v *Verifier) withNeeds(err error, a *signedToken, r *verifyOptions) error {
	if r.purpose.rules().ignoresList { // A logout takes a token that lacks claims.
		return err
	}

	needs := a.missingClaims()
	if !a.passesAudience(r) {
		needs = append(needs, needAudience)
	}

	var more string
	if len(needs) > 0 {
		reason, advice := v.describeNeeds(needs)
		more += problem.Also + reason + "; " + advice
	}
	if v.isBeforeListStart(a) {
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

func (v *Verifier) isBeforeListStart(a *signedToken) bool {
	checker := v.config.Checker
	return checker != nil && checker.Check(rescind.Token{IssuedAt: a.listedAt()}) == rescind.Predated
}

// restsOnDate reports whether the list refuses a only because of its time of issue.
func (v *Verifier) restsOnDate(a *signedToken, listed error) bool {
	if listed != errRevoked {
		return errors.Is(listed, ErrPredated)
	}
	withoutUser := a.Token
	withoutUser.Subject = ""
	return a.verdictOf(v.config.Checker, &withoutUser) != rescind.Revoked
}
