package sqllog

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"

	"rescind"
)

// storedEntries holds rows of format 1 before their encryption. Every later release must read them.
var storedEntries = map[string]entry{
	"01" + "0000000000000002" + "0000000000000003" + "0000000000000004" +
		"0000000000000005" + "0000000000000009" + "0000000000000006" + "0000000000000007": {
		kind: kindRecords, position: position{origin: 2, own: 3}, at: 4,
		records: []rescind.Record{{Digest: rescind.Digest{Hi: 5, Lo: 9}, IssuedBefore: 6, ExpiresAt: 7}},
	},
	"06" + "0000000000000002" + "0000000000000003" + "0000000000000004" + "0000000000000005" + "0000000000000006" +
		"ffffffffffffffff" + "0000000000000008" + "0000000000000009" + "000000000000000a": {
		kind: kindCopyEnd, position: position{origin: 2, own: 3}, at: 4,
		end: copyEnd{covers: 5, anchor: place{seq: 6, id: -1}, bytes: 8, positions: []position{{origin: 9, own: 10}}},
	},
}

func TestStoredEntriesOpen(t *testing.T) {
	for text, want := range storedEntries {
		b, _ := hex.DecodeString(text)
		if got, err := decodeEntry(b); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v and %v, want %+v", got, err, want)
		}
	}
}

func FuzzDecodeEntry(f *testing.F) {
	for _, e := range storedEntries {
		f.Add(e.encode())
		f.Add(e.encode()[:entryHeader+8])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if e, err := decodeEntry(b); err == nil && !bytes.Equal(e.encode(), b) {
			t.Errorf("%x decodes to %+v", b, e)
		}
	})
}
