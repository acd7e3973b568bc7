// Package names holds the names that this module's issuer and verifier share: token types, the claims that the issuer
// sets itself, and derived revocation IDs.
package names

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"strings"

	"rescind"
	"rescind/internal/tokens/sessiontoken"
)

// The token types of the JOSE header's typ, as NormalType spells them.
const (
	JWT     = "jwt"
	Access  = "at+jwt"       // RFC 9068
	Refresh = "rt+jwt"       // refresh tokens of our issuers
	OneTime = "once+jwt"     // one-time tokens of our issuers
	Logout  = "logout+jwt"   // OpenID Connect Back-Channel Logout 1.0
	Event   = "secevent+jwt" // security events, RFC 8417

	GlobalRevocation = "global-token-revocation+jwt" // draft-parecki-oauth-global-token-revocation
)

// NormalType returns the canonical spelling of a media type. Media types ignore case, and "application/" may be left
// out (RFC 7515 section 4.1.9).
func NormalType(typ string) string {
	return strings.TrimPrefix(strings.ToLower(typ), "application/")
}

// Private claims of our issuers, with collision-resistant names (RFC 7519 section 2).
const (
	// SessionIssued replaces the login time in comparisons with revocations. A session has it if it has ended other
	// sessions of its subject, or is dated ahead of the clock.
	SessionIssued = "urn:rescind:session_iat"

	// ClientSession marks the only session of a subject at a client.
	ClientSession = "urn:rescind:client_session"

	// SessionAudience, in a refresh token, holds the audiences that the login chose for the session's access tokens. In
	// a one-time token, it holds the audiences that may consume the token.
	SessionAudience = "urn:rescind:aud"

	// Generation, in a refresh token, holds the token's position in its session, and the session's audiences. The
	// token's SessionAudience is then this name, as a string. Releases that know no generations verify and revoke such a
	// token, but refuse to refresh it, because they need an array there. They could not tell whether it was used before.
	Generation = "urn:rescind:gen"
)

// Claims lists the claims that a verifier checks. The issuer sets them itself, and applications must not.
var Claims = []string{
	"iss", "sub", "aud", "exp", "nbf", "iat", "jti", "sid", "client_id", "azp", "auth_time",
	SessionIssued, ClientSession, SessionAudience, Generation, sessiontoken.LoginClaim,
}

// ClientSessionID returns the ID that revokes a subject's OnePerClient sessions at a client, whatever their sid. It has
// the form of a derived ID, which no jti can have.
func ClientSessionID(subject, clientID string) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(len(subject))) // "a"+"bc" is not "ab"+"c"
	return Derived(string(append(append(b, subject...), clientID...)))
}

// LoginsID returns the ID that revokes a subject's sessions by their login time. It reaches sessions that are dated
// later than their login.
func LoginsID(subject string) string { return Derived("logins\x00" + subject) }

// ClientDatesID names the latest date of subject's sessions under ClientSessionID, at any client.
// Its record refuses no token. To end all other sessions, an issuer must choose a cutoff that covers that date.
func ClientDatesID(subject string) string { return Derived("client dates\x00" + subject) }

// ProofID returns the ID under which a DPoP proof is consumed. It includes the key, because a jti is unique only among
// the proofs of one key.
func ProofID(thumbprint, jti string) string { return Derived("proof\x00" + thumbprint + "\x00" + jti) }

// Derived returns the ID that stands for name. No jti has this form.
func Derived(name string) string {
	var buffer [512]byte // keeps all but the result off the heap
	sum := sha256.Sum256(append(buffer[:0], name...))
	return string(base64.RawURLEncoding.AppendEncode(append(buffer[:0], rescind.DerivedIDPrefix...), sum[:]))
}
