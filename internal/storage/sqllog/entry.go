package sqllog

import (
	"bytes"
	"encoding/binary"
	"errors"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// format is the number of the tables' layout and of the rows' content. It is stored in rescind_clusters, where a
// starting replica finds it, and in each encrypted value, where a running replica finds it.
const format = 1

// An encrypted value has this layout. The first five bytes tell a newer format or key apart from damage.
//
//	"rsl" | format 1 | index of the key 1 | ciphertext
const magic = "rsl"

var errUnreadable = errors.New("the value is damaged, or this cluster did not write it")

func (c *Config) seal(plain []byte) []byte {
	header := append([]byte(magic), format, byte(c.Current))
	ciphertext := c.Keys[c.Current].Seal(plain)
	return append(header, ciphertext...)
}

func (c *Config) unseal(data []byte) ([]byte, error) {
	rest, ok := bytes.CutPrefix(data, []byte(magic))
	if !ok || len(rest) < 2 {
		return nil, errUnreadable
	}
	if rest[0] > format {
		return nil, errNewerFormat
	}
	keyIndex := int(rest[1])
	if keyIndex >= len(c.Keys) {
		return nil, errNewerKey
	}

	plain, err := c.Keys[keyIndex].Open(rest[2:])
	if err != nil {
		return nil, errUnreadable
	}
	return plain, nil
}

// kind says why a row was written.
type kind byte

const (
	kindRecords       kind = iota + 1 // The row holds records that its author has accepted.
	kindHello                         // The author is starting, and will read this row back.
	kindRepairRequest                 // This is a hello whose author has found earlier rows damaged or missing.
	kindWriteBack                     // The author has noticed a loss. The row holds lost records, or announces them.
	kindCopy                          // The row holds a part of a copy of the list.
	kindCopyEnd                       // The author's copy is complete.
)

// entry is the content of a row. Before it is encrypted, its layout is
//
//	kind 1 | origin 8 | own 8 | time 8 | records, 32 each
//
// with all numbers big-endian. A row of kindCopyEnd has these fields in place of records:
//
//	covers 8 | anchor's number 8 | anchor's id 8 | bytes 8 | positions: origin 8, own 8
type entry struct {
	kind kind
	position
	at      rescind.Millis // This is the author's wall clock.
	records []rescind.Record
	end     copyEnd
}

// position states that the log holds the first own records that the replica origin has accepted.
type position struct{ origin, own uint64 }

// place identifies a row. A restored table reuses numbers, but not the random IDs.
type place struct{ seq, id int64 }

// copyEnd describes a complete copy of the list.
type copyEnd struct {
	covers int64 // The copy replaces the rows up to this number.

	// anchor is the last row that the author had read once it had read back every part of the copy. A table that
	// contains the anchor therefore contains the whole copy.
	anchor place

	bytes     int64      // This is the size of the rows after those that the copy replaces.
	positions []position // These are the latest positions in the replaced rows.
}

const (
	// These are sizes in bytes.
	entryHeader   = 1 + 3*8
	copyEndHeader = 4 * 8
	positionSize  = 2 * 8

	// maxRecords limits a row to 128 KiB, which fits MySQL's smallest usual packet even as a literal.
	maxRecords = 4096
)

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

func (e entry) encode() []byte {
	b := make([]byte, 0, entryHeader+len(e.records)*recordfmt.Size)
	b = append(b, byte(e.kind))
	b = appendNumbers(b, e.origin, e.own, uint64(e.at))
	for _, r := range e.records {
		b = r.Append(b)
	}
	if e.kind == kindCopyEnd {
		end := e.end
		b = appendNumbers(b, uint64(end.covers), uint64(end.anchor.seq), uint64(end.anchor.id), uint64(end.bytes))
		for _, p := range end.positions {
			b = appendNumbers(b, p.origin, p.own)
		}
	}
	return b
}

// decodeEntry returns errUnreadable for anything that encode cannot have written.
func decodeEntry(b []byte) (e entry, err error) {
	if len(b) < entryHeader {
		return entry{}, errUnreadable
	}
	e.kind = kind(b[0])
	if e.kind < kindRecords || e.kind > kindCopyEnd {
		return entry{}, errUnreadable
	}

	header := numberReader(b[1:entryHeader])
	e.origin = header.next()
	e.own = header.next()
	e.at = rescind.Millis(header.next())

	body := b[entryHeader:]
	switch {
	case e.kind == kindCopyEnd:
		e.end, err = decodeCopyEnd(body)
	case len(body)%recordfmt.Size == 0:
		e.records, err = recordfmt.DecodeAll(body)
	default:
		err = errUnreadable
	}
	if err != nil {
		return entry{}, errUnreadable
	}
	return e, nil
}

func decodeCopyEnd(b []byte) (end copyEnd, err error) {
	positionBytes := len(b) - copyEndHeader
	if positionBytes < 0 || positionBytes%positionSize != 0 {
		return copyEnd{}, errUnreadable
	}

	numbers := numberReader(b)
	end.covers = int64(numbers.next())
	end.anchor.seq = int64(numbers.next())
	end.anchor.id = int64(numbers.next())
	end.bytes = int64(numbers.next())
	for len(numbers) > 0 {
		var p position
		p.origin = numbers.next()
		p.own = numbers.next()
		end.positions = append(end.positions, p)
	}
	return end, nil
}

// numberReader reads what appendNumbers has written.
type numberReader []byte

// next consumes one number. The caller has checked the length.
func (r *numberReader) next() uint64 {
	n := binary.BigEndian.Uint64(*r)
	*r = (*r)[8:]
	return n
}
