package transport

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/memberlist"

	"rescind/internal/network/seal"
)

// keyring returns a memberlist keyring, or nil if there are no keys. The first key encrypts, and all keys decrypt.
func keyring(keys [][]byte) (*memberlist.Keyring, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	return memberlist.NewKeyring(keys, keys[0])
}

// pathKeys derives the keys that encrypt connectivity tests (path checks). A node without keys uses only loopback, so a
// well-known key suffices.
func pathKeys(keys [][]byte) [][32]byte {
	if len(keys) == 0 {
		return [][32]byte{seal.DeriveKey([]byte("rescind without a key, on loopback only"), "path check")}
	}
	derived := make([][32]byte, len(keys))
	for i, key := range keys {
		derived[i] = seal.DeriveKey(key, "path check")
	}
	return derived
}

// SetKeys replaces the keys of a running transport. See [seal.Ring] for how to rotate keys. SetKeys fails if the
// transport was started without a key.
func (m *Memberlist) SetKeys(keys [][]byte) error {
	if m.keys.Get() == nil {
		return errors.New("gossip: it was started without a key")
	}
	if err := checkKeys(keys); err != nil || len(keys) == 0 {
		return errors.Join(err, errors.New("gossip: use 1 to 4 keys"))
	}
	m.setKeys.Lock()
	defer m.setKeys.Unlock()
	if err := m.paths.ring.Set(pathKeys(keys)); err != nil {
		return fmt.Errorf("gossip: keys of path checks: %w", err)
	}
	for _, key := range keys {
		if err := m.keys.Get().AddKey(key); err != nil {
			return fmt.Errorf("gossip: install a key: %w", err)
		}
	}
	if err := m.keys.Get().UseKey(keys[0]); err != nil {
		return fmt.Errorf("gossip: use a key: %w", err)
	}
	// Remove the old keys from last to first, so that as few keys as possible change position. Memberlist removes a key
	// by shifting the later keys within a slice, and a concurrent decryption that reads the slice could skip a key.
	for _, old := range slices.Backward(slices.Clone(m.keys.Get().GetKeys())) {
		if !slices.ContainsFunc(keys, func(key []byte) bool { return bytes.Equal(key, old) }) {
			if err := m.keys.Get().RemoveKey(old); err != nil {
				return fmt.Errorf("gossip: remove a key: %w", err)
			}
		}
	}
	return nil
}

func checkKeys(keys [][]byte) error {
	if len(keys) > seal.MaxKeys {
		return fmt.Errorf("there are %d keys; use at most %d", len(keys), seal.MaxKeys)
	}
	for _, key := range keys {
		if len(key) != 32 {
			return fmt.Errorf("a key has %d bytes; use 32, or no key on loopback", len(key))
		}
	}
	return nil
}
