package signing

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/base/secret"
	"rescind/token/internal/names"
	"rescind/token/jwks"
)

// KeySet holds an issuer's keys. One key signs at any time, and all of them verify. The clock determines which key
// signs, so nodes with the same keys switch at the same moment. A KeySet is safe for concurrent use.
type KeySet struct {
	secret.Redacted[*KeySet]

	// mu guards pairs. public is derived from pairs, so that verifiers need no lock.
	mu     sync.Mutex
	pairs  []*Key // sorted by from, latest first; never empty, and never changed in place
	public atomic.Pointer[jwks.Set]

	lastRead atomic.Int64 // when Follow's last successful check of the file began; 0 if Follow is not running
}

// Outdated reports whether a token with the given issue time may have been signed with a key that was added to the
// file after Follow last read it, allowing for clock skew. It returns false if Follow is not running. It does not
// block.
func (s *KeySet) Outdated(issued rescind.Millis) bool {
	lastRead := rescind.Millis(s.lastRead.Load())
	return lastRead != 0 && issued.Add(rescind.MaxClockSkew) >= lastRead
}

// Generate returns a set with one new key, for ES256.
func Generate() (*KeySet, error) { return GenerateFor(ES256) }

// GenerateFor returns a set with one new key for one of Algorithms.
func GenerateFor(algorithm string) (*KeySet, error) {
	k, err := generateKey(algorithm, 0)
	if err != nil {
		return nil, err
	}
	s := new(KeySet)
	return s, s.replaceLocked([]*Key{k}) // nobody else has s yet
}

// replaceLocked makes pairs the keys of s. It keeps the public set if no key is new, retired or removed, so that
// verifiers' caches stay valid.
func (s *KeySet) replaceLocked(pairs []*Key) error {
	pairs = bySigning(pairs)
	if latest := *pairs[0]; latest.until != 0 { // its successor was dropped, so it keeps signing
		latest.until = 0
		pairs[0] = &latest
	}
	keys := make([]*jwks.Key, len(pairs))
	for i, k := range pairs {
		keys[i] = &jwks.Key{
			KeyID:     k.kid,
			Algorithm: k.algorithm,
			Type:      k.form.Type,
			Curve:     k.form.Curve,
			Public:    k.public,
			Until:     k.until,
		}
		if i > 0 && k.until != 0 {
			keys[i].SignsUntil = pairs[i-1].from
		}
	}
	set, err := jwks.NewSet(keys)
	if err != nil {
		return fmt.Errorf("signing: key set: %w", err)
	}
	s.pairs = pairs
	if old := s.public.Load(); old == nil || !old.Equal(set) {
		s.public.Store(set)
	}
	return nil
}

// bySigning returns pairs sorted by the time at which they start signing, latest first.
func bySigning(pairs []*Key) []*Key {
	return slices.SortedStableFunc(slices.Values(pairs), func(a, b *Key) int { return cmp.Compare(b.from, a.from) })
}

// Public returns the public keys, or nil if the set was never filled. It returns the same pointer until a key is
// added, retired or removed. It does not block.
func (s *KeySet) Public() *jwks.Set {
	if s == nil {
		return nil
	}
	return s.public.Load()
}

// Signer returns the key that signs tokens issued at the given time.
func (s *KeySet) Signer(at rescind.Millis) *Key {
	s.mu.Lock()
	defer s.mu.Unlock()
	return signerOf(s.pairs, at)
}

func signerOf(pairs []*Key, now rescind.Millis) *Key {
	for _, k := range pairs {
		if k.from <= now {
			return k
		}
	}
	return pairs[len(pairs)-1] // the clock is behind; verifiers are sure to know the oldest key
}

// SignJWT encodes claims as JSON and returns them as a JWT of type typ, signed with the current key. It is for
// documents other than tokens, such as introspection responses (RFC 9701). It rejects the typ values of tokens, so
// that such a document cannot be mistaken for one.
func (s *KeySet) SignJWT(typ string, claims any) (string, error) {
	if slices.Contains(
		[]string{"", names.JWT, names.Access, names.Refresh, names.OneTime, names.Logout},
		names.NormalType(typ),
	) {
		return "", fmt.Errorf("signing: SignJWT: %.40q is the type of a token", typ)
	}
	key := s.Signer(rescind.MillisOf(time.Now()))
	raw, err := key.Sign(typ, claims)
	if err != nil {
		return "", fmt.Errorf("signing: SignJWT: %w", err)
	}
	return raw, nil
}

// JWKS returns the public keys as a JWK Set, for /.well-known/jwks.json. It omits keys whose tokens have all
// expired.
func (s *KeySet) JWKS() ([]byte, error) { return JointJWKS(s) }

// JointJWKS is JWKS for several sets that are published at one URL. It lists each key once.
func JointJWKS(sets ...*KeySet) ([]byte, error) {
	var joint KeySet
	for _, s := range sets {
		s.mu.Lock()
		for _, k := range s.pairs {
			if !slices.ContainsFunc(joint.pairs, func(other *Key) bool { return other.kid == k.kid }) {
				joint.pairs = append(joint.pairs, k)
			}
		}
		s.mu.Unlock()
	}
	return joint.marshal(false)
}

// fileKey is a key as it is stored in a file: a JWK with the times at which it starts signing and expires. The times
// are named like the corresponding claims of a token.
type fileKey struct {
	jwks.JWK
	From  int64 `json:"nbf,omitzero"` // in milliseconds
	Until int64 `json:"exp,omitzero"`
}

// marshal encodes the keys as a JWK Set. If private is set, it includes their private parts and times.
func (s *KeySet) marshal(private bool) ([]byte, error) {
	s.mu.Lock()
	pairs := s.pairs
	s.mu.Unlock()
	if !private {
		pairs = unexpired(pairs, rescind.MillisOf(time.Now()))
	}
	var doc struct {
		Keys []fileKey `json:"keys"`
	}
	for _, k := range pairs {
		if private && !k.held {
			return nil, errors.New("signing: a key that stays in a KMS or an HSM can't be saved")
		}
		jwk, err := k.jwk(private)
		if err != nil {
			return nil, err
		}
		f := fileKey{JWK: jwk}
		if private {
			f.From, f.Until = int64(k.from), int64(k.until)
		}
		doc.Keys = append(doc.Keys, f)
	}
	b, err := json.Marshal(doc)
	if err != nil {
		return nil, fmt.Errorf("signing: writing a JWK Set: %w", err)
	}
	return b, nil
}
