package guard

// Package token writes its errors, warnings and log messages for the server, so they name the settings of the server's
// YAML file, such as subject-claim. An application has a Config instead. This file rewrites those texts to name its
// fields, such as guard.Config.UserClaim.

import (
	"context"
	"log/slog"
	"reflect"
	"strings"

	"rescind/token"
)

// settingRenamer replaces the names of the server's settings by the fields of Config. An earlier pair takes precedence,
// so a phrase must precede a shorter one with the same beginning.
var settingRenamer = func() *strings.Replacer {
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
		hasSeveralWords := strings.Index(setting, "-") > 0 // A name like "audience" also occurs as a plain word.
		if hasSeveralWords {
			pairs = append(pairs, setting, "guard.Config.Issuer."+field.Name)
		}
	}
	return strings.NewReplacer(pairs...)
}()

// placeRenamer rewrites the advice for a request whose token is in a header, cookie or parameter that the guard does
// not read. The original advice names the server's settings checks.token-*, and a guard refuses to start with those.
var placeRenamer = strings.NewReplacer(
	"add it to checks.token-schemes, or in Go to FromAuthorization",
	`list your clients' schemes in guard.Config.TokenFrom, as in token.FromAuthorization("Token", "Bearer")`,
	"add it to checks.token-schemes, or in Go to Schemes", "add it to token.Schemes in guard.Config.TokenFrom",
	"add Authorization to checks.token-headers, or in Go to TokenFrom with FromHeader",
	`add token.FromHeader("Authorization") to guard.Config.TokenFrom`,
	"add it to checks.token-headers, or in Go to TokenFrom", "add token.FromHeader to guard.Config.TokenFrom",
	"name it in checks.token-cookie, or in Go add it to TokenFrom", "add token.FromCookie to guard.Config.TokenFrom",
	"name it in checks.token-query, or in Go add it to TokenFrom", "add token.FromQuery to guard.Config.TokenFrom",
)

// renamedError applies settingRenamer to the text of an error.
type renamedError struct{ error }

func (e renamedError) Error() string { return settingRenamer.Replace(e.error.Error()) }
func (e renamedError) Unwrap() error { return e.error }

// renamingHandler applies settingRenamer to the messages and advice in the verifier's log.
type renamingHandler struct{ slog.Handler }

func (h renamingHandler) Handle(ctx context.Context, r slog.Record) error {
	out := slog.NewRecord(r.Time, r.Level, settingRenamer.Replace(r.Message), r.PC)
	for attr := range r.Attrs {
		if attr.Key == "cause" || attr.Key == "advice" {
			attr.Value = slog.StringValue(settingRenamer.Replace(attr.Value.String()))
		}
		out.AddAttrs(attr)
	}
	return h.Handler.Handle(ctx, out)
}

func (h renamingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return renamingHandler{Handler: h.Handler.WithAttrs(attrs)}
}

// renameInWarnings wraps find, a method of the verifier, so that its warnings pass through settingRenamer.
func renameInWarnings[T any](find func(string, T) []string) func(string, T) []string {
	return func(issuer string, of T) (warnings []string) {
		for _, warning := range find(issuer, of) {
			warnings = append(warnings, settingRenamer.Replace(warning))
		}
		return warnings
	}
}
