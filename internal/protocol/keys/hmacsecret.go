package keys

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

// The encodings of a stored secret. The empty string means Raw.
const (
	Raw    = "raw"
	Base64 = "base64"
	Hex    = "hex"
)

// DecodeHMACSecret returns the key that stored encodes, in memory of its own. Its errors hold no part of the secret.
//
// Base64 may use either alphabet, with or without padding. Both Base64 and Hex may contain white space, because
// openssl breaks long output into lines.
func DecodeHMACSecret(stored []byte, encoding string) ([]byte, error) {
	text := strings.Join(strings.Fields(string(stored)), "")
	switch encoding {
	case "", Raw:
		return bytes.Clone(stored), nil
	case Base64:
		text = strings.NewReplacer("-", "+", "_", "/").Replace(strings.TrimRight(text, "="))
		if key, err := base64.RawStdEncoding.DecodeString(text); err == nil {
			return key, nil
		}
		return nil, errors.New("the secret is not valid base64")
	case Hex:
		if key, err := hex.DecodeString(text); err == nil {
			return key, nil
		}
		return nil, errors.New("the secret is not an even number of hexadecimal digits")
	}
	return nil, fmt.Errorf("%.20q is not an encoding; use raw, base64 or hex", encoding)
}
