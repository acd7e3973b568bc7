package check

import (
	"strings"
	"sync"
	"unique"

	"github.com/bits-and-blooms/bloom/v3"

	"rescind"
	"rescind/filter"
)

// idSet is a set of revoked identifiers. check takes many identifiers at once, so that the cost of the interface call
// is negligible.
type idSet interface {
	add(id string)
	check(ids []string) (found int)
}

// setKind is a set that is measured. make returns an empty set with capacity for n identifiers.
type setKind struct {
	key, name string // These name the set in figures and in tables.
	make      func(n int) idSet
}

var (
	ourSet   = setKind{"rescind", "Rescind", func(int) idSet { return newRescindSet() }}
	usualSet = setKind{"bloom_rwmutex_map", "a Bloom filter, an RWMutex and a map", newBloomMap}
)

// issuer is interned as in package token, because package filter recognises an issuer by its interned string.
var (
	issuerHandle = unique.Make("https://bench.rescind.invalid")
	issuer       = issuerHandle.Value()
)

const expiry = 2_000_000_000 // All entries expire at this Unix time, in 2033.

// rescindSet checks one identifier in the way that a verifier does after it has parsed a token.
type rescindSet struct{ set *filter.Set }

func newRescindSet() rescindSet {
	return rescindSet{filter.New(filter.Options{Key: [32]byte{1, 2, 3}})}
}

func (o rescindSet) record(scope rescind.Scope, id string) rescind.Record {
	k := rescind.Key{Scope: scope, Issuer: issuer, ID: id}
	return rescind.Record{Digest: o.set.Digest(k), IssuedBefore: rescind.Ever, ExpiresAt: expiry * 1000}
}

func (o rescindSet) add(id string) { o.set.Merge(o.record(rescind.ScopeJTI, id)) }

func (o rescindSet) check(ids []string) (found int) {
	t := rescind.Token{Issuer: issuer, IssuedAt: 1}
	for _, id := range ids {
		t.ID = id
		if o.set.Revoked(&t) {
			found++
		}
	}
	return found
}

// bloomMap is a Bloom filter in front of a map, behind one lock.
type bloomMap struct {
	mu      sync.RWMutex
	bloom   *bloom.BloomFilter
	expires map[string]int64
}

// newBloomMap returns a set for n identifiers, with a false-positive rate of 0.1 % in the Bloom filter.
func newBloomMap(n int) idSet {
	return &bloomMap{bloom: bloom.NewWithEstimates(uint(n), 0.001), expires: make(map[string]int64, n)}
}

func (m *bloomMap) add(id string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bloom.AddString(id)
	m.expires[strings.Clone(id)] = expiry
}

func (m *bloomMap) revoked(id string) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if !m.bloom.TestString(id) {
		return false
	}
	_, ok := m.expires[id]
	return ok
}

func (m *bloomMap) check(ids []string) (found int) {
	for _, id := range ids {
		if m.revoked(id) {
			found++
		}
	}
	return found
}
