package issuer

import (
	"fmt"

	"rescind/token"
	"rescind/token/jwe"
)

// SetEncryptionKeys replaces Config.EncryptionKeys. On an error the old keys stay. Verifiers that were configured with
// Trust keep the old keys until the caller passes a new Trust to their SetIssuers. Safe for concurrent use.
//
// To replace a key without refusing a token, add the new key as DecryptOnly everywhere, then put it first and clear
// DecryptOnly. Remove the old key after SessionLifetime.
func (i *Issuer) SetEncryptionKeys(keys []jwe.Key) error {
	encrypter, err := jwe.NewEncrypter(keys)
	if err != nil {
		return fmt.Errorf("issuer: %w", err)
	}
	i.rekeying.Lock()
	defer i.rekeying.Unlock()
	trust := i.Trust()
	trust.DecryptionKeys = encrypter.Keys()
	if err := i.verifier.SetIssuers([]token.TrustedIssuer{trust}); err != nil {
		return err
	}
	i.encrypter.Store(encrypter)
	return nil
}

// encrypt returns the token that the client gets for a signed one.
func (i *Issuer) encrypt(signed string) (string, error) {
	raw := i.encrypter.Load().Encrypt(signed)
	if len(raw) > token.DefaultMaxTokenBytes {
		return "", fmt.Errorf("it has %d bytes once it is encrypted, and at most %d are allowed",
			len(raw), token.DefaultMaxTokenBytes)
	}
	return raw, nil
}
