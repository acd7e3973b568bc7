package jws

import (
	"bytes"
	cryptorand "crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"rescind"
	"rescind/token/jwks"
)

const (
	// signaturesPerShard keeps a shard within 20 KiB, so that an insertion costs far less than the signature check
	// that precedes it.
	signaturesPerShard = 1024

	// maxSignatureShards bounds the memory of an empty cache. The shards of a very large cache grow instead.
	maxSignatureShards = 1 << 14
)

// SignatureCache remembers that a key has verified a token's signature. A verifier asks it when its cache of
// tokens misses. An entry takes 20 bytes instead of about 2 kB. A hit spares the public-key operation, but the token is
// parsed again.
//
// It guarantees the same result as a signature check. The verifier still selects the key from the issuer's current
// set, so a key that has left the set matches nothing. An entry is a keyed hash of the issuer, the key and the whole
// token, and is added only after a successful check. The hash key is secret, so a forger cannot search for a
// collision offline, and each online guess succeeds with a probability of about 2^-108.
//
// Memory grows with use. A full shard drops a random entry. A nil SignatureCache remembers nothing.
type SignatureCache struct {
	secret [32]byte
	limit  int // entries per shard
	shards []signatureShard
}

// signatureShard keeps its entries in a sorted slice, because a Go map would take about twice the memory.
type signatureShard struct {
	mu      sync.Mutex       // guards the fields below
	entries []signatureEntry // sorted by hash; the capacity never exceeds SignatureCache.limit
	hits    uint64
}

type signatureEntry struct {
	hash    signatureHash
	expires uint32 // in seconds since the Unix epoch
}

type signatureHash [16]byte

// keySalt binds the entries of a SignatureCache to one issuer and one public key.
type keySalt [sha256.Size]byte

// Salts holds what binds the entries of a SignatureCache to one issuer and its present keys. It serves one cache, and
// is safe for concurrent use.
type Salts struct {
	issuer string
	last   atomic.Pointer[keySalts]
}

// NewSalts returns the Salts of the issuer with this name.
func NewSalts(issuer string) *Salts { return &Salts{issuer: issuer} }

// keySalts holds the salt of each public key in one key set. It is immutable.
type keySalts struct {
	set   *jwks.Set
	byKey map[*jwks.Key]keySalt
}

// NewSignatureCache returns a cache for at most size signatures, or nil if size is not positive.
func NewSignatureCache(size int) *SignatureCache {
	if size <= 0 {
		return nil
	}
	shards := min((size-1)/signaturesPerShard+1, maxSignatureShards)
	c := &SignatureCache{limit: size / shards, shards: make([]signatureShard, shards)}
	cryptorand.Read(c.secret[:])
	return c
}

// salt returns the salt of a key in the issuer's set. It depends on the key's value and not on the set, so entries
// survive a reload or the rotation of other keys. An HMAC secret has no salt and is not cached, because verifying
// an HMAC costs no more than computing the cache entry.
func (c *SignatureCache) salt(of *Salts, set *jwks.Set, key *jwks.Key) (salt keySalt, ok bool) {
	if c == nil || key == nil {
		return salt, false
	}
	salts := of.last.Load()
	if salts == nil || salts.set != set {
		salts = &keySalts{set: set, byKey: make(map[*jwks.Key]keySalt)}
		issuer := sha256.Sum256([]byte(of.issuer))
		for _, k := range set.Keys {
			if public, err := x509.MarshalPKIXPublicKey(k.Public); err == nil {
				salts.byKey[k] = sha256.Sum256(append(append(c.secret[:], issuer[:]...), public...))
			}
		}
		of.last.Store(salts)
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

// Signer returns the candidate that is remembered to have verified raw, or nil.
func (c *SignatureCache) Signer(of *Salts, set *jwks.Set, candidates []*jwks.Key, raw string) *jwks.Key {
	for _, key := range candidates {
		if salt, cacheable := c.salt(of, set, key); cacheable && c.contains(salt.hash(raw)) {
			return key
		}
	}
	return nil
}

// Remember notes that key, a key of set, has verified raw. It does nothing if key is nil. expires is the token's exp,
// or 0. Remember may drop the entries that expired at or before the result of cutoff.
func (c *SignatureCache) Remember(
	of *Salts, set *jwks.Set, key *jwks.Key, raw string, expires rescind.Millis, cutoff func() rescind.Millis,
) {
	if salt, cacheable := c.salt(of, set, key); cacheable {
		c.add(salt.hash(raw), expires, cutoff())
	}
}

func (c *SignatureCache) shard(h signatureHash) *signatureShard {
	return &c.shards[binary.LittleEndian.Uint64(h[8:])%uint64(len(c.shards))]
}

func (c *SignatureCache) contains(h signatureHash) bool {
	s := c.shard(h)
	s.mu.Lock()
	defer s.mu.Unlock()
	_, found := s.searchLocked(h)
	if found {
		s.hits++
	}
	return found
}

// add remembers a good signature. expires is 0 for a token without exp. add may drop entries that expired at or before
// cutoff.
func (c *SignatureCache) add(h signatureHash, expires, cutoff rescind.Millis) {
	entry := signatureEntry{hash: h, expires: math.MaxUint32}
	if expires > 0 {
		entry.expires = uint32(min(expires/1000+1, math.MaxUint32))
	}
	s := c.shard(h)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.entries) == cap(s.entries) {
		s.makeSpaceLocked(c.limit, cutoff)
	}
	if i, found := s.searchLocked(h); !found {
		s.entries = slices.Insert(s.entries, i, entry)
	}
}

// searchLocked returns the index at which h is, or would be inserted.
func (s *signatureShard) searchLocked(h signatureHash) (i int, found bool) {
	return slices.BinarySearchFunc(s.entries, h, func(e signatureEntry, h signatureHash) int {
		return bytes.Compare(e.hash[:], h[:])
	})
}

// makeSpaceLocked frees at least one slot. It drops the expired entries, or a random entry if the shard is still at
// its limit. It then resizes the slice to what is left plus a quarter, so that memory follows the live tokens.
func (s *signatureShard) makeSpaceLocked(limit int, cutoff rescind.Millis) {
	s.entries = slices.DeleteFunc(s.entries, func(e signatureEntry) bool {
		return rescind.Millis(e.expires)*1000 <= cutoff
	})
	if len(s.entries) == limit {
		victim := rand.IntN(limit)
		s.entries = slices.Delete(s.entries, victim, victim+1)
	}
	if capacity := min(len(s.entries)*5/4+4, limit); capacity != cap(s.entries) {
		s.entries = append(make([]signatureEntry, 0, capacity), s.entries...)
	}
}

// Stats returns the number of entries and of hits.
func (c *SignatureCache) Stats() (entries int, hits uint64) {
	if c == nil {
		return 0, 0
	}
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		entries += len(s.entries)
		hits += s.hits
		s.mu.Unlock()
	}
	return entries, hits
}
