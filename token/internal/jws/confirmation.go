package jws

import (
	"encoding/json/jsontext"
	"encoding/json/v2"

	"rescind/token/internal/strict"
)

// Confirmation holds the members of the cnf claim, which names the key or certificate that a token is bound to.
type Confirmation struct {
	Key         string `json:"jkt"`      // thumbprint of a public key (RFC 7638)
	Certificate string `json:"x5t#S256"` // thumbprint of a certificate

	// Others holds the confirmation methods that a verifier does not support, such as jwk of RFC 7800.
	Others jsontext.Value `json:",embed"`
}

// readConfirmation returns nil for a token that is not bound.
func readConfirmation(dec *jsontext.Decoder) (*Confirmation, error) {
	if dec.PeekKind() == 'n' {
		return nil, strict.Skip(dec) // null counts as absent
	}
	raw, err := dec.ReadValue()
	if err != nil {
		return nil, strict.ErrJSON
	}
	c := new(Confirmation)
	if json.Unmarshal(raw, c) != nil {
		return new(Confirmation), nil // no proof can match an empty confirmation
	}
	return c, nil
}
