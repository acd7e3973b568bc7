package jwe

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"

	"rescind/internal/base/secret"
	"rescind/internal/protocol/keys"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// Key decrypts tokens that an issuer encrypts for this service (JWE,
// RFC 7516). Algorithm, Encryption and Key are required.
type Key struct {
	secret.Redacted[*Key]

	// KeyID is compared with the kid of the JWE header byte for byte. Two different keys
	// of a Verifier must not share one. A key without KeyID is tried for tokens whose kid no key has.
	// A token without kid is tried with each key that fits its alg and enc, if there are at most four.
	KeyID string

	// Algorithm is the one alg that Key is used with (RFC 7518 section 4): dir, RSA-OAEP, RSA-OAEP-256, ECDH-ES, or
	// a key wrap: A128KW, A128GCMKW or ECDH-ES+A128KW, each also with 192 or 256.
	Algorithm string

	// Encryption is the one enc that Key is used with (RFC 7518 section 5):
	// A128GCM, A192GCM, A256GCM, A128CBC-HS256, A192CBC-HS384 or A256CBC-HS512.
	Encryption string

	// Key is the key material. For RSA-OAEP it is an *rsa.PrivateKey of at least 2048 bits. For ECDH-ES it is an
	// *ecdsa.PrivateKey on P-256, P-384 or P-521. Otherwise it is a random []byte of the length that the key wrap
	// requires or, for dir, that Encryption requires. Any unauthenticated sender can cause one operation with this
	// key for each token.
	Key any

	// DecryptOnly prevents an [Encrypter] from encrypting with this key. Set it on a new key until every verifier
	// has that key.
	DecryptOnly bool
}

// IsDirect reports whether the key is for dir. Only a holder of such a key can write a token that it decrypts.
func (k Key) IsDirect() bool { return k.Algorithm == algDir }

// decryptsLike reports whether k and other decrypt the same tokens, whatever their KeyID.
func (k Key) decryptsLike(other Key) bool {
	if k.Algorithm != other.Algorithm || k.Encryption != other.Encryption {
		return false
	}
	switch key := k.Key.(type) {
	case []byte:
		secret, _ := other.Key.([]byte)
		return subtle.ConstantTimeCompare(key, secret) == 1
	case *rsa.PrivateKey:
		private, ok := other.Key.(*rsa.PrivateKey)
		return ok && key.PublicKey.Equal(&private.PublicKey)
	case *ecdsa.PrivateKey:
		private, ok := other.Key.(*ecdsa.PrivateKey)
		return ok && key.PublicKey.Equal(&private.PublicKey)
	}
	return false
}

// owned returns k with a copy of its secret, which the caller may wipe.
func (k Key) owned() Key {
	if secret, ok := k.Key.([]byte); ok {
		k.Key = slices.Clone(secret)
	}
	return k
}

// validate returns an error if k is invalid. The error contains no key material.
func (k Key) validate() error {
	if len(k.KeyID) > strict.MaxKeyIDLen {
		return fmt.Errorf("its KeyID is longer than %d bytes", strict.MaxKeyIDLen)
	}
	enc, ok := encryptions[k.Encryption]
	if !ok {
		return fmt.Errorf("enc %.20q is not supported; set it to the tokens' enc: %s", k.Encryption, namesOf(encryptions))
	}
	switch alg, ok := algorithms[k.Algorithm]; {
	case !ok:
		return fmt.Errorf("alg %.20q is not supported; use %s", k.Algorithm, namesOf(algorithms))
	case alg.kind == rsaKey:
		return checkRSADecryption(k.Key)
	case alg.kind == ecKey:
		return checkECDH(k.Key)
	default:
		return k.checkShared(cmp.Or(alg.keyBytes, enc.key))
	}
}

func (k Key) checkShared(bytes int) error {
	secret, ok := k.Key.([]byte)
	switch {
	case !ok || len(secret) != bytes:
		return fmt.Errorf("%s with %s needs a shared key of exactly %d bytes", k.Algorithm, k.Encryption, bytes)
	case keys.IsPublished(secret):
		return errors.New("the key is a published example; use random bytes")
	case !jwks.LooksRandom(secret):
		return errors.New("the key repeats a few bytes; use random ones")
	}
	return nil
}

func checkRSADecryption(key any) error {
	private, ok := key.(*rsa.PrivateKey)
	if !ok || private == nil {
		return errors.New("RSA-OAEP needs an *rsa.PrivateKey")
	}
	if err := private.Validate(); err != nil {
		return errors.New("the RSA key is malformed")
	}
	return jwks.CheckRSA(&private.PublicKey)
}

func checkECDH(key any) error {
	private, ok := key.(*ecdsa.PrivateKey)
	if !ok || private == nil {
		return errors.New("ECDH-ES needs an *ecdsa.PrivateKey")
	}
	switch private.Curve {
	case elliptic.P256(), elliptic.P384(), elliptic.P521():
	default:
		return errors.New("ECDH-ES needs a key on P-256, P-384 or P-521")
	}
	if !jwks.HalvesMatch(private) {
		return errors.New("the public part does not belong to the private part")
	}
	return nil
}
