package jwe

// For returns the one key that fits h. Errors are of type *Error.
//
// Deprecated: Use [Keys.Decrypt], which also handles a token that several keys fit.
func (all Keys) For(h *Header) (*IssuerKey, error) {
	candidates, err := all.fitting(h, 1)
	if err != nil {
		return nil, err
	}
	if len(all.candidates(h)) > 1 {
		return nil, errTooManyKeys
	}
	return candidates[0], nil
}
