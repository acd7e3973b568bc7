package sharedlog

import (
	"encoding/binary"
	"errors"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/durable"
)

// entry is the content of a message of records. Before it is encrypted, it is
//
//	version 1 | origin 8 | epoch 8 | own 8 | number 8 | records 32 each
//
// with all numbers big-endian. Only release 0.1 wrote a number of 0, so the
// records of such an entry are read as legacy records (see takeLegacy).
type entry struct {
	origin uint64
	at     durable.Position // the stream has all of origin's records up to this position; unknown if Seq is 0
	number uint64           // the message's number among origin's record messages; 0 in release 0.1
	// records holds the revocations. Each is encoded with rescind.Record.Append.
	records []rescind.Record
}

const (
	entryVersion = 1
	entryHeader  = 1 + 4*8

	// maxRecords is the maximum number of records in a message. They take 512 KiB, which is below the default payload
	// limit of NATS.
	maxRecords = 1 << 14
)

func (e entry) append(b []byte) []byte {
	b = append(b, entryVersion)
	b = appendNumbers(b, e.origin, e.at.Epoch, e.at.Seq, e.number)
	for _, r := range e.records {
		b = r.Append(b)
	}
	return b
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

// errEntry means that a message was decrypted but has a format that this release cannot read. errEarlier means that the
// message is a mark in an earlier release's format, which this release does not rely on.
var (
	errEntry   = errors.New("not an entry of this version")
	errEarlier = errors.New("a mark of an earlier version")
)

// entryOf decodes the output of entry.append and rejects any other input.
func entryOf(b []byte) (e entry, err error) {
	if len(b) < entryHeader || b[0] != entryVersion || (len(b)-entryHeader)%recordfmt.Size != 0 {
		return e, errEntry
	}
	n := func(i int) uint64 { return binary.BigEndian.Uint64(b[1+8*i:]) }
	e = entry{origin: n(0), at: durable.Position{Epoch: n(1), Seq: n(2)}, number: n(3)}
	if e.origin == 0 || e.at.Epoch == 0 {
		return e, errEntry
	}
	rest := b[entryHeader:]
	if len(rest) == 0 {
		return e, errEarlier
	}
	e.records, err = recordfmt.DecodeAll(rest)
	return e, err
}

// bucket returns the expiry bucket that all of e's records share. It returns false if e is empty or mixes buckets; a
// node never writes such a record message.
func (e entry) bucket() (bucket uint64, one bool) {
	for i, r := range e.records {
		if b := bucketOf(r.ExpiresAt); i == 0 {
			bucket = b
		} else if b != bucket {
			return 0, false
		}
	}
	return bucket, len(e.records) > 0
}

// mark is the message in which a node periodically reports its progress. Before encryption, its layout is
//
//	version 2 | stream 8 | origin 8 | epoch 8 | own 8 | number 8 | tallies: bucket 8, messages 8
type mark struct {
	stream  uint64 // the stream's ID; the mark is invalid in any other stream
	origin  uint64
	at      durable.Position // the stream has all of origin's records up to this position
	number  uint64           // the mark's number among origin's marks
	written []tally          // how many messages origin has written to each unexpired bucket
}

// tally is the number of messages that a node has written to one expiry bucket. If a mark has maxTallies tallies, the
// last one also includes all later buckets.
type tally struct{ bucket, messages uint64 }

const (
	markVersion = 2
	markHeader  = 1 + 5*8
	tallySize   = 2 * 8

	// maxTallies is the maximum number of per-bucket counts in a mark. It exceeds the number of buckets that can expire
	// while the mark is in the stream.
	maxTallies = 24
)

func (m mark) append(b []byte) []byte {
	b = append(b, markVersion)
	b = appendNumbers(b, m.stream, m.origin, m.at.Epoch, m.at.Seq, m.number)
	for _, t := range m.written {
		b = appendNumbers(b, t.bucket, t.messages)
	}
	return b
}

// markOf decodes the output of mark.append and rejects any other input.
func markOf(b []byte) (m mark, err error) {
	if len(b) < markHeader || b[0] != markVersion || (len(b)-markHeader)%tallySize != 0 ||
		len(b) > markHeader+maxTallies*tallySize {
		return m, errEntry
	}
	n := func(i int) uint64 { return binary.BigEndian.Uint64(b[1+8*i:]) }
	m = mark{stream: n(0), origin: n(1), at: durable.Position{Epoch: n(2), Seq: n(3)}, number: n(4)}
	if m.origin == 0 || m.at.Epoch == 0 || m.number == 0 {
		return m, errEntry
	}
	for i := range (len(b) - markHeader) / tallySize {
		t := tally{n(5 + 2*i), n(6 + 2*i)}
		if t.messages == 0 || i > 0 && t.bucket <= m.written[i-1].bucket {
			return m, errEntry
		}
		m.written = append(m.written, t)
	}
	return m, nil
}
