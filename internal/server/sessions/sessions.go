// Package sessions implements the endpoints that start, refresh and end sessions, for programs in any language. It
// also issues and consumes one-time tokens, and notifies backends when a token stops being valid.
//
// This package is not for applications, which use [rescind/guard].
//
// The package guarantees:
//   - A refresh token is consumed only after the caller is verified as the client that it was issued to. A refused
//     client therefore loses nothing, and a thief without the client's secret cannot end the session.
//   - A stale node still lets users log out.
//   - A one-time token that is presented for the wrong purpose is not consumed.
package sessions

import (
	"context"
	"errors"
	"net/url"
	"slices"

	"rescind/internal/base/problem"
	"rescind/internal/server/oauth"
	"rescind/token"
	"rescind/token/issuer"
)

// Parameters of a token request.
const (
	RefreshToken = "refresh_token"
)

// Grant processes the form of a refresh request (RFC 6749 section 6). The form's scope and resource (RFC 8707)
// override those in o. An error comes from [issuer.Issuer.RefreshWith], or is a *problem.Error.
func Grant(ctx context.Context, i *issuer.Issuer, form url.Values, o issuer.RefreshOptions) (issuer.Pair, error) {
	switch {
	case form.Get("grant_type") != RefreshToken:
		return issuer.Pair{}, &problem.Error{Kind: problem.GrantType, Detail: problem.GrantType.Detail}
	case form.Get(RefreshToken) == "":
		return issuer.Pair{}, &problem.Error{Kind: problem.Malformed, Detail: "the parameter refresh_token is missing"}
	}
	o.Scope = form.Get("scope")
	o.Audience = slices.DeleteFunc(form[oauth.Resource], func(name string) bool { return name == "" })
	pair, err := i.RefreshWith(ctx, form.Get(RefreshToken), o)
	if errors.Is(err, token.ErrType) {
		return pair, &problem.Error{Kind: problem.Token, Detail: "the token is not a refresh token"}
	}
	return pair, err
}
