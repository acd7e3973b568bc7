package dpop

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/base/problem"
)

// noncePeriod is how often the nonce changes. The previous and the next nonce are accepted too, because clocks differ.
const noncePeriod = 5 * time.Minute

// CheckNonce returns a *problem.NonceError (RFC 9449 section 9) unless p has a current nonce. keyedDigest must be the
// same secret function at every node. Nonces are derived from it and from the time, so every node accepts those of the
// other nodes without storing any.
func (p Proof) CheckNonce(keyedDigest func(rescind.Key) rescind.Digest, now time.Time) error {
	nonce := func(at time.Time) string {
		digest := keyedDigest(rescind.Key{
			Scope: rescind.ScopeJTI, Issuer: "urn:rescind:dpop-nonce",
			ID: fmt.Sprint(p.key, " ", at.Truncate(noncePeriod).Unix()),
		})
		sum := sha256.Sum256([]byte(digest.String()))
		return base64.RawURLEncoding.EncodeToString(sum[:16])
	}
	for _, off := range []time.Duration{0, -noncePeriod, noncePeriod} {
		if subtle.ConstantTimeCompare([]byte(p.nonce), []byte(nonce(now.Add(off)))) == 1 {
			return nil
		}
	}
	asked := &problem.NonceError{Nonce: nonce(now)}
	return problem.Refuse(asked, "holder", "the DPoP proof needs the nonce of the header DPoP-Nonce")
}
