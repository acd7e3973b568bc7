package jws

import (
	"encoding/json/jsontext"

	"rescind/token/internal/strict"
)

// Marks records what the claims say about a token's purpose. Each string is the name of a claim, or "". The kinds are
// kept apart, so that neither the order of the claims nor allow-id-tokens lets one mark hide another.
type Marks struct {
	Logout  string // This claim marks a logout token or a security event.
	Refresh string // This claim marks a refresh token.
	ID      string // This claim refuses the token, unless its issuer has allow-id-tokens.

	Nonce  bool // The token has a nonce, as ID tokens do.
	Access bool // A claim says that the token is an access token.
}

// read notes what any other claim says. OpenID Connect marks ID tokens with at_hash, c_hash and nonce, and logout
// tokens with events. Keycloak and Cognito name the purpose in typ and token_use.
func (m *Marks) read(name string, dec *jsontext.Decoder) error {
	value, err := dec.ReadValue()
	if err != nil {
		return strict.ErrJSON
	}
	switch name {
	case "events":
		if strict.IsSecurityEvent(value) {
			m.Logout = name
		} else {
			m.ID = name
		}
	case "at_hash", "c_hash":
		m.ID = name
	case "nonce":
		m.Nonce = true
	case "typ", "token_use":
		switch strict.ClaimText(value) {
		case "ID", "id":
			m.ID = name
		case "Offline":
			m.Refresh = name
		case "Logout":
			m.Logout = name
		}
	}
	if strict.SaysRefresh(name, value) {
		m.Refresh = name
	}
	m.Access = m.Access || strict.SaysAccess(name, value)
	return nil
}
