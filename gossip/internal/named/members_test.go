package named

import (
	"time"

	"rescind/gossip/internal/wire"
)

const lazyDelay = time.Second

// newMember returns the node "a" of the list a, b, c. The node has origin 9 and is in epoch 5. It has no host.
func newMember(watermarks map[wire.Origin]wire.Position) *Members {
	return New(nil, Config{
		Membership: Membership{Names: []string{"a", "b", "c"}},
		Name:       "a", Origin: 9, Epoch: 5, Watermarks: watermarks, LazyCommitDelay: lazyDelay,
	})
}

func pos(epoch, seq uint64) wire.Position { return wire.Position{Epoch: epoch, Seq: seq} }
