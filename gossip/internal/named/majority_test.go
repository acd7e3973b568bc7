package named

import (
	"testing"

	"rescind/gossip/internal/wire"
)

// hostWithRecords is the Host of a node that holds every origin's records up to one position.
type hostWithRecords struct {
	Host
	upTo wire.Position
}

func (h hostWithRecords) Previous() wire.Position       { return wire.Position{} }
func (h hostWithRecords) Holds(v wire.VectorEntry) bool { return !h.upTo.Before(v.At) }

// A voter may acknowledge records, and only then learn that it lacks some of their origin's earlier epoch. Its vector
// is then not Based, but a staleness bound or a recovery that relies on this voter still needs those records.
func TestAVotersRecordsAfterAGapMustBeHeld(t *testing.T) {
	vector := []wire.VectorEntry{{Origin: 1, At: pos(5, 25), Past: pos(4, 7), Based: false}}
	for upTo, want := range map[wire.Position]bool{pos(4, 7): false, pos(5, 24): false, pos(5, 25): true} {
		tally := newMember(nil).tally
		tally.host = hostWithRecords{upTo: upTo}
		if got := tally.holdsAll(vector); got != want {
			t.Errorf("a node with the records up to %v holds the vector: %v, want %v", upTo, got, want)
		}
	}
}
