package provider

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/jsontext"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
	"rescind/token"
)

// LogoutEvent is the event type that identifies a logout token.
const LogoutEvent = "http://schemas.openid.net/event/backchannel-logout"

// logoutLifetime is how long a logout token without exp is valid: the maximum that the specification recommends
// (section 2.4). The specification requires exp, but Ory Hydra, LemonLDAP::NG and older authentik leave it out.
const logoutLifetime = 2 * time.Minute

// Logout is the result of reading a logout token.
type Logout struct {
	Message

	// Used is the revocation that marks the logout token as used. Its identifier is derived from the jti but cannot
	// match a real token, because providers may give an access token the same jti.
	Used rescind.Revocation
}

// logoutClaims holds the claims that only a logout token's validation needs. A field is nil if the claim is missing.
type logoutClaims struct {
	Iat    jsontext.Value            `json:"iat"`
	Jti    jsontext.Value            `json:"jti"`
	Nonce  jsontext.Value            `json:"nonce"`
	Events map[string]jsontext.Value `json:"events"`
}

// Logout validates a logout token (Back-Channel Logout 1.0, section 2.6), but does not check whether it was used
// before. It tolerates a provider's clock that is as far ahead as another node's clock may be, because many providers
// never resend a refused token. An error is a *problem.Error, or means that this node cannot check the token right now.
func (r *Reader) Logout(raw string) (Logout, error) {
	var l Logout
	bad := func(detail string) (Logout, error) {
		return l, &problem.Error{Kind: problem.Malformed, Detail: detail}
	}
	verified, err := r.verifier.VerifyToRevoke(raw, token.Inspection{
		WithoutExp: logoutLifetime, Early: rescind.MaxClockSkew, Types: []string{token.TypeLogout},
		Audience: r.logoutAudiences,
	})
	if err != nil {
		if l.Signed = signed(err); cannotKnow(err) {
			return l, err
		}
		return bad("the logout token was rejected: " + problem.Explanation(err))
	}
	iss := verified.Token.Issuer
	l.Signed, l.Origin = true, logout.Origin{Issuer: iss, Txn: verified.Token.ID}
	switch {
	case verified.Type != token.TypeLogout:
		return bad("the token is not a logout token")
	case !overlap(verified.Audience, r.settings[iss].LogoutAudience):
		// The verification above has accepted the audiences of all issuers.
		return bad("the logout token is meant for another client")
	}
	var c logoutClaims
	if verified.Decode(&c) != nil {
		return bad("the logout token's events claim is not a JSON object")
	}
	event, ok := c.Events[LogoutEvent]
	switch {
	case c.Nonce != nil:
		return bad("a logout token must not have a nonce")
	case !ok || event.Kind() != jsontext.KindBeginObject:
		return bad("the logout token's events claim lacks the back-channel logout event, whose value must be an object")
	case c.Iat == nil || c.Jti == nil:
		return bad("the logout token lacks iat or jti")
	case verified.Token.Session == "" && verified.Token.Subject == "":
		return bad("the logout token has neither sid nor sub")
	}
	l.Used = used("logout token ", verified)
	r.end(&l.Message, ending{
		session: rescind.Key{Scope: rescind.ScopeSID, Issuer: iss, ID: verified.Token.Session},
		subject: rescind.Key{Scope: rescind.ScopeSub, Issuer: iss, ID: verified.Token.Subject},
		sender:  iss, at: verified.Token.IssuedAt,
	})
	return l, nil
}

// used returns the revocation that marks a message of that kind as used.
func used(kind string, verified *token.Verified) rescind.Revocation {
	sum := sha256.Sum256([]byte(kind + verified.Token.ID))
	used := verified.This()
	used.ID = rescind.DerivedIDPrefix + base64.RawURLEncoding.EncodeToString(sum[:])
	return used
}
