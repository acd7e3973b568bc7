package seal

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
)

// MaxKeys is the maximum number of keys in a [Ring], which is enough for a next, a current and a retiring key. The
// limit is small because every forged message costs the receiver one key derivation per key.
const MaxKeys = 4

// Ring encrypts with the first of several keys and decrypts with any of them, so that a key can be replaced while
// messages under the old key are in transit. It is safe for concurrent use.
//
// Rotate a key in three steps, and complete each step on every member before starting the next: add the new key after
// the old one, move it to the front, and remove the old key. Members that are one step apart can read each other's
// messages.
type Ring struct {
	cluster string
	mu      sync.Mutex // mu serializes Set.
	sealers atomic.Pointer[[]*Sealer]
}

// NewRing returns a Ring for the named cluster. The keys must meet the conditions of [Ring.Set].
func NewRing(cluster string, keys [][32]byte) (*Ring, error) {
	r := &Ring{cluster: cluster}
	r.sealers.Store(new([]*Sealer))
	return r, r.Set(keys)
}

// Set replaces the keys. There must be 1 to [MaxKeys] distinct keys. After an error, the Ring is unchanged.
func (r *Ring) Set(keys [][32]byte) error {
	if len(keys) == 0 || len(keys) > MaxKeys {
		return fmt.Errorf("a ring of %d keys; use 1 to %d", len(keys), MaxKeys)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	next := make([]*Sealer, 0, len(keys))
	for _, key := range keys {
		if find(next, key) != nil {
			return errors.New("a key is listed twice")
		}
		s := find(*r.sealers.Load(), key) // Reuse the Sealer, which has cached the other members' ciphers.
		if s == nil {
			var err error
			if s, err = NewSealer(key, r.cluster); err != nil {
				return err
			}
		}
		next = append(next, s)
	}
	r.sealers.Store(&next)
	return nil
}

func find(sealers []*Sealer, key [32]byte) *Sealer {
	for _, s := range sealers {
		if bytes.Equal(s.key.Get()[:], key[:]) {
			return s
		}
	}
	return nil
}

// SecretsOf returns the cluster's name and the keys of r. It is not a method, because programs can reach those.
func SecretsOf(r *Ring) (cluster string, keys [][32]byte) {
	for _, s := range *r.sealers.Load() {
		keys = append(keys, *s.key.Get())
	}
	return r.cluster, keys
}

// Seal is like [Sealer.Seal], using the first key.
func (r *Ring) Seal(msg []byte) []byte { return (*r.sealers.Load())[0].Seal(msg) }

// Open is like [Sealer.Open], but tries every key.
func (r *Ring) Open(sealed []byte) ([]byte, error) { return r.AppendOpen(nil, sealed) }

// AppendOpen is like Open, but appends the plaintext to b. It may overwrite the spare capacity of b even if it
// fails.
func (r *Ring) AppendOpen(b, sealed []byte) (msg []byte, err error) {
	for _, s := range *r.sealers.Load() {
		if msg, err = s.appendOpen(b, sealed); !errors.Is(err, ErrForged) {
			return msg, err
		}
	}
	return nil, err
}
