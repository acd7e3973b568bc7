package keys

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestRepeatsPattern(t *testing.T) {
	for secret, want := range map[string]bool{
		"12345678901234567890123456789012":   true,
		"12345678901234567890123456789012\n": true,
		strings.Repeat("qwertyuiop", 7):      true,
		strings.Repeat("Xk3vQ8pLx2Nw7Rt", 3): true,

		strings.Repeat("Xk3vQ8pLx2Nw7RtY", 2):    false, // The pattern alone would pass with allow-short-secret.
		strings.Repeat("1234567890", 3) + "kQ9x": false,
		"Xk3vQ8pLx2Nw7RtX":                       false,
		"":                                       false,
	} {
		if got := RepeatsPattern([]byte(secret)); got != want {
			t.Errorf("%q repeats a pattern: %t, want %t", secret, got, want)
		}
	}
}

func TestNoRandomSecretRepeatsAPattern(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, alphabet := range []string{"0123456789", "0123456789abcdef"} {
		for i := range 100_000 {
			secret := make([]byte, 16+i%32)
			for j := range secret {
				secret[j] = alphabet[random.IntN(len(alphabet))]
			}
			if RepeatsPattern(secret) {
				t.Fatalf("%s counts as a pattern", secret)
			}
		}
	}
}
