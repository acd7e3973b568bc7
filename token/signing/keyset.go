package signing

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"

	"rescind"
	"rescind/token/internal/names"
	"rescind/token/jwks"
)

// KeySet holds an issuer's keys. One key signs at any time, and all of them verify. The clock determines which key
// signs, so nodes with the same keys switch at the same moment. A KeySet is safe for concurrent use.
type KeySet struct {
	// mu guards pairs; public is derived from it, for readers that don't wait.
	mu     sync.Mutex
	pairs  []*Key // the latest to sign first; never empty, and never changed in place
	public atomic.Pointer[jwks.Set]

	looked atomic.Int64 // when Follow last began to look at the file, and could read it; 0: it does not
}

// Outdated reports whether a token with the given issue time may have been signed with a key that was added to the
// file after Follow last read it, allowing for clock skew. It returns false if Follow is not running. It does not
// block.
func (s *KeySet) Outdated(issued rescind.Millis) bool {
	looked := rescind.Millis(s.looked.Load())
	return looked != 0 && issued.Add(rescind.MaxClockSkew) >= looked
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

// replaceLocked makes pairs the keys of s. If none of them is new, retired or gone, what
// was verified before stays so.
func (s *KeySet) replaceLocked(pairs []*Key) error {
	pairs = bySigning(pairs)
	if latest := *pairs[0]; latest.until != 0 { // its successor was dropped: it signs on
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

// bySigning returns pairs in their order in KeySet.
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
	return pairs[len(pairs)-1] // a clock that is behind: the oldest is what verifiers know
}

// SignJWT encodes claims as JSON and returns them as a JWT of type typ, signed with the current key. It is for
// documents other than tokens, such as introspection responses (RFC 9701). It rejects the typ values of tokens, so
// that such a document cannot be mistaken for one.
func (s *KeySet) SignJWT(typ string, claims any) (string, error) {
	if slices.Contains(
		[]string{"", names.JWT, names.Access, names.Refresh, names.OneTime, names.Logout},
		names.NormalType(typ),
	) {
		return "", fmt.Errorf("signing: a statement: %.40q is the type of a token", typ)
	}
	key := s.Signer(rescind.MillisOf(time.Now()))
	raw, err := key.Sign(typ, claims)
	if err != nil {
		return "", fmt.Errorf("signing: a statement: %w", err)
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

// fileKey is a key as it stands in a file: a JWK, and when it signs and is
// dropped, named like the same times in a token.
type fileKey struct {
	jwks.JWK
	From  int64 `json:"nbf,omitzero"` // in milliseconds
	Until int64 `json:"exp,omitzero"`
}

// marshal writes the keys as a JWK Set, with their private part and their times
// if private.
func (s *KeySet) marshal(private bool) ([]byte, error) {
	s.mu.Lock()
	pairs := s.pairs
	s.mu.Unlock()
	if !private {
		pairs = living(pairs, rescind.MillisOf(time.Now()))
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
