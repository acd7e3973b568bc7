package recordfmt

import (
	"testing"
	"time"

	"rescind"
)

// Stores hold these values, so they must never change.
func TestTheFormatOfARaise(t *testing.T) {
	if key := RaiseKey(1); key.Issuer != "urn:rescind:retired-key" || key.ID != "lifetime raise 1" {
		t.Errorf("the key has changed to %+v", key)
	}
	raise := Raise{At: 1_800_000_000_000, Former: time.Hour}
	record := rescind.Record{IssuedBefore: 1_800_000_000_000, ExpiresAt: 4_398_050_111_104}
	if got := raise.Record(rescind.Digest{}); got != record || RaiseOf(record) != raise {
		t.Errorf("the record is %+v and reads as %+v, want %+v and %+v", got, RaiseOf(record), record, raise)
	}

	ordinary := rescind.Record{IssuedBefore: rescind.Ever, ExpiresAt: 1_800_000_000_000}
	if got := RaiseOf(ordinary); got.Former != rescind.MaxLifetimeLimit {
		t.Errorf("an ordinary record reads as %+v, want no limit", got)
	}
}
