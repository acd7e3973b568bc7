package token

// String hides the tokens from fmt.
func (LogoutRequest) String() string { return "token.LogoutRequest" }

// GoString hides the tokens from fmt's %#v.
func (l LogoutRequest) GoString() string { return l.String() }

// MarshalJSON hides the tokens from JSON, and so from the JSON handler of log/slog.
func (LogoutRequest) MarshalJSON() ([]byte, error) { return []byte(`{"Tokens":null}`), nil }
