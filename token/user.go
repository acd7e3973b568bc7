package token

import (
	"cmp"
	"log/slog"
)

// noteUser records whether a, an access or refresh token, names its user. A node accepts a suspension of any subject,
// so only a verifier can see that such a call ends nothing. noteUser warns of that once for each issuer.
//
// After an access token has named its user, other access tokens may lack one, as those of machines do.
func (s *seen) noteUser(a *signedToken, log *slog.Logger) {
	t, isAccess := a.issuer, a.isAccessToken()
	if isAccess || a.Type == TypeRefresh {
		t.noteUserForms(a)
	}
	if t.EventsOnly || !isAccess && a.Type != TypeRefresh || isAccess && s.namedUser.Load() {
		return
	}
	switch {
	case a.Token.Subject == "" || t.SubjectClaim != "" && findNamed(a.Claims(), t.SubjectClaim) == nil:
		if !s.missedUser.Load() && !s.missedUser.Swap(true) {
			log.Warn(`a token lacks the claim that names its user, so suspensions and "log out everywhere" by that `+
				"name do not end such tokens; set the issuer's subject-claim (in Go, TrustedIssuer.SubjectClaim or "+
				"guard.Config.UserClaim) to the claim that names the user, or add the claim to the tokens",
				"iss", t.Issuer, "claim", cmp.Or(t.SubjectClaim, "sub"), "refresh_token", !isAccess)
		}
	case isAccess:
		s.namedUser.Store(true)
	}
}

// lacksUsers reports whether a token has lacked the claim that names its user, and no access token has had it.
func (s *seen) lacksUsers() bool { return s.missedUser.Load() && !s.namedUser.Load() }
