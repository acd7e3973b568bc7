package wire

import (
	"testing"
	"time"
)

func TestAnOutagesNoteHasItsLengthAndPurpose(t *testing.T) {
	for isForOthers, want := range map[bool]Purpose{false: 0, true: ForOthers} {
		b := &Heartbeat{}
		if _, isReported := OutageOf(b); isReported {
			t.Error("a heartbeat without the note reports an outage")
		}

		SetOutage(b, time.Minute, isForOthers)
		if length, isReported := OutageOf(b); length != time.Minute || !isReported || PurposeOf(b) != want {
			t.Errorf("the outage is %v (reported: %t) with the purpose %d; want a minute and %d",
				length, isReported, PurposeOf(b), want)
		}
	}
}
