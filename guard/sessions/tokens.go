package sessions

import (
	"encoding/json"

	"rescind/internal/base/secret"
)

// Tokens is the result of a login or a refresh. Its JSON is an OAuth token response (RFC 6749 section 5.1). The
// packages fmt and log/slog print only the name of its type.
type Tokens struct {
	secret.Unprinted[*Tokens] `json:"-"`

	AccessToken  string `json:"access_token"`
	RefreshToken string `json:"refresh_token,omitempty"`
	ExpiresIn    int    `json:"expires_in"` // The access token is valid for this many seconds.
	SessionID    string `json:"session_id"`

	host string // The browser has sent the login to this host. It is empty unless the login's Options came from From.
}

// wantsCookie reports whether t has a refresh token whose login did not have Options.NoCookie.
func (t Tokens) wantsCookie() bool {
	parsed, _ := parseRefreshToken(t.RefreshToken) // An application may pass a token of its own.
	return t.RefreshToken != "" && !parsed.hasNoCookie()
}

// MarshalJSON adds the member token_type to the fields.
func (t Tokens) MarshalJSON() ([]byte, error) {
	type fields Tokens
	return json.Marshal(struct {
		fields
		TokenType string `json:"token_type"`
	}{fields: fields(t), TokenType: "Bearer"})
}
