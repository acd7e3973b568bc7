package logout

import (
	"net/http"

	"rescind/token"
)

// plan decides what a user's logout ends, and stores nothing. Each token of the request adds the steps of the first row
// that fits it:
//
//	the token                    a logout ends       "log out everywhere" ends
//	is not genuine               nothing (401)       nothing (401)
//	has logged out everywhere    its session         the same tokens as the first time
//	has expired                  its session         nothing (401)
//	has logged out               its session         its session, and the user's tokens that are no newer than it
//	is valid                     its session         all tokens that the user has now
//
// An expired token ends its session because the session can still be refreshed. A token that has logged out stores its
// records again, because the first logout may be unconfirmed. Such a token may be stolen, so it never ends a later
// login. Within its issuer's RefreshWindow, an expired token counts as valid. One token's 401 is the answer only if no
// other token has succeeded.
//
// A token without a session ends itself instead. Issuers repeat jti values, so that step has several records, which
// together spare other users' tokens with the same jti. A refresh token in the body ends too, unless it belongs to
// another user.
//
// The record of a token lasts until the token expires. The record of a session or a user lasts for the maximum token
// lifetime.
//
// The verifier applies these rules, because they depend on the issuer's settings, and because applications with their
// own logout route call the same method.
func (s *Service) plan(r *http.Request, tokens []string, everywhere bool) token.LogoutPlan {
	return s.verifier.PlanLogout(token.OwnLogout{
		Tokens: tokens, Everywhere: everywhere, RefreshToken: func() (string, error) { return refreshTokenOf(r) },
	})
}
