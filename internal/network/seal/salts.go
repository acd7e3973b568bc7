package seal

import (
	"crypto/cipher"
	"sync"

	"rescind/internal/network/admission"
	"rescind/internal/protocol/fleet"
)

// maxSalts limits the number of cached ciphers. Each running member needs one. A cache miss costs a key derivation,
// but does not lose the message.
const maxSalts = fleet.MaxProcesses

// knownSalts caches the cipher for each sending process, which is identified by the salt in its messages. Only an
// authentic message adds an entry, so a flood of invented salts can neither evict real entries nor use memory.
type knownSalts struct {
	mu    sync.RWMutex // mu guards aeads.
	aeads *admission.FIFOMap[[saltSize]byte, cipher.AEAD]
}

func newKnownSalts() knownSalts {
	return knownSalts{aeads: admission.NewFIFOMap[[saltSize]byte, cipher.AEAD](maxSalts)}
}

func (k *knownSalts) get(salt [saltSize]byte) (cipher.AEAD, bool) {
	k.mu.RLock()
	defer k.mu.RUnlock()
	return k.aeads.Get(salt)
}

// add caches the cipher for salt. If the cache is full, add evicts the oldest entry.
func (k *knownSalts) add(salt [saltSize]byte, aead cipher.AEAD) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.aeads.Put(salt, aead)
}
