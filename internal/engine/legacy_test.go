package engine

import (
	"strings"
	"testing"

	"rescind"
	"rescind/gossip"
	"rescind/internal/recordfmt"
)

func TestLegacyRecordsAreNotRestoredBesideOlderMembers(t *testing.T) {
	members := []gossip.Member{
		{Name: "upgraded", Protocol: 9, ReadsLegacy: true}, {Name: "left", Protocol: 9, Left: true},
		{Name: "never heard"}, {Name: "older", Protocol: 9},
	}
	records := []rescind.Record{{Digest: rescind.Digest{Hi: 1, Lo: 1}}}
	if err := checkRestorable(records, members); err != nil {
		t.Errorf("current records are refused: %v", err)
	}
	recordfmt.AllToLegacy(records)
	if err := checkRestorable(records, members); err == nil || !strings.Contains(err.Error(), "the members older cannot") {
		t.Errorf("got %v, want an error that names the older member alone", err)
	}
}
