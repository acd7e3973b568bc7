package jwe

import "encoding/json"

// keyFields is Key without its methods.
type keyFields Key

// MarshalJSON hides the key from JSON, and so from the JSON handler of log/slog: the member Key is null. Unmarshalling
// still fills that field.
func (k Key) MarshalJSON() ([]byte, error) {
	k.Key = nil
	return json.Marshal(keyFields(k))
}

// MarshalJSON is like [Key.MarshalJSON], and adds the issuer.
func (k IssuerKey) MarshalJSON() ([]byte, error) {
	k.Key.Key = nil
	return json.Marshal(struct {
		keyFields
		Issuer string
	}{keyFields: keyFields(k.Key), Issuer: k.Issuer})
}
