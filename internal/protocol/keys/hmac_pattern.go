package keys

import (
	"bytes"
	"errors"
)

// ErrPattern refuses a secret for which RepeatsPattern holds.
var ErrPattern = errors.New("the HMAC secret repeats a short pattern, so it is easy to guess; replace it with random " +
	"bytes, and keep the old one in hs256-more-secret-files (OtherSecrets in Go) until its tokens have expired")

// patternBytes is the least length of a secret, even with allow-short-secret. Repeating a shorter one gains nothing.
const patternBytes = 16

// RepeatsPattern reports whether secret only repeats a pattern that is shorter than patternBytes. At least patternBytes
// bytes must be repetitions, so even a secret of random digits matches with a chance below 1 in 10^14.
func RepeatsPattern(secret []byte) bool {
	secret = bytes.TrimSpace(secret)
	for period := 1; period < patternBytes && len(secret)-period >= patternBytes; period++ {
		if bytes.HasPrefix(secret, secret[period:]) {
			return true
		}
	}
	return false
}
