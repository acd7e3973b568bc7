package guard

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strings"

	"rescind/internal/base/problem"
	"rescind/token"
)

// inFields replaces the names of the server's settings by the fields of Config.
var inFields = func() *strings.Replacer {
	pairs := []string{
		"the issuer's subject-claim (in Go, TrustedIssuer.SubjectClaim or guard.Config.UserClaim)", "guard.Config.UserClaim",
		"the issuer's subject-claim", "guard.Config.UserClaim",
		"the issuer's session-claim", "guard.Config.Issuer.SessionClaim",
		"hs256-more-secret-files (OtherSecrets in Go)", "guard.Config.OtherSecrets",
		" in tokens.issuers", "",
		"tokens.issuers", "guard.Config.Issuer",
		"tokens.max-lifetime", "guard.Config.Lifetime",
		"subject-claim", "guard.Config.UserClaim",
	}
	for field := range reflect.TypeFor[token.TrustedIssuer]().Fields() {
		setting := field.Tag.Get("yaml")
		hasSeveralWords := strings.Index(setting, "-") > 0 // Names of one word are ordinary words too.
		if hasSeveralWords {
			pairs = append(pairs, setting, "guard.Config.Issuer."+field.Name)
		}
	}
	return strings.NewReplacer(pairs...)
}()

// placesInFields replaces the advice for a token in a place that is not read. That advice names the server's settings,
// with which a guard does not start.
var placesInFields = strings.NewReplacer(
	"add it to checks.token-schemes, or in Go to FromAuthorization",
	`list your clients' schemes in guard.Config.TokenFrom, as in token.FromAuthorization("Token", "Bearer")`,
	"add it to checks.token-schemes, or in Go to Schemes", "add it to token.Schemes in guard.Config.TokenFrom",
	"add Authorization to checks.token-headers, or in Go to TokenFrom with FromHeader",
	`add token.FromHeader("Authorization") to guard.Config.TokenFrom`,
	"add it to checks.token-headers, or in Go to TokenFrom", "add token.FromHeader to guard.Config.TokenFrom",
	"name it in checks.token-cookie, or in Go add it to TokenFrom", "add token.FromCookie to guard.Config.TokenFrom",
	"name it in checks.token-query, or in Go add it to TokenFrom", "add token.FromQuery to guard.Config.TokenFrom",
)

// errorInFields applies inFields to the text of an error.
type errorInFields struct{ error }

func (e errorInFields) Error() string { return inFields.Replace(e.error.Error()) }
func (e errorInFields) Unwrap() error { return e.error }

// logInFields applies inFields to the messages and advice in the verifier's log.
type logInFields struct{ slog.Handler }

func (h logInFields) Handle(ctx context.Context, r slog.Record) error {
	out := slog.NewRecord(r.Time, r.Level, inFields.Replace(r.Message), r.PC)
	for attr := range r.Attrs {
		if attr.Key == "cause" || attr.Key == "advice" {
			attr.Value = slog.StringValue(inFields.Replace(attr.Value.String()))
		}
		out.AddAttrs(attr)
	}
	return h.Handler.Handle(ctx, out)
}

func (h logInFields) WithAttrs(attrs []slog.Attr) slog.Handler {
	return logInFields{Handler: h.Handler.WithAttrs(attrs)}
}

// warningsInFields applies inFields to the results of a verifier's method.
func warningsInFields[T any](find func(string, T) []string) func(string, T) []string {
	return func(issuer string, of T) (warnings []string) {
		for _, warning := range find(issuer, of) {
			warnings = append(warnings, inFields.Replace(warning))
		}
		return warnings
	}
}

// adviceFor returns the changes of the tokens or of Config that cure a refusal.
func adviceFor(refusal *token.Error) string {
	firstAdvice, rest, hasMore := strings.Cut(refusal.Advice, problem.Also)
	if !hasMore {
		return adviceForOne(refusal)
	}

	first := *refusal
	first.Advice = firstAdvice
	return adviceForOne(&first) + problem.Also + inFields.Replace(rest)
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
			inFields.Replace(cmp.Or(refusal.Advice, "list the typ of access tokens in guard.Config.Issuer.Types"))
	case is(token.ErrHolder):
		return "remove cnf, or set guard.Config.Issuer.SenderConstrained"
	case is(token.ErrClaims), is(token.ErrTooLarge), refusal.Check == "header":
		return inFields.Replace(cmp.Or(refusal.Advice, "change the tokens")) + "; or " + ownParser
	}
	return inFields.Replace(refusal.Advice)
}

// advise returns err with the advice of adviceFor.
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
