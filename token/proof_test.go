package token

import (
	"errors"
	"hash/crc32"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
)

type digesting struct{ nodeapi.StandIn }

func (digesting) Digest(k rescind.Key) rescind.Digest {
	return rescind.Digest{Lo: uint64(crc32.ChecksumIEEE([]byte(k.ID)))}
}

// TestNonceIsForOneKeyAndAWhile: it counts where clocks differ, and not for long.
func TestNonceIsForOneKeyAndAWhile(t *testing.T) {
	after := func(d time.Duration) *Verifier {
		now := func() time.Time { return epoch.Add(d) }
		return &Verifier{config: VerifierConfig{Now: now}, node: *nodeapi.Adapt(digesting{})}
	}
	asked, ok := errors.AsType[*NonceError](after(0).checkNonce(proof{key: "a"}))
	if !ok {
		t.Fatal("no nonce is asked for")
	}
	for d, good := range map[time.Duration]bool{-time.Minute: true, noncePeriod: true, 2 * noncePeriod: false} {
		if err := after(d).checkNonce(proof{key: "a", Nonce: asked.Nonce}); (err == nil) != good {
			t.Errorf("after %v: %v", d, err)
		}
	}
	wantError(t, after(0).checkNonce(proof{key: "b", Nonce: asked.Nonce}), ErrProof)
}
