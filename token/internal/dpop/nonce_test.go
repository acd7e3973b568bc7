package dpop

import (
	"errors"
	"hash/crc32"
	"testing"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/token/internal/tokentest"
)

func digest(k rescind.Key) rescind.Digest {
	return rescind.Digest{Lo: uint64(crc32.ChecksumIEEE([]byte(k.ID)))}
}

// TestNonceIsForOneKeyAndAWhile: it counts where clocks differ, and not for long.
func TestNonceIsForOneKeyAndAWhile(t *testing.T) {
	asked, ok := errors.AsType[*problem.NonceError](Proof{key: "a"}.CheckNonce(digest, tokentest.Epoch))
	if !ok {
		t.Fatal("no nonce is asked for")
	}

	own, other := Proof{key: "a", nonce: asked.Nonce}, Proof{key: "b", nonce: asked.Nonce}
	for d, good := range map[time.Duration]bool{-time.Minute: true, noncePeriod: true, 2 * noncePeriod: false} {
		if err := own.CheckNonce(digest, tokentest.Epoch.Add(d)); (err == nil) != good {
			t.Errorf("after %v: %v", d, err)
		}
	}
	tokentest.WantError(t, other.CheckNonce(digest, tokentest.Epoch), problem.ErrProof)
}
