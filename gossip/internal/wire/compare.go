package wire

import (
	"encoding/binary"
	"math"

	"rescind/internal/protocol/recordfmt"
)

// These flags form the first byte of an encoded Part.
const (
	partListed   = 1 << iota // The part has records instead of a checksum.
	partFollows              // The range starts where the previous part ends.
	partToTheEnd             // The range has no upper bound.
	partFlags    = 1<<iota - 1
)

func (*Compare) kind() byte { return kindCompare }

func (m *Compare) append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, m.Round), m.Hop)
	b = binary.AppendUvarint(appendBool(b, m.Cut), m.Most)
	b = binary.AppendUvarint(b, uint64(len(m.Parts)))
	var at recordfmt.Bound
	for _, p := range m.Parts {
		b = appendPart(b, p, at)
		at = p.Range.To
	}
	return b
}

func (m *Compare) read(r *reader) {
	m.Round = r.Uvarint()
	m.Hop = r.Uvarint()
	m.Cut = r.Bool()
	m.Most = r.Uvarint()
	n := r.Count(MaxParts, 3)
	var at recordfmt.Bound
	for range n {
		p := r.part(at)
		if r.Failed() {
			return
		}
		m.Parts = append(m.Parts, p)
		at = p.Range.To
	}
}

// appendPart encodes p. The argument at is where the previous part's range ends. appendPart writes the flags, then the
// bounds of p's range, and then the checksum or the records. It omits a lower bound that equals at, and an upper bound
// that equals recordfmt.End.
func appendPart(b []byte, p Part, at recordfmt.Bound) []byte {
	flags := byte(0)
	if p.Listed {
		flags |= partListed
	}
	if p.Range.From == at {
		flags |= partFollows
	}
	if p.Range.To == recordfmt.End {
		flags |= partToTheEnd
	}
	b = append(b, flags)
	if flags&partFollows == 0 {
		b = appendBound(b, p.Range.From)
	}
	if flags&partToTheEnd == 0 {
		b = appendBound(b, p.Range.To)
	}
	if p.Listed {
		return appendRecords(b, p.Records)
	}
	b = binary.BigEndian.AppendUint64(b, p.Sum.Hi)
	b = binary.BigEndian.AppendUint64(b, p.Sum.Lo)
	return binary.AppendUvarint(b, p.Sum.Count)
}

func (r *reader) part(at recordfmt.Bound) (p Part) {
	flags := r.Byte()
	p.Range = recordfmt.Range{From: at, To: recordfmt.End}
	if flags&partFollows == 0 {
		p.Range.From = r.bound()
		r.FailIf(p.Range.From == at)
	}
	if flags&partToTheEnd == 0 {
		p.Range.To = r.bound()
		r.FailIf(p.Range.To == recordfmt.End)
	}
	// Ranges must ascend without overlapping, so that one message cannot make the receiver scan a record twice.
	r.FailIf(p.Range.From.Less(at) || !p.Range.From.Less(p.Range.To))
	r.FailIf(flags > partFlags)
	if flags&partListed != 0 {
		p.Listed, p.Records = true, r.records()
		return p
	}
	p.Sum = recordfmt.Sum{Hi: r.Uint64(), Lo: r.Uint64(), Count: r.Uvarint()}
	return p
}

// appendBound encodes one end of a range of records: an expiry bucket and a digest. It omits the digest's trailing zero
// bytes, which are common in such bounds.
func appendBound(b []byte, at recordfmt.Bound) []byte {
	b = binary.AppendUvarint(b, uint64(at.Bucket))
	digest := at.Digest.Append(make([]byte, 0, 16))
	for len(digest) > 0 && digest[len(digest)-1] == 0 {
		digest = digest[:len(digest)-1]
	}
	return append(append(b, byte(len(digest))), digest...)
}

// maxBucket is the bucket of the latest representable time. Only recordfmt.End has a higher bucket.
var maxBucket = uint64(recordfmt.BucketOf(math.MaxInt64))

func (r *reader) bound() recordfmt.Bound {
	bucket := r.Uvarint()
	length := int(r.Byte())
	r.FailIf(bucket > maxBucket && bucket != uint64(recordfmt.End.Bucket))
	r.FailIf(length > 16)
	significant := r.Take(length)
	if r.FailIf(len(significant) > 0 && significant[length-1] == 0); r.Failed() {
		return recordfmt.Bound{}
	}
	var digest [16]byte
	copy(digest[:], significant)
	return recordfmt.Bound{Bucket: recordfmt.Bucket(bucket), Digest: recordfmt.DigestOf(digest[:])}
}

func (*Supply) kind() byte { return kindSupply }

func (m *Supply) append(b []byte) []byte { return appendRecords(b, m.Records) }

func (m *Supply) read(r *reader) { m.Records = r.records() }
