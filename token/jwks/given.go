package jwks

import (
	"crypto"
	"crypto/ecdh"
	"crypto/x509"
	"encoding/json/v2"
	"encoding/pem"
	"errors"
	"fmt"

	"rescind/internal/base/userfile"
)

// maxNameless limits the number of keys without a kid, because a forged token costs a signature check with each.
const maxNameless = 16

// Secrets returns a Set of HMAC secrets, each of which must pass [CheckSecret]. To rotate a secret without logging
// anyone out, add the new secret before the issuer signs with it, and remove the old one after its last tokens have
// expired.
func Secrets(secrets [][]byte, allowed map[string]*Algorithm) (*Set, error) {
	return secretSet(secrets, func(secret []byte) error { return CheckSecret(secret, allowed) })
}

// ShortSecrets is like Secrets, but accepts secrets of 16 bytes or more, regardless of the algorithm.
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

// PublicKeys returns a Set of the given keys, which must be of type *rsa.PublicKey, *ecdsa.PublicKey or
// ed25519.PublicKey.
func PublicKeys(public []crypto.PublicKey) (*Set, error) {
	keys := make([]*Key, len(public))
	for i, p := range public {
		if k, ok := p.(*ecdh.PublicKey); ok && k.Curve() == ecdh.X25519() {
			return nil, fmt.Errorf("key %d: %w", i+1, unsupportedCurve("X25519"))
		}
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

// ParsePEM parses public keys and certificates in PEM format (RFC 7468). It uses only the key of a certificate, and
// ignores its signer and validity period, because the file itself is the source of trust.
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
