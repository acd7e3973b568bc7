package wire

import (
	"encoding/binary"
	"slices"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// reader adds the field types of this protocol to recordfmt.Reader.
type reader struct{ recordfmt.Reader }

func (r *reader) origin() Origin { return Origin(r.Uint64()) }

func (r *reader) position() Position { return Position{Epoch: r.Uvarint(), Seq: r.Uvarint()} }

func (r *reader) records() []rescind.Record {
	records := make([]rescind.Record, r.Count(MaxRecords, recordfmt.Size))
	p := r.Take(len(records) * recordfmt.Size)
	for i := range len(p) / recordfmt.Size {
		var err error
		records[i], err = recordfmt.Decode(p[i*recordfmt.Size:])
		r.FailIf(err != nil)
	}
	return records
}

func (r *reader) vector() []VectorEntry {
	entries := make([]VectorEntry, r.Count(MaxVectorEntries, 15))
	for i := range entries {
		entries[i] = VectorEntry{Origin: r.origin(), At: r.position(), Past: r.position()}
		flags := r.Byte()
		r.FailIf(flags > 7)
		entries[i].Based = flags&1 != 0
		entries[i].Left = flags&2 != 0
		entries[i].Counts = flags&4 != 0
		entries[i].Echo = r.Uvarint()
		age := r.Uvarint()
		r.FailIf(age > uint64(MaxAge/time.Millisecond) || entries[i].Origin == 0)
		entries[i].Age = time.Duration(age) * time.Millisecond
	}
	return entries
}

// MaxAge limits VectorEntry.Age, so that arithmetic on ages cannot overflow. AgeUnknown, the highest permitted value,
// is a sentinel for an age that is not known.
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
		// Round up, so that a peer never appears to have been reachable more recently than it was.
		b = binary.AppendUvarint(b, uint64((v.Age+time.Millisecond-1)/time.Millisecond))
	}
	return b
}
