package follow

import (
	"testing"

	"rescind"
	"rescind/internal/protocol/progress"
)

func TestChildResumesNearItsPositionHoweverOftenTheFeedPublishes(t *testing.T) {
	const records = 3 * maxRing / 2
	vectorAt := func(seq uint64) Vector {
		return Vector{{Origin: 1, At: progress.Position{Epoch: 1, Seq: seq}, Based: true}}
	}
	f := NewFeed(FeedConfig{})
	for seq := uint64(1); seq <= records; seq++ {
		f.Append(rescind.Record{})
		f.Publish(vectorAt(seq), true)
		if len(f.points) > maxPoints {
			t.Fatalf("the feed has %d checkpoints after %d records", len(f.points), seq)
		}
	}
	for missed := uint64(1); missed <= maxRing*3/4; missed += 1 + missed/10 {
		at, ok := f.placeLocked(vectorAt(records - missed))
		if sent := records - at; !ok || sent < missed || sent > missed+missed/4 {
			t.Errorf("a child that missed %d records: resumes = %v, and is sent %d", missed, ok, sent)
		}
	}
}
