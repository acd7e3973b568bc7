package recordfmt

import (
	"encoding/binary"

	"rescind"
)

// Reader decodes the fields of a binary message in order. It accepts exactly one encoding of each value, and it does
// not allocate.
//
// The first error is permanent and discards the remaining input. All later reads return zero values, so the caller
// needs to check [Reader.Failed] only once, at the end.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a Reader of b. The Reader does not copy or change b.
func NewReader(b []byte) Reader { return Reader{rest: b} }

// Failed reports whether the input was too short or a field was invalid.
func (r *Reader) Failed() bool { return r.failed }

// Len returns the number of unread bytes.
func (r *Reader) Len() int { return len(r.rest) }

// Done reports whether the whole input has been read without an error.
func (r *Reader) Done() bool { return !r.failed && len(r.rest) == 0 }

// FailIf records an error if invalid is true. Callers use it for their own limits on a field.
func (r *Reader) FailIf(invalid bool) {
	if invalid {
		r.rest, r.failed = nil, true
	}
}

// Take returns the next n bytes, or nil if fewer remain. The result shares memory with the input.
func (r *Reader) Take(n int) []byte {
	if r.FailIf(len(r.rest) < n); r.failed {
		return nil
	}
	p := r.rest[:n]
	r.rest = r.rest[n:]
	return p
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if p := r.Take(1); p != nil {
		return p[0]
	}
	return 0
}

// Bool reads one byte, which must be 0 or 1.
func (r *Reader) Bool() bool {
	v := r.Byte()
	r.FailIf(v > 1)
	return v == 1
}

// Uint64 reads eight bytes in big-endian order.
func (r *Reader) Uint64() uint64 {
	if p := r.Take(8); p != nil {
		return binary.BigEndian.Uint64(p)
	}
	return 0
}

// Uvarint reads an unsigned varint. It rejects a varint that is padded with zeros.
func (r *Reader) Uvarint() uint64 {
	v, n := binary.Uvarint(r.rest)
	isPadded := n > 1 && r.rest[n-1] == 0
	if r.FailIf(n <= 0 || isPadded); r.failed {
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

// Count reads the length of a list whose elements take at least size bytes each. It fails if the length exceeds
// limit or the remaining input, so a forged length cannot cause a large allocation.
func (r *Reader) Count(limit, size int) int {
	n := r.Uvarint()
	if r.FailIf(n > uint64(limit) || n > uint64(len(r.rest)/size)); r.failed {
		return 0
	}
	return int(n)
}

// Digest reads a digest. It accepts any 16 bytes.
func (r *Reader) Digest() rescind.Digest {
	if p := r.Take(16); p != nil {
		return DigestOf(p)
	}
	return rescind.Digest{}
}

// Record reads a record. It fails if [Decode] refuses the record.
func (r *Reader) Record() rescind.Record {
	p := r.Take(Size)
	if p == nil {
		return rescind.Record{}
	}
	record, err := Decode(p)
	r.FailIf(err != nil)
	return record
}
