package token

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"maps"
	"math"
	"sync"

	"rescind"
	"rescind/token/jwks"
)

// signatureShards is the number of shards. It keeps each shard small enough to be copied in about a millisecond.
const signatureShards = 64

// signatureCache remembers that a key has verified a token's signature. It is used when the token cache misses:
// an entry takes 20 bytes instead of 1.7 kB, and a hit skips the public-key operation but parses the token again.
//
// It guarantees the same result as a signature check. The verifier still selects the key from the issuer's current
// set, so a key that has left the set matches nothing. An entry is a keyed hash of the issuer, the key and the whole
// token, and is added only after a successful check. The hash key is secret, so a forger cannot search for a
// collision offline, and each online guess succeeds with a probability of about 2^-108.
//
// Memory grows with use. A full shard drops arbitrary entries. A nil signatureCache remembers nothing.
type signatureCache struct {
	secret [32]byte
	limit  int // entries per shard
	shards [signatureShards]signatureShard
}

type signatureShard struct {
	mu      sync.Mutex               // guards the fields below
	expires map[signatureHash]uint32 // in seconds since the Unix epoch
	hits    uint64
	deleted int // entries deleted from expires since it was made

	_ [96]byte // pads the shard to two cache lines
}

type signatureHash [16]byte

// keySalt binds the entries of a signatureCache to one issuer and one public key.
type keySalt [sha256.Size]byte

// keySalts holds the salt of each public key in one key set. It is immutable.
type keySalts struct {
	set   *jwks.Set
	byKey map[*jwks.Key]keySalt
}

// newSignatureCache returns a cache for about size signatures, or nil if size is not positive.
func newSignatureCache(size int) *signatureCache {
	if size <= 0 {
		return nil
	}
	c := &signatureCache{limit: (size-1)/signatureShards + 1}
	rand.Read(c.secret[:])
	for i := range c.shards {
		c.shards[i].expires = make(map[signatureHash]uint32)
	}
	return c
}

// salt returns the salt of a key in the issuer's set. It depends on the key's value and not on the set, so entries
// survive a reload or the rotation of other keys. An HMAC secret has no salt and is not cached, because verifying
// an HMAC costs no more than computing the cache entry.
func (c *signatureCache) salt(t *trusted, set *jwks.Set, key *jwks.Key) (salt keySalt, ok bool) {
	if c == nil || key == nil {
		return salt, false
	}
	salts := t.salts.Load()
	if salts == nil || salts.set != set {
		salts = &keySalts{set: set, byKey: make(map[*jwks.Key]keySalt)}
		issuer := sha256.Sum256([]byte(t.Issuer))
		for _, k := range set.Keys {
			if public, err := x509.MarshalPKIXPublicKey(k.Public); err == nil {
				salts.byKey[k] = sha256.Sum256(append(append(c.secret[:], issuer[:]...), public...))
			}
		}
		t.salts.Store(salts)
	}
	salt, ok = salts.byKey[key]
	return salt, ok
}

// hash returns the entry for raw. Truncation hides most of SHA-256's state, so the hash cannot be extended.
func (s keySalt) hash(raw string) signatureHash {
	var buffer [2048]byte // keeps tokens of the usual size off the heap
	sum := sha256.Sum256(append(append(buffer[:0], s[:]...), raw...))
	return signatureHash(sum[:])
}

// signer returns the candidate that is remembered to have verified raw, or nil.
func (c *signatureCache) signer(t *trusted, set *jwks.Set, candidates []*jwks.Key, raw string) *jwks.Key {
	for _, key := range candidates {
		if salt, cacheable := c.salt(t, set, key); cacheable && c.contains(salt.hash(raw)) {
			return key
		}
	}
	return nil
}

func (c *signatureCache) shard(h signatureHash) *signatureShard {
	return &c.shards[h[0]%signatureShards]
}

func (c *signatureCache) contains(h signatureHash) bool {
	s := c.shard(h)
	s.mu.Lock()
	defer s.mu.Unlock()
	_, found := s.expires[h]
	if found {
		s.hits++
	}
	return found
}

// add remembers a good signature. expires is 0 for a token without exp. add also examines a few entries of the same
// shard, and drops those that expired at or before cutoff.
func (c *signatureCache) add(h signatureHash, expires, cutoff rescind.Millis) {
	seconds := uint32(math.MaxUint32)
	if expires > 0 {
		seconds = uint32(min(expires/1000+1, math.MaxUint32))
	}
	s := c.shard(h)
	s.mu.Lock()
	defer s.mu.Unlock()
	left := min(expirySample, len(s.expires))
	for old, at := range s.expires { // Go begins at a random entry
		left--
		needsSpace := left == 0 && len(s.expires) >= c.limit
		if needsSpace || rescind.Millis(at)*1000 <= cutoff {
			delete(s.expires, old)
			s.deleted++
		}
		if left == 0 {
			break
		}
	}
	s.expires[h] = seconds
	if s.deleted >= c.limit { // deleted slots make a Go map grow, and it never shrinks
		fresh := make(map[signatureHash]uint32, len(s.expires))
		maps.Copy(fresh, s.expires)
		s.expires = fresh
		s.deleted = 0
	}
}

// stats returns the number of entries and of hits.
func (c *signatureCache) stats() (entries int, hits uint64) {
	if c == nil {
		return 0, 0
	}
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		entries += len(s.expires)
		hits += s.hits
		s.mu.Unlock()
	}
	return entries, hits
}
