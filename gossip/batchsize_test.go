package gossip

import "testing"

func TestBatchSizeHalvesDownToTheMinimum(t *testing.T) {
	var b adaptiveBatchSize
	for _, want := range []int{128, 64, 32, minBatchSize, minBatchSize} {
		got := b.forRequest(128)
		if got != want {
			t.Fatalf("size = %d, want %d", got, want)
		}
		b.timedOut(got)
	}
	if got := b.forSnapshotPage(); got != snapshotPageSize {
		t.Errorf("this node's own time-outs reduced a snapshot part to %d", got)
	}
}

func TestBatchSizeSurvivesChanceLossesAndRecovers(t *testing.T) {
	var b adaptiveBatchSize
	b.answered(128)
	for i := range failuresToShrink {
		if b.forRequest(128) != 128 {
			t.Fatalf("a proven size was given up after %d losses", i)
		}
		b.timedOut(128)
	}
	for i := range firstPatience {
		if got := b.forRequest(128); got != 64 {
			t.Fatalf("after %d replies: size = %d, want 64", i, got)
		}
		b.answered(64)
	}
	if got := b.forRequest(128); got != 128 {
		t.Errorf("size = %d, want it to have doubled", got)
	}
}
