package jws

import (
	"crypto"
	"crypto/hmac"
	"hash"
	"sync"

	"github.com/golang-jwt/jwt/v5"

	"rescind/token/jwks"
)

// MACPool reuses keyed HMAC states, because setting one up costs more than hashing a token. It keeps a state for
// each key that it has seen, so it must serve one issuer, and be dropped with that issuer's keys.
// The zero value is ready for use.
type MACPool struct{ pool sync.Pool }

type macStates struct {
	byKey  map[macKey]hash.Hash
	buffer []byte
}

type macKey struct {
	key  *jwks.Key
	hash crypto.Hash
}

// Signer returns the first of the keys that verifies the signature of c, or nil.
func (p *MACPool) Signer(c Compact, alg *jwks.Algorithm, keys []*jwks.Key) *jwks.Key {
	method, isHMAC := alg.Method.(*jwt.SigningMethodHMAC)
	if !isHMAC {
		return c.Signer(alg, keys)
	}
	s, ok := p.pool.Get().(*macStates)
	if !ok {
		s = &macStates{byKey: make(map[macKey]hash.Hash)}
	}
	defer p.pool.Put(s)
	for _, key := range keys {
		secret, isSecret := key.Public.([]byte)
		if !isSecret {
			continue
		}
		mac := s.byKey[macKey{key, method.Hash}]
		if mac == nil {
			mac = hmac.New(method.Hash.New, secret)
			s.byKey[macKey{key, method.Hash}] = mac
		}
		s.buffer = append(s.buffer[:0], c.SigningInput...)
		mac.Reset()
		mac.Write(s.buffer)
		if hmac.Equal(mac.Sum(s.buffer[:0]), c.Signature) {
			return key
		}
	}
	return nil
}
