package recordfmt

import (
	"bytes"
	"encoding/binary"
	"testing"

	"rescind"
)

func TestReaderReadsEachFieldWithoutAllocating(t *testing.T) {
	record := rescind.Record{Digest: MakeDigest(rescind.ScopeSID, 7, 1<<60), IssuedBefore: 5, ExpiresAt: 99}
	b := binary.BigEndian.AppendUint64([]byte{200, 1}, 1<<63)
	b = append(binary.AppendUvarint(b, 300), 2, 'h', 'i')
	b = record.Append(record.Digest.Append(b))
	read := func(b []byte) bool {
		r := NewReader(b)
		return r.Byte() == 200 && r.Bool() && r.Uint64() == 1<<63 && r.Uvarint() == 300 &&
			string(r.Take(r.Count(2, 1))) == "hi" && r.Digest() == record.Digest && r.Record() == record && r.Done()
	}
	var ok bool
	if allocs := testing.AllocsPerRun(10, func() { ok = read(b) }); !ok || allocs != 0 {
		t.Errorf("read correctly: %v, with %v allocations", ok, allocs)
	}
	for n := range len(b) {
		if read(b[:n]) {
			t.Errorf("the first %d of %d bytes are accepted", n, len(b))
		}
	}
	if read(append(b, 0)) {
		t.Error("a trailing byte is accepted")
	}
}

func TestReaderRejectsInvalidFieldsAndStaysFailed(t *testing.T) {
	for name, c := range map[string]struct {
		input []byte
		read  func(*Reader)
	}{
		"bool above 1":           {[]byte{2}, func(r *Reader) { r.Bool() }},
		"padded varint":          {[]byte{0x81, 0}, func(r *Reader) { r.Uvarint() }},
		"varint above 64 bits":   {bytes.Repeat([]byte{0xff}, 10), func(r *Reader) { r.Uvarint() }},
		"count above the limit":  {[]byte{2}, func(r *Reader) { r.Count(1, 1) }},
		"count above the input":  {[]byte{2}, func(r *Reader) { r.Count(9, 2) }},
		"record without a scope": {make([]byte, Size), func(r *Reader) { r.Record() }},
		"the caller's own limit": {nil, func(r *Reader) { r.FailIf(true); r.FailIf(false) }},
	} {
		r := NewReader(append(c.input, 1, 1, 1))
		if c.read(&r); !r.Failed() || r.Done() {
			t.Errorf("%s is accepted", name)
		}
		if r.Byte() != 0 || r.Uvarint() != 0 || r.Count(9, 1) != 0 {
			t.Errorf("after %s, reads return data", name)
		}
	}
}
