package recordfmt

import (
	"encoding/hex"
	"testing"

	"rescind"
)

// Stores, backups and readers of the feed hold these bytes.
func TestCreationRecordKeepsItsForm(t *testing.T) {
	created := Creation{At: 1_800_000_000_300, Start: 1_800_000_001_000}
	record := created.Record(rescind.Digest{})
	if got := hex.EncodeToString(record.Append(nil)[16:]); got != "0000065ce7a3ac180000065ce7a3aed4" {
		t.Errorf("the times have changed to %s", got)
	}
	if got := CreationOf(record); got != created {
		t.Errorf("got %+v, want %+v", got, created)
	}
	if CreationKey.Issuer != "urn:rescind:retired-key" || CreationKey.ID != "list creation" {
		t.Errorf("the key has changed to %+v", CreationKey)
	}
}

func TestMergedCreationsKeepTheEarlierTimes(t *testing.T) {
	a, b := Creation{At: 2000, Start: 9000}, Creation{At: 5000, Start: Always}
	merged := CreationOf(a.Record(rescind.Digest{}).Join(b.Record(rescind.Digest{})))
	if want := (Creation{At: 2000, Start: Always}); merged != want {
		t.Errorf("got %+v, want %+v", merged, want)
	}
}
