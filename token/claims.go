package token

import (
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"rescind"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
)

// claims are the claims that are judged. Identifiers are kept byte for byte;
// they are never normalised, so NFC and NFD are different.
type claims struct {
	iss, sub, jti, sid, clientID, azp string

	aud []string

	// Only package issuer sets these claims; see package names.
	sessionAud    []string
	sessionIssued rescind.Millis
	clientSession bool

	// A time is 0 where the token has none. exp is never 0 in a token; the
	// others say nothing if they are (Keycloak writes such).
	exp, nbf, iat, authTime rescind.Millis

	status statusClaim

	confirmation *confirmation

	scope, scp []string // what each of these claims grants

	// hint is the type that a claim betrays where typ is silent: an ID token,
	// a logout token, a refresh token.
	hint string

	nonce  bool // it answers a nonce, as ID tokens do
	access bool // a claim calls it an access token
}

// parseClaims reads a claims set (RFC 7519 section 4).
func parseClaims(raw []byte, maxDepth int) (claims, error) {
	var c claims
	if err := strict.ReadObject(raw, maxDepth, names.Claims, c.read); err != nil {
		return claims{}, refuse(ErrClaims, "claims", "the claims are not acceptable JSON or one has a wrong type or range")
	}
	if c.hint == "" && c.nonce && !c.access { // Keycloak's access tokens have a nonce, too
		c.hint = typeID
	}
	return c, nil
}

func (c *claims) read(name string, dec *jsontext.Decoder) (err error) {
	switch name {
	case "iss":
		c.iss, err = strict.ReadString(dec, rescind.MaxIDLen)
	case "sub":
		c.sub, err = strict.ReadString(dec, rescind.MaxIDLen)
	case "jti":
		c.jti, err = strict.ReadString(dec, rescind.MaxIDLen)
	case "sid":
		c.sid, err = strict.ReadString(dec, rescind.MaxIDLen)
	case "client_id":
		c.clientID, err = strict.ReadString(dec, rescind.MaxIDLen)
	case "azp":
		c.azp, err = strict.ReadString(dec, rescind.MaxIDLen)
	case "aud":
		c.aud, err = readAudience(dec)
	case "exp":
		c.exp, err = readExpiry(dec)
	case "auth_time":
		c.authTime, err = strict.ReadNumericDate(dec)
	case "iat":
		c.iat, err = strict.ReadNumericDate(dec)
	case "nbf":
		c.nbf, err = strict.ReadNumericDate(dec)
	case "scope":
		c.scope, err = readScopes(dec)
	case "scp":
		c.scp, err = readScopes(dec)
	case "status":
		err = c.status.readStatus(dec)
	case "cnf":
		c.confirmation, err = readConfirmation(dec)
	case names.SessionIssued:
		c.sessionIssued, err = strict.ReadNumericDate(dec)
	case names.SessionAudience:
		c.sessionAud, err = readAudience(dec)
	case names.ClientSession:
		c.clientSession, err = strict.ReadBool(dec)
	default:
		return c.readHint(name, dec)
	}
	return err
}

// readHint notes what an unregistered claim says about the token's purpose.
// OpenID Connect marks ID tokens with at_hash, c_hash and nonce and logout tokens with
// events; Keycloak and Cognito name the purpose in typ and token_use.
func (c *claims) readHint(name string, dec *jsontext.Decoder) error {
	switch name {
	case "events":
		c.hint = TypeLogout
	case "at_hash", "c_hash":
		c.hint = typeID
	case "nonce":
		c.nonce = true
	case "typ", "token_use":
		s, err := strict.ReadHint(dec)
		if t, ok := purposes[s]; ok {
			c.hint = t
		}
		c.access = c.access || s == "Bearer" || s == "DPoP" || s == "access"
		return err
	}
	return strict.Skip(dec)
}

var purposes = map[string]string{
	"ID": typeID, "id": typeID,
	"Refresh": TypeRefresh, "Offline": TypeRefresh,
	"Logout": TypeLogout,
}

// readExpiry reads a NumericDate that can't be 0, which would look like none.
func readExpiry(dec *jsontext.Decoder) (rescind.Millis, error) {
	m, err := strict.ReadNumericDate(dec)
	if err == nil && m == 0 {
		err = strict.ErrJSON
	}
	return m, err
}

// readAudience reads a string or an array of strings.
func readAudience(dec *jsontext.Decoder) ([]string, error) {
	if dec.PeekKind() != '[' {
		s, err := strict.ReadString(dec, rescind.MaxIDLen)
		return []string{s}, err
	}
	if _, err := dec.ReadToken(); err != nil {
		return nil, strict.ErrJSON
	}
	var aud []string
	for dec.PeekKind() != ']' {
		s, err := strict.ReadString(dec, rescind.MaxIDLen)
		if err != nil {
			return nil, err
		}
		aud = append(aud, s)
	}
	if _, err := dec.ReadToken(); err != nil {
		return nil, strict.ErrJSON
	}
	return aud, nil
}

// readScopes reads words parted by blanks (RFC 9068 section 2.2.3) or a list of
// strings, as some issuers write it. Anything else grants nothing.
func readScopes(dec *jsontext.Decoder) ([]string, error) {
	switch dec.PeekKind() {
	case 'n':
		return nil, strict.Skip(dec) // as if it were not there
	case '[':
	default:
		s, err := strict.ReadHint(dec)
		return strings.Fields(s), err
	}
	if _, err := dec.ReadToken(); err != nil {
		return nil, strict.ErrJSON
	}
	all := []string{}
	for dec.PeekKind() != ']' {
		s, err := strict.ReadHint(dec)
		if err != nil {
			return nil, err
		}
		if s != "" {
			all = append(all, s)
		}
	}
	if _, err := dec.ReadToken(); err != nil {
		return nil, strict.ErrJSON
	}
	return all, nil
}
