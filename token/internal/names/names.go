// Package names holds the words by which an issuer of this module and a verifier
// understand each other: types of tokens, and claims that the issuer sets itself.
package names

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"strings"

	"rescind"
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

// NormalType gives media types their one spelling: they ignore case, and
// "application/" may be left out (RFC 7515 section 4.1.9).
func NormalType(typ string) string {
	return strings.TrimPrefix(strings.ToLower(typ), "application/")
}

// Private claims of our issuers, with collision-resistant names (RFC 7519 section 2).
const (
	// SessionIssued is the later instant that revocations compare with, of a session
	// that has ended others of its subject, or is dated ahead of the clock.
	SessionIssued = "urn:rescind:session_iat"

	// ClientSession marks the only session of a subject at a client.
	ClientSession = "urn:rescind:client_session"

	// SessionAudience is whom the access tokens of a session are for, in its refresh
	// tokens, where the login has said so. In a one-time token, the claim names the audiences that may consume the
	// token.
	SessionAudience = "urn:rescind:aud"
)

// Claims are those that a verifier judges. An issuer sets them itself, and nobody else may.
var Claims = []string{
	"iss", "sub", "aud", "exp", "nbf", "iat", "jti", "sid", "client_id", "azp", "auth_time",
	SessionIssued, ClientSession, SessionAudience,
}

// ClientSessionID names the only session of a subject at a client, whichever it is: its
// tokens can be revoked by that, too. It has the form of a derived ID, which no jti can
// have.
func ClientSessionID(subject, clientID string) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(len(subject))) // "a"+"bc" is not "ab"+"c"
	return derived(string(append(append(b, subject...), clientID...)))
}

// LoginsID names what subject has authenticated for, by the time of that: a session that
// is dated later than its login can be revoked by that, too.
func LoginsID(subject string) string { return derived("logins\x00" + subject) }

// ClientDatesID names the latest date of subject's sessions under ClientSessionID, at any client.
// Its record refuses no token. To end all other sessions, an issuer must choose a cutoff that covers that date.
func ClientDatesID(subject string) string { return derived("client dates\x00" + subject) }

// ProofID names a DPoP proof, which counts once: a jti is unique among those of one key.
func ProofID(thumbprint, jti string) string { return derived("proof\x00" + thumbprint + "\x00" + jti) }

func derived(name string) string {
	sum := sha256.Sum256([]byte(name))
	return rescind.DerivedIDPrefix + base64.RawURLEncoding.EncodeToString(sum[:])
}
