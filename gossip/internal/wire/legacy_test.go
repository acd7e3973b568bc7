package wire

import (
	"reflect"
	"slices"
	"testing"

	"rescind/internal/protocol/recordfmt"
)

// A release that compares the whole first byte with its versions must refuse every message that
// has a legacy record.
func TestLegacyRecordsTravelUnderAnotherVersion(t *testing.T) {
	records := slices.Clone(examples()[0].Body.(*Batch).Records[:1])
	recordfmt.AllToLegacy(records)
	for _, body := range []Body{
		&Batch{First: 1, Head: 1, Records: records},
		&RangeReply{Origin: 1, Epoch: 1, From: 1, Records: records},
		&StateReply{Done: true, Records: records},
		&Supply{Records: records},
		&Compare{Parts: []Part{{Listed: true, Records: records}}},
	} {
		wire := Message{From: 1, Epoch: 1, Body: body}.Append(nil)
		if checkVersion(wire) == nil {
			t.Errorf("%T has version %d", body, wire[0])
		}
		if _, compare := body.(*Compare); compare {
			continue // its range is not valid
		}
		if got, err := Decode(wire); err != nil || !reflect.DeepEqual(got.Append(nil), wire) {
			t.Errorf("%T: got %+v, %v", body, got, err)
		}
	}
}
