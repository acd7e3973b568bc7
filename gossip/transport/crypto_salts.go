package transport

import (
	"crypto/cipher"
	"sync"
)

// maxSalts limits the number of cached ciphers. Each running member needs one. A cache miss costs a key derivation,
// but does not lose the message.
const maxSalts = 1024

// knownSalts caches the cipher for each salt under which an authentic message has arrived. Forged messages add no
// entries, so a flood of invented salts can neither evict real ones nor use memory.
type knownSalts struct {
	mu     sync.RWMutex // mu guards the fields below.
	aeads  map[[saltSize]byte]cipher.AEAD
	ring   [][saltSize]byte // up to maxSalts salts, in order of arrival
	oldest int              // the index of the oldest salt, once ring is full
}

func (k *knownSalts) get(salt [saltSize]byte) (cipher.AEAD, bool) {
	k.mu.RLock()
	defer k.mu.RUnlock()
	aead, ok := k.aeads[salt]
	return aead, ok
}

// add caches the cipher for salt. If the cache is full, add evicts the oldest entry.
func (k *knownSalts) add(salt [saltSize]byte, aead cipher.AEAD) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, raced := k.aeads[salt]; raced {
		return
	}
	if k.aeads == nil {
		k.aeads = make(map[[saltSize]byte]cipher.AEAD)
	}
	if len(k.ring) < maxSalts {
		k.ring = append(k.ring, salt)
	} else {
		delete(k.aeads, k.ring[k.oldest])
		k.ring[k.oldest] = salt
		k.oldest = (k.oldest + 1) % maxSalts
	}
	k.aeads[salt] = aead
}
