package tokentest

import (
	"encoding/base64"
	"testing"

	"rescind/token/jwks"
)

// Sign returns a token of exactly these header and payload bytes.
func Sign(t testing.TB, alg string, key any, header, payload string) string {
	t.Helper()
	b64 := base64.RawURLEncoding.EncodeToString
	input := b64([]byte(header)) + "." + b64([]byte(payload))
	sig, err := jwks.Algorithms[alg].Method.Sign(input, key)
	if err != nil {
		t.Fatal(err)
	}
	return input + "." + b64(sig)
}
