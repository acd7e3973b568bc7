package wire

import (
	"encoding/binary"
	"slices"
	"time"

	"rescind"
	"rescind/internal/recordfmt"
)

// reader decodes the fields of a message in order. It records any error in failed, so that the caller needs to
// check only once. After an error, reads return zero values.
type reader struct {
	b      []byte
	failed bool
}

func (r *reader) failIf(invalid bool) { r.failed = r.failed || invalid }

func (r *reader) take(n int) []byte {
	if r.failed || len(r.b) < n {
		r.failed = true
		r.b = nil
		return nil
	}
	p := r.b[:n]
	r.b = r.b[n:]
	return p
}

func (r *reader) byte() byte {
	if p := r.take(1); p != nil {
		return p[0]
	}
	return 0
}

func (r *reader) bool() bool {
	v := r.byte()
	r.failIf(v > 1)
	return v == 1
}

func (r *reader) uint64() uint64 {
	if p := r.take(8); p != nil {
		return binary.BigEndian.Uint64(p)
	}
	return 0
}

func (r *reader) origin() Origin { return Origin(r.uint64()) }

// uvarint reads a varint. It rejects padded varints, so that every message has exactly one encoding.
func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	isPadded := n > 1 && r.b[n-1] == 0
	if r.failed || n <= 0 || isPadded {
		r.failed = true
		return 0
	}
	r.b = r.b[n:]
	return v
}

// count reads the length of a list whose elements take at least size bytes each. It fails if the length exceeds
// limit or the remaining input, so a forged length cannot cause a large allocation.
func (r *reader) count(limit, size int) int {
	v := r.uvarint()
	if v > uint64(limit) || v > uint64(len(r.b)/size) {
		r.failed = true
		return 0
	}
	return int(v)
}

func (r *reader) position() Position { return Position{Epoch: r.uvarint(), Seq: r.uvarint()} }

func (r *reader) digest() rescind.Digest {
	if p := r.take(16); p != nil {
		return recordfmt.DigestOf(p)
	}
	return rescind.Digest{}
}

func (r *reader) records() []rescind.Record {
	records := make([]rescind.Record, r.count(MaxRecords, recordfmt.Size))
	p := r.take(len(records) * recordfmt.Size)
	for i := range len(p) / recordfmt.Size {
		var err error
		records[i], err = recordfmt.Decode(p[i*recordfmt.Size:])
		r.failIf(err != nil)
	}
	return records
}

func (r *reader) vector() []VectorEntry {
	entries := make([]VectorEntry, r.count(MaxVectorEntries, 15))
	for i := range entries {
		entries[i] = VectorEntry{Origin: r.origin(), At: r.position(), Past: r.position()}
		flags := r.byte()
		r.failIf(flags > 7)
		entries[i].Based = flags&1 != 0
		entries[i].Left = flags&2 != 0
		entries[i].Counts = flags&4 != 0
		entries[i].Echo = r.uvarint()
		age := r.uvarint()
		r.failIf(age > uint64(MaxAge/time.Millisecond) || entries[i].Origin == 0)
		entries[i].Age = time.Duration(age) * time.Millisecond
	}
	return entries
}

// MaxAge limits VectorEntry.Age, so that arithmetic on ages cannot overflow. The limit itself is AgeUnknown, which
// means that the age is not known.
const (
	MaxAge     = 100 * 365 * 24 * time.Hour
	AgeUnknown = MaxAge
)

// MaxClock limits the timestamps in messages, so that arithmetic on them cannot overflow.
const MaxClock = rescind.Millis(MaxAge / time.Millisecond)

func appendPosition(b []byte, p Position) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, p.Epoch), p.Seq)
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendRecords(b []byte, records []rescind.Record) []byte {
	b = binary.AppendUvarint(b, uint64(len(records)))
	b = slices.Grow(b, len(records)*recordfmt.Size+MACSize)
	for _, r := range records {
		b = r.Append(b)
	}
	return b
}

func appendVector(b []byte, entries []VectorEntry) []byte {
	b = binary.AppendUvarint(b, uint64(len(entries)))
	for _, v := range entries {
		b = binary.BigEndian.AppendUint64(b, uint64(v.Origin))
		b = appendPosition(appendPosition(b, v.At), v.Past)
		var flags byte
		for i, is := range []bool{v.Based, v.Left, v.Counts} {
			if is {
				flags |= 1 << i
			}
		}
		b = binary.AppendUvarint(append(b, flags), v.Echo)
		// Round up, so that a peer never appears to have been heard more recently than it was.
		b = binary.AppendUvarint(b, uint64((v.Age+time.Millisecond-1)/time.Millisecond))
	}
	return b
}
