package signing

import (
	"bytes"
	"crypto"
	"encoding/json/v2"
	"errors"
	"fmt"

	"rescind"
	"rescind/internal/base/userfile"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// Load reads a file written by Save: a JWK Set of private keys, with the time from which each key signs. If there
// are no times, the first key signs. Load rejects a file that is readable by anyone but its owner and group, or
// writable by its group.
func Load(path string) (*KeySet, error) {
	s := new(KeySet)
	return s, s.Reload(path)
}

// Reload replaces the keys with those in the file at path; see [Load]. If it returns an error, the keys are
// unchanged. Tokens signed with a key that is not in the file become invalid. Other tokens are not affected.
func (s *KeySet) Reload(path string) error {
	pairs, err := readPrivateKeys(path)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replaceLocked(pairs)
}

func readPrivateKeys(path string) ([]*Key, error) {
	raw, err := userfile.ReadPrivate(path, jwks.MaxBytes)
	if err != nil {
		return nil, fmt.Errorf("signing: key file: %w", err)
	}
	pairs, err := parsePrivateKeys(raw)
	if err != nil {
		return nil, fmt.Errorf("signing: key file %s: %w", path, err)
	}
	return pairs, nil
}

// parsePrivateKeys reads a JWK Set of private keys. Its errors never quote key material.
func parsePrivateKeys(raw []byte) ([]*Key, error) {
	var doc struct {
		Keys []fileKey `json:"keys"`
	}
	if err := json.Unmarshal(raw, &doc); err != nil {
		return nil, userfile.ExplainJSON(errors.New("not a JWK Set"), raw)
	}
	if len(doc.Keys) == 0 || len(doc.Keys) > jwks.MaxKeys {
		return nil, fmt.Errorf("has %d keys; 1 to %d are allowed", len(doc.Keys), jwks.MaxKeys)
	}
	pairs := make([]*Key, len(doc.Keys))
	for i, m := range doc.Keys {
		k, err := parsePrivateKey(m.JWK)
		if err != nil {
			return nil, fmt.Errorf("key %d: %w", i+1, err)
		}
		if m.From < 0 || m.Until < 0 || m.Until != 0 && m.Until < m.From {
			return nil, fmt.Errorf("key %d: its nbf or exp is negative, or its exp is before its nbf", i+1)
		}
		k.from, k.until = rescind.Millis(m.From), rescind.Millis(m.Until)
		pairs[i] = k
	}
	return pairs, nil
}

func parsePrivateKey(m jwks.JWK) (*Key, error) {
	if m.D == "" {
		return nil, errors.New("not a private key: it has no d")
	}
	key, err := m.Private()
	if err != nil {
		return nil, err
	}
	private, ok := key.(crypto.Signer)
	if !ok {
		return nil, errAlgorithm
	}
	if !jwks.HalvesMatch(private) {
		return nil, errors.New("the public part does not belong to the private part")
	}
	k, err := newKey(private)
	if a := jwks.Algorithms[m.Algorithm]; a != nil {
		m.Algorithm = a.Method.Alg() // Web Crypto exports a key for EdDSA with the name Ed25519.
	}
	if err == nil && m.Algorithm != "" && m.Algorithm != k.algorithm {
		return nil, fmt.Errorf("its alg is %.20q, but Rescind uses such a key only for %s", m.Algorithm, k.algorithm)
	}
	if err == nil {
		k.held = true
	}
	if err == nil && m.KeyID != "" {
		if len(m.KeyID) > strict.MaxKeyIDLen {
			return nil, fmt.Errorf("its kid is longer than %d bytes", strict.MaxKeyIDLen)
		}
		k.kid = m.KeyID // existing tokens refer to this kid
	}
	return k, err
}

// Save writes the keys, including their private parts, to path atomically and durably. A new file gets mode 0600.
// An existing file keeps its mode, owner and group.
func (s *KeySet) Save(path string) error {
	b, err := s.marshal(true)
	if err != nil {
		return err
	}
	if _, err := userfile.UpdateAtomic(path, 0o600, bytes.NewReader(append(b, '\n'))); err != nil {
		return fmt.Errorf("signing: saving keys: %w", err)
	}
	return nil
}
