package recordfmt

import (
	"testing"
	"time"

	"rescind"
)

// TestFirstUnswept: of the first bucket that is compared no node has swept any
// record even at the end of a comparison; one bucket lower, some may have.
func TestFirstUnswept(t *testing.T) {
	const within = 30 * time.Second
	width := rescind.Millis(BucketWidth.Milliseconds())
	for now := 3_000_000 * width; now < 3_000_001*width; now += 777 {
		fast := now.Add(within + rescind.MaxClockSkew)
		first := FirstUnswept(now, within)
		if (rescind.Record{ExpiresAt: rescind.Millis(first) * width}).IsPastRetention(fast) {
			t.Errorf("at %d a node with a fast clock sweeps the first bucket", now)
		}
		if !(rescind.Record{ExpiresAt: rescind.Millis(first-1) * width}).IsPastRetention(fast + 1) {
			t.Errorf("at %d a bucket is left out of which nobody sweeps", now)
		}
	}
}
