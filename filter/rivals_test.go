package filter

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"encoding/binary"
	"slices"
	"testing"
	"time"
	"unsafe"

	"github.com/dchest/siphash"
	"github.com/minio/highwayhash"
	"golang.org/x/crypto/blake2s"

	"rescind"
)

// BenchmarkKeyedHashes sets our PMAC beside established keyed hashes that need no assembly of
// ours. It times what a check of a token does: three identifiers are hashed and looked up in the
// Bloom filter of a million records. It reports the medians of the ratios to PMAC.
func BenchmarkKeyedHashes(b *testing.B) {
	p, s := newPRF([16]byte{}), newSet(0)
	s.MergeAll(mixed(1_000_000, numShards), func(rescind.Record) {})
	blockCipher, _ := aes.NewCipher(testKey[:16])
	gcm, _ := cipher.NewGCM(blockCipher)
	blake, _ := blake2s.New128(testKey[:])
	out := make([]byte, 16)
	rivals := map[string]func(id []byte) uint128{
		"siphash": func(id []byte) uint128 { hi, lo := siphash.Hash128(1, 2, id); return uint128{hi, lo} },
		"highway": func(id []byte) uint128 { return blockOf(highwayhash.Sum128(id, testKey[:])) },
		"blake2s": func(id []byte) uint128 {
			blake.Reset()
			blake.Write(id)
			return blockOf([16]byte(blake.Sum(out[:0])))
		},
		"gmac": func(id []byte) uint128 { // encrypted once more, since the nonce is fixed
			blockCipher.Encrypt(out, gcm.Seal(out[:0], testKey[:12], nil, id))
			return blockOf([16]byte(out))
		},
		"cmac": func(id []byte) uint128 { // without its subkey, which costs one XOR
			clear(out)
			for part := range slices.Chunk(id, 16) {
				subtle.XORBytes(out, out, part)
				blockCipher.Encrypt(out, out)
			}
			return blockOf([16]byte(out))
		},
	}
	const tokens, size = 4096, 36
	text, hashes, made := make([]byte, tokens*3*size), make([]uint128, 3), uint64(0)
	timed := func(hashAll func(ids []byte)) float64 {
		for id := range slices.Chunk(text, size) {
			made++
			binary.LittleEndian.PutUint64(id, made)
		}
		began := time.Now()
		for ids := range slices.Chunk(text, 3*size) {
			hashAll(ids)
			made += s.mayHoldEach(hashes, 1<<rescind.ScopeJTI|1<<rescind.ScopeSID|1<<rescind.ScopeSub)
		}
		return float64(time.Since(began)) / tokens
	}
	figures := map[string][]float64{}
	for b.Loop() {
		ours := timed(func(ids []byte) {
			all := unsafe.String(&ids[0], len(ids))
			three := [3]string{all[:size], all[size : 2*size], all[2*size:]}
			hash(p, &p.start, &three[0], 3, &hashes[0])
		})
		figures["ns/check"] = append(figures["ns/check"], ours)
		for name, one := range rivals {
			figures[name+"/pmac"] = append(figures[name+"/pmac"], timed(func(ids []byte) {
				for i := range hashes {
					hashes[i] = one(ids[i*size:][:size])
				}
			})/ours)
		}
	}
	for name, rounds := range figures {
		slices.Sort(rounds)
		b.ReportMetric(rounds[len(rounds)/2], name)
	}
}
