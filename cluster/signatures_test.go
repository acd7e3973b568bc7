package cluster

import (
	"sync"

	"rescind/gossip"
	"rescind/internal/protocol/identity"
)

// signedMessage is everything on which the check of a signature depends.
type signedMessage struct {
	public    [identity.PublicSize]byte
	text      string
	signature [identity.SigSize]byte
}

// maxVerdicts limits the cache. It can be small, because the receivers of a message decode it at about the same time.
const maxVerdicts = 1 << 12

// verdicts holds the results of the latest checks of signatures, for all bubbles.
var verdicts = struct {
	sync.Mutex
	isValid map[signedMessage]bool
}{isValid: map[signedMessage]bool{}}

// decodeVerifyingOnce is like gossip.Decode, but in virtual time the receivers of a message share one check of its
// signature. A large fleet would otherwise spend half of its time on repeating that check.
func decodeVerifyingOnce(plain []byte) (gossip.Message, error) {
	if !isVirtualTime() {
		return gossip.Decode(plain)
	}
	return gossip.DecodeBy(plain, verifyOnce)
}

func verifyOnce(public [identity.PublicSize]byte, text []byte, signature [identity.SigSize]byte) bool {
	m := signedMessage{public: public, text: string(text), signature: signature}
	verdicts.Lock()
	defer verdicts.Unlock()

	isValid, isKnown := verdicts.isValid[m]
	if isKnown {
		return isValid
	}
	if len(verdicts.isValid) == maxVerdicts {
		clear(verdicts.isValid)
	}
	verdicts.isValid[m] = identity.Verify(public, text, signature)
	return verdicts.isValid[m]
}
