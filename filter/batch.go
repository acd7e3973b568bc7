package filter

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"sync/atomic"
	"unsafe"
)

// batch queues blocks, so that several are encrypted in a row. Go writes a block as two 8-byte halves, and AES loads
// all 16 bytes at once. The processor stalls on such a load until both writes have reached its cache. With a batch,
// that stall happens once and not for each block.
type batch struct {
	isTaken atomic.Bool // whoever sets it owns the other fields

	blocks [8][aes.BlockSize]byte
	owners [8]int // the index of the hash to which each block belongs
	n      int

	_ [64]byte // keeps batches on separate cache lines
}

// batches are reused, because the compiler moves every argument of a cipher.Block to the heap. A sync.Pool would break
// the promise of a check: it takes a lock and allocates after each garbage collection.
var batches [256]batch

// takeBatch returns an empty batch, which the caller must release. It never waits, and allocates only if all batches
// are taken. The search starts at a hash of the caller's stack address, so that goroutines rarely meet.
func takeBatch() *batch {
	const fibonacci = 0x9e3779b97f4a7c15 // Knuth's multiplicative hash
	var onStack byte
	first := int(uint64(uintptr(unsafe.Pointer(&onStack))) * fibonacci >> 56)
	for i := range len(batches) {
		if b := &batches[(first+i)%len(batches)]; b.isTaken.CompareAndSwap(false, true) {
			return b
		}
	}
	return new(batch)
}

// release gives an empty batch back.
func (b *batch) release() { b.isTaken.Store(false) }

// add queues a block whose encryption is to be xored into hashes[owner].
func (b *batch) add(block uint128, owner int) {
	binary.LittleEndian.PutUint64(b.blocks[b.n][:8], block.hi)
	binary.LittleEndian.PutUint64(b.blocks[b.n][8:], block.lo)
	b.owners[b.n] = owner
	b.n++
}

func (b *batch) isFull() bool { return b.n == len(b.blocks) }

// flush encrypts the queued blocks, xors each into its hash, and empties the batch.
func (b *batch) flush(c cipher.Block, hashes []uint128) {
	for i := range b.n {
		c.Encrypt(b.blocks[i][:], b.blocks[i][:])
	}
	for i, owner := range b.owners[:b.n] {
		hashes[owner] = hashes[owner].xor(blockOf(&b.blocks[i]))
	}
	b.n = 0
}
