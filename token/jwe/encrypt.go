package jwe

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rescind/internal/base/secret"
	"rescind/token/internal/strict"
)

// Encrypter encrypts the signed tokens of an issuer. It is safe for concurrent use.
//
// The same token always gives the same ciphertext, on every node, because a repeated refresh must get an identical
// response. The nonce is therefore an HMAC of the header and the token, so different tokens get different nonces.
// go-jose always draws a random nonce, which is why Encrypter calls AES-GCM itself.
type Encrypter struct {
	secret.Redacted[*Encrypter]

	keys   secret.Pointer[[]Key]
	active secret.Pointer[activeKey] // nil if no key encrypts
}

// activeKey is the key that encrypts, ready for use.
type activeKey struct {
	aead     cipher.AEAD
	header   string // in base64url
	nonceKey []byte
}

// NewEncrypter returns an Encrypter that uses the first of keys that is not DecryptOnly. That key must be for dir
// with AES-GCM. Without such a key, the Encrypter leaves tokens as they are.
func NewEncrypter(keys []Key) (*Encrypter, error) {
	var owned []Key
	for i, k := range keys {
		if err := k.validate(); err != nil {
			return nil, fmt.Errorf("encryption key %d: %w", i+1, err)
		}
		if k.KeyID == "" || slices.ContainsFunc(owned, func(other Key) bool { return other.KeyID == k.KeyID }) {
			return nil, fmt.Errorf("encryption key %d: it has no kid, or is listed twice", i+1)
		}
		owned = append(owned, k.owned())
	}

	e := &Encrypter{keys: secret.Hide(&owned)}
	i := slices.IndexFunc(owned, func(k Key) bool { return !k.DecryptOnly })
	if i < 0 {
		return e, nil
	}
	active := new(activeKey)
	if err := active.use(owned[i]); err != nil {
		return nil, fmt.Errorf("encryption key %d: %w", i+1, err)
	}
	e.active = secret.Hide(active)
	return e, nil
}

func (a *activeKey) use(k Key) error {
	if !k.IsDirect() || !strings.HasSuffix(k.Encryption, "GCM") {
		return errors.New("it must have alg dir and enc A128GCM, A192GCM or A256GCM")
	}
	secret := k.Key.([]byte)
	header, err := json.Marshal(map[string]string{"alg": algDir, "enc": k.Encryption, "kid": k.KeyID, "cty": "JWT"},
		json.Deterministic(true))
	if err != nil {
		return err
	}
	a.header = strict.Base64.EncodeToString(header)
	if a.nonceKey, err = hkdf.Key(sha256.New, secret, nil, "rescind jwe nonce", sha256.Size); err != nil {
		return err
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return err
	}
	a.aead, err = cipher.NewGCM(block)
	return err
}

// Keys returns the keys that decrypt the issuer's tokens.
func (e *Encrypter) Keys() []Key {
	if e.keys.Get() == nil {
		return nil
	}
	return slices.Clone(*e.keys.Get())
}

// Encrypt returns signed as a JWE in Compact Serialization, or unchanged if no key encrypts.
func (e *Encrypter) Encrypt(signed string) string {
	a := e.active.Get()
	if a == nil {
		return signed
	}
	mac := hmac.New(sha256.New, a.nonceKey)
	mac.Write([]byte(a.header + "." + signed))
	nonce := mac.Sum(nil)[:a.aead.NonceSize()]
	encrypted := a.aead.Seal(nil, nonce, []byte(signed), []byte(a.header))
	ciphertext, tag := encrypted[:len(signed)], encrypted[len(signed):]
	encode := strict.Base64.EncodeToString
	return a.header + ".." + encode(nonce) + "." + encode(ciphertext) + "." + encode(tag)
}
