package guard

import (
	"cmp"
	"errors"
	"strings"

	"rescind/internal/base/problem"
	"rescind/token"
)

// adviceFor returns what the developer must change, in the tokens or in Config, so that the refused token passes. If
// the refusal has several causes, problem.Also separates their advice.
func adviceFor(refusal *token.Error) string {
	firstAdvice, rest, hasMore := strings.Cut(refusal.Advice, problem.Also)
	if !hasMore {
		return adviceForOne(refusal)
	}

	first := *refusal
	first.Advice = firstAdvice
	return adviceForOne(&first) + problem.Also + settingRenamer.Replace(rest)
}

// adviceForOne is adviceFor for a refusal with a single cause.
func adviceForOne(refusal *token.Error) string {
	const ownParser = "verify such tokens yourself, and call CheckClaims (guard.Config.OwnParser)"
	const oldRefreshSecret = "list an old RefreshSecret in guard.Config.Issuer.RefreshSecrets, because OtherSecrets " +
		"would make its tokens access tokens"
	is := func(target error) bool { return errors.Is(refusal, target) }

	switch {
	case is(errOptions), is(token.ErrLifetime) && strings.Contains(refusal.Advice, "store.empty-until"):
		return refusal.Advice
	case is(token.ErrLifetime) && strings.Contains(refusal.Advice, "access-lifetime"):
		return "a token without iat must not outlive guard.Config.Issuer.AccessLifetime, which defaults to " +
			"guard.Config.Lifetime; if such tokens have several lifetimes, leave guard.Config.Issuer.AccessLifetime " +
			`out, set Lifetime to the longest, add iat to new tokens, and list "iat" in guard.Config.AllowMissing`
	case is(token.ErrLifetime):
		return "set guard.Config.Lifetime to the longest life of any token, plus any Issuer.RefreshWindow, and give a " +
			"renewed token a new iat; a token that lacks iat must not outlive Issuer.AccessLifetime or " +
			"Issuer.RefreshLifetime either"
	case is(token.ErrAlgorithm):
		return "list the algorithm in guard.Config.Issuer.Algorithms if that is set; HS384 needs a " +
			"guard.Config.Secret of at least 48 bytes, and HS512 needs a guard.Config.Secret of at least 64 bytes"
	case is(token.ErrSignature):
		return "if you sign with several secrets, set guard.Config.RefreshSecret or OtherSecrets; " + oldRefreshSecret +
			"; with a key for each user, " + ownParser
	case is(token.ErrAudience):
		return "if this service is to accept or log out such tokens, list all their audiences in " +
			"guard.Config.Issuer.Audience, and put token.RequireAudience with its own audience on its routes " +
			"(Guard.Middleware), or they will accept the other services' tokens"
	case is(token.ErrNotYetValid), is(token.ErrIssuedInFuture) && refusal.Advice == "":
		return "write " + refusal.Claim + " in seconds since 1970, and check the clock of the machine that signs"
	case refusal.Reason == problem.RefreshForAccess:
		return "send the access token; a refresh route calls Guard.CheckRefresh or Guard.Rotate"
	case refusal.Reason == problem.AccessForRefresh:
		return `mark refresh tokens with "token_type": "refresh", or sign them with guard.Config.RefreshSecret; ` +
			oldRefreshSecret + "; if you renew the access token itself, set guard.Config.Issuer.RefreshWindow"
	case is(token.ErrType):
		return "see " + refusal.Claim + ": " +
			settingRenamer.Replace(cmp.Or(refusal.Advice, "list the typ of access tokens in guard.Config.Issuer.Types"))
	case is(token.ErrHolder):
		return "remove cnf, or set guard.Config.Issuer.SenderConstrained"
	case is(token.ErrClaims), is(token.ErrTooLarge), refusal.Check == "header":
		return settingRenamer.Replace(cmp.Or(refusal.Advice, "change the tokens")) + "; or " + ownParser
	}
	return settingRenamer.Replace(refusal.Advice)
}

// advise returns err with the advice of adviceFor in place of its own. It changes a copy, because checks share their
// errors.
func advise(err error) error {
	refusal, ok := err.(*token.Error) // A wrapped refusal stays as it is, because its wrapper may decide the status.
	if !ok {
		return err
	}
	if advice := adviceFor(refusal); advice != refusal.Advice {
		advised := *refusal
		advised.Advice = advice
		return &advised
	}
	return err
}
