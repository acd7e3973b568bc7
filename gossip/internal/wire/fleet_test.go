package wire

import (
	"testing"
	"time"
)

func TestAnOutagesNoteHasItsLengthAndPurpose(t *testing.T) {
	for isForOthers, want := range map[bool]Purpose{false: 0, true: ForOthers} {
		b := &Heartbeat{}
		if _, isReported := b.Outage(); isReported {
			t.Error("a heartbeat without the note reports an outage")
		}

		b.SetOutage(time.Minute, isForOthers)
		if length, isReported := b.Outage(); length != time.Minute || !isReported || b.Purpose() != want {
			t.Errorf("the outage is %v (reported: %t) with the purpose %d; want a minute and %d",
				length, isReported, b.Purpose(), want)
		}
	}
}
