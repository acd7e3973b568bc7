package diskstore

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// Pebble's logs and manifests are blocks of 32 KiB, filled with chunks of
//
//	checksum 4, length 2, kind 1, payload                                   manifest
//	checksum 4, length 2, kind 1, log number 4, synced offset 8, payload    log
//
// All numbers are little-endian, and the checksum covers everything from kind on. "Synced offset" is how much of the
// log was known to be synced when the chunk was written. A block without space for another header ends in zeros. A log
// may overwrite a recycled file; the old chunks after its end then have another log number.
const (
	blockLen     = 32 << 10
	checksumFrom = 6 // the offset in a chunk header at which the checksummed bytes start
)

// chunkForm describes the chunk header of either a manifest or a log.
type chunkForm struct {
	header           int
	minKind, maxKind byte
	numbered         bool // has log number and synced offset
}

var (
	manifestForm = chunkForm{header: 7, minKind: 1, maxKind: 4}
	logForm      = chunkForm{header: 19, minKind: 9, maxKind: 12, numbered: true}
)

// chunks is the contents of a log or manifest.
type chunks struct {
	data   []byte
	number uint32
	form   chunkForm
}

// at returns the bytes of the chunk at i that the checksum covers, or nil if
// there can't be one.
func (c chunks) at(i, length int) []byte {
	end := i + c.form.header + length
	if end > len(c.data) || end > (i/blockLen+1)*blockLen {
		return nil
	}
	return c.data[i+checksumFrom : end]
}

func (c chunks) length(i int) int { return int(binary.LittleEndian.Uint16(c.data[i+4:])) }

// mine reports whether body has a chunk kind and log number that fit this file. It does not verify the checksum.
func (c chunks) mine(body []byte) bool {
	kind := body[0]
	return kind >= c.form.minKind && kind <= c.form.maxKind &&
		(!c.form.numbered || binary.LittleEndian.Uint32(body[1:]) == c.number)
}

// valid returns the length of the whole chunk at i, or 0 if there is none.
func (c chunks) valid(i int) int {
	if i+c.form.header > len(c.data) {
		return 0
	}
	body := c.at(i, c.length(i))
	if body == nil || !c.mine(body) || binary.LittleEndian.Uint32(c.data[i:]) != mask(crc32.Checksum(body, castagnoli)) {
		return 0
	}
	return checksumFrom + len(body)
}

// inspect returns ErrCorrupt if the valid chunks end because of damage. A clean end and a torn last write are not
// errors.
func (c chunks) inspect() error {
	end := c.end()
	if later, ok := c.provesMore(end); ok {
		return damaged("a bad chunk at %d before a good one at %d", end, later)
	}
	if c.oneBitOff(end) {
		return damaged("a flipped bit in the chunk at %d", end)
	}
	return nil
}

// end returns the offset at which the run of valid chunks from the start of the file ends.
func (c chunks) end() int {
	i := 0
	for {
		if n := c.valid(i); n > 0 {
			i += n
			continue
		}
		next := (i/blockLen + 1) * blockLen
		if next-i >= logForm.header || next > len(c.data) || !zero(c.data[i:next]) {
			return i
		}
		i = next
	}
}

// provesMore looks for a valid chunk after end which proves that the invalid chunk at end had been synced, and so was
// not torn. In a manifest any later chunk proves that, because each record is synced. In a log, the later chunk's
// synced offset must exceed end.
func (c chunks) provesMore(end int) (later int, ok bool) {
	for i := end + 1; i+c.form.header <= len(c.data); i++ {
		if !c.mine(c.data[i+checksumFrom:]) || c.valid(i) == 0 {
			continue
		}
		if !c.form.numbered || binary.LittleEndian.Uint64(c.data[i+11:]) > uint64(end) {
			return i, true
		}
	}
	return 0, false
}

func zero(b []byte) bool { return len(bytes.TrimLeft(b, "\x00")) == 0 }
