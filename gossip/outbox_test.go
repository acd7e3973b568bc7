package gossip

import (
	"reflect"
	"slices"
	"testing"

	"rescind"
)

func TestOutboxHandsOutWorkOnceAndInOrder(t *testing.T) {
	o := withPeers().out
	o.sendTo(2, &Leave{})
	o.broadcast(&Leave{})
	o.forward(1, Message{From: 3, Body: &Leave{}})
	if _, to := drainBodies[*Leave](o); !slices.Equal(to, []Origin{2, 0, 1}) {
		t.Errorf("addressees = %v, want 2, 0, 1", to)
	}
	if r := o.drain(); !reflect.DeepEqual(r, Ready{}) {
		t.Errorf("the second drain returned %+v", r)
	}
}

func TestOutboxDoesNotWriteIntoSharedRecords(t *testing.T) {
	var o outbox
	shared := blankRecords(2)
	o.applyShared(shared[:1])
	o.apply([]rescind.Record{{ExpiresAt: 7}})
	if got := o.drain().Apply; len(got) != 2 || shared[1].ExpiresAt != 0 {
		t.Errorf("applied %v, and the shared slice is %v", got, shared)
	}
}

func TestBatchCapacityAllowsForMACs(t *testing.T) {
	for _, c := range []struct{ limit, peers, want int }{
		{0, 50, maxBatch}, {1 << 20, 50, maxBatch}, {40, 0, 40}, {40, 4, 39}, {40, 5, 38}, {1, 50, 1},
	} {
		var o outbox
		o.setBroadcastLimit(c.limit)
		if got := o.batchCapacity(c.peers); got != c.want {
			t.Errorf("limit %d, %d peers: capacity = %d, want %d", c.limit, c.peers, got, c.want)
		}
	}
}
