package jwks

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"

	"github.com/go-json-experiment/json"

	"rescind/internal/userfile"
)

// maxNameless bounds the keys without a name: a forged token costs a signature check with
// each of them.
const maxNameless = 16

// Secrets returns the set of an issuer that signs by HMAC with one of these. A new secret
// is added before the issuer signs with it, and the old one removed when its last tokens
// have expired, so that nobody is logged out.
func Secrets(secrets [][]byte, allowed map[string]*Algorithm) (*Set, error) {
	return secretSet(secrets, func(secret []byte) error { return CheckSecret(secret, allowed) })
}

// ShortSecrets is Secrets for secrets of 16 bytes or more, whatever the algorithm needs.
func ShortSecrets(secrets [][]byte) (*Set, error) { return secretSet(secrets, checkShortSecret) }

func secretSet(secrets [][]byte, check func([]byte) error) (*Set, error) {
	keys := make([]*Key, len(secrets))
	for i, secret := range secrets {
		if err := check(secret); err != nil {
			return nil, err
		}
		keys[i] = &Key{Type: TypeSymmetric, Public: secret}
	}
	return nameless(keys)
}

// PublicKeys returns a set of *rsa.PublicKey, *ecdsa.PublicKey and ed25519.PublicKey.
func PublicKeys(public []crypto.PublicKey) (*Set, error) {
	keys := make([]*Key, len(public))
	for i, p := range public {
		m, err := Of(p, "")
		if err != nil {
			return nil, fmt.Errorf("key %d: a %T can't verify signatures", i+1, p)
		}
		raw, err := json.Marshal(m)
		if err != nil {
			return nil, fmt.Errorf("key %d: %w", i+1, err)
		}
		if keys[i], err = parseJWK(raw); err != nil {
			return nil, fmt.Errorf("key %d: %w", i+1, err)
		}
	}
	return nameless(keys)
}

// ParsePEM reads public keys and certificates (RFC 7468). Of a certificate only the key
// counts, not who signed it or until when it is valid: the file says whom to trust.
func ParsePEM(raw []byte) (*Set, error) {
	raw, err := userfile.PEM(raw)
	if err != nil {
		return nil, err
	}
	var public []crypto.PublicKey
	for block, rest := pem.Decode(raw); block != nil; block, rest = pem.Decode(rest) {
		key, err := publicKeyOf(block)
		if err != nil {
			return nil, fmt.Errorf("PEM block %d: %w", len(public)+1, err)
		}
		public = append(public, key)
	}
	return PublicKeys(public)
}

func publicKeyOf(block *pem.Block) (crypto.PublicKey, error) {
	switch block.Type {
	case "PUBLIC KEY":
		return x509.ParsePKIXPublicKey(block.Bytes)
	case "RSA PUBLIC KEY":
		return x509.ParsePKCS1PublicKey(block.Bytes)
	case "CERTIFICATE":
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		return c.PublicKey, nil
	default:
		return nil, errors.New("it is neither a public key nor a certificate; never give a verifier a private key")
	}
}

func nameless(keys []*Key) (*Set, error) {
	switch {
	case len(keys) == 0:
		return nil, errors.New("there is no key")
	case len(keys) > maxNameless:
		return nil, fmt.Errorf("there are %d keys without a kid; at most %d are tried", len(keys), maxNameless)
	}
	return &Set{Keys: keys, nameless: true}, nil
}
