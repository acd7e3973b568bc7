package jwe

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"

	"rescind/token/internal/strict"
)

// Encrypter encrypts the signed tokens of an issuer. It is safe for concurrent use.
//
// The same token always gives the same ciphertext, on every node, because a repeated refresh must get an identical
// response. The nonce is therefore an HMAC of the header and the token, so different tokens get different nonces.
// go-jose always draws a random nonce, which is why Encrypter calls AES-GCM itself.
type Encrypter struct {
	keys []Key

	// The fields below belong to the key that encrypts. aead is nil if no key does.
	aead     cipher.AEAD
	header   string // in base64url
	nonceKey []byte
}

// NewEncrypter returns an Encrypter that uses the first of keys that is not DecryptOnly. That key must be for dir
// with AES-GCM. Without such a key, the Encrypter leaves tokens as they are.
func NewEncrypter(keys []Key) (*Encrypter, error) {
	e := new(Encrypter)
	for i, k := range keys {
		if err := k.Validate(); err != nil {
			return nil, fmt.Errorf("encryption key %d: %w", i+1, err)
		}
		if k.KeyID == "" || slices.ContainsFunc(e.keys, func(other Key) bool { return other.KeyID == k.KeyID }) {
			return nil, fmt.Errorf("encryption key %d: it has no kid, or is listed twice", i+1)
		}
		e.keys = append(e.keys, k.owned())
	}
	i := slices.IndexFunc(e.keys, func(k Key) bool { return !k.DecryptOnly })
	if i < 0 {
		return e, nil
	}
	if err := e.use(e.keys[i]); err != nil {
		return nil, fmt.Errorf("encryption key %d: %w", i+1, err)
	}
	return e, nil
}

func (e *Encrypter) use(k Key) error {
	if !k.IsDirect() || !strings.HasSuffix(k.Encryption, "GCM") {
		return errors.New("it must have alg dir and enc A128GCM, A192GCM or A256GCM")
	}
	secret := k.Key.([]byte)
	header, err := json.Marshal(map[string]string{"alg": algDir, "enc": k.Encryption, "kid": k.KeyID, "cty": "JWT"},
		json.Deterministic(true))
	if err != nil {
		return err
	}
	e.header = strict.Base64.EncodeToString(header)
	if e.nonceKey, err = hkdf.Key(sha256.New, secret, nil, "rescind jwe nonce", sha256.Size); err != nil {
		return err
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return err
	}
	e.aead, err = cipher.NewGCM(block)
	return err
}

// Keys returns the keys that decrypt the issuer's tokens.
func (e *Encrypter) Keys() []Key { return slices.Clone(e.keys) }

// Encrypt returns signed as a JWE in Compact Serialization, or unchanged if no key encrypts.
func (e *Encrypter) Encrypt(signed string) string {
	if e.aead == nil {
		return signed
	}
	mac := hmac.New(sha256.New, e.nonceKey)
	mac.Write([]byte(e.header + "." + signed))
	nonce := mac.Sum(nil)[:e.aead.NonceSize()]
	encrypted := e.aead.Seal(nil, nonce, []byte(signed), []byte(e.header))
	ciphertext, tag := encrypted[:len(signed)], encrypted[len(signed):]
	encode := strict.Base64.EncodeToString
	return e.header + ".." + encode(nonce) + "." + encode(ciphertext) + "." + encode(tag)
}

// String hides the keys from fmt.
func (e Encrypter) String() string { return "jwe.Encrypter(redacted)" }

// GoString hides the keys from fmt's %#v.
func (e Encrypter) GoString() string { return e.String() }
