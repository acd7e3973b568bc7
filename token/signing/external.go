package signing

import (
	"crypto"
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/base/secret"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// External is a signing key whose private part stays in a KMS or an HSM.
type External struct {
	secret.Redacted[*External]

	// Signer is given a SHA-256 digest for a P-256 key, and must return an ASN.1 signature. It is given a SHA-256
	// digest for an RSA key (PKCS #1 v1.5), and the whole message for an Ed25519 key. Every login and refresh calls
	// it, possibly concurrently.
	Signer crypto.Signer

	// KeyID is the kid. Empty means the key's RFC 7638 thumbprint.
	KeyID string

	// From is when the key starts signing. The zero value means from the beginning. The key with the latest From
	// that is not in the future signs, and the others only verify.
	From time.Time
}

// New returns a KeySet of external keys. To rotate, call SetKeys with the next key added. Such a set cannot be
// saved. External signatures may not be deterministic, so a retried refresh may get tokens with the same jti but a
// different signature.
func New(keys ...External) (*KeySet, error) {
	s := new(KeySet)
	return s, s.SetKeys(keys...)
}

// SetKeys replaces the keys with external keys; see [New]. If it returns an error, the keys are unchanged.
func (s *KeySet) SetKeys(keys ...External) error {
	if len(keys) == 0 || len(keys) > jwks.MaxKeys {
		return fmt.Errorf("signing: a KeySet of %d keys; 1 to %d are allowed", len(keys), jwks.MaxKeys)
	}
	pairs := make([]*Key, len(keys))
	for i, k := range keys {
		pair, err := k.key()
		if err != nil {
			return fmt.Errorf("signing: key %d: %w", i+1, err)
		}
		pairs[i] = pair
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replaceLocked(pairs)
}

func (k External) key() (*Key, error) {
	if k.Signer == nil {
		return nil, errors.New("it has no Signer")
	}
	if len(k.KeyID) > strict.MaxKeyIDLen {
		return nil, fmt.Errorf("its KeyID is longer than %d bytes", strict.MaxKeyIDLen)
	}
	pair, err := newKey(k.Signer)
	if err != nil {
		return nil, err
	}
	if !k.From.IsZero() {
		pair.from = rescind.MillisOf(k.From)
	}
	if k.KeyID != "" {
		pair.kid = k.KeyID
	}
	return pair, nil
}
