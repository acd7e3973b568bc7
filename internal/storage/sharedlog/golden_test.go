package sharedlog

import (
	"reflect"
	"testing"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
)

func TestGoldenEntries(t *testing.T) {
	at := durable.Position{Epoch: 2, Seq: 3}
	record := rescind.Record{Digest: recordfmt.MakeDigest(rescind.ScopeSub, 5, 6<<8), IssuedBefore: 7, ExpiresAt: 8}
	e := entry{origin: 1, at: at, number: 4, records: []rescind.Record{record}}
	m := mark{stream: 9, origin: 1, at: at, number: 4, written: []tally{{5, 6}}}
	fixtures.GoldenWire(t, entryVersion, [][]byte{e.append(nil), m.append(nil), (&stream{id: 9}).notice()})
	if got, err := entryOf(e.append(nil)); err != nil || !reflect.DeepEqual(got, e) {
		t.Errorf("the entry is read as %+v, %v", got, err)
	}
	if got, err := markOf(m.append(nil)); err != nil || !reflect.DeepEqual(got, m) {
		t.Errorf("the mark is read as %+v, %v", got, err)
	}
}
