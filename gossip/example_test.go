package gossip_test

import (
	"fmt"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
)

// This example drives two nodes from one loop, without a network or a disk. The second node knows the record as soon
// as the message arrives, and acknowledges it after its commit.
func ExampleCore() {
	now, wall := time.Duration(0), rescind.MillisOf(time.Now())
	cores := map[gossip.Origin]*gossip.Core{
		1: gossip.New(gossip.Config{Origin: 1, Epoch: 1, Name: "node1"}, now, wall),
		2: gossip.New(gossip.Config{Origin: 2, Epoch: 1, Name: "node2"}, now, wall),
	}
	deliver := func() {
		for _, from := range []gossip.Origin{1, 2} {
			core := cores[from]
			ready := core.Ready(now)
			for range ready.Apply {
				fmt.Printf("node%d refuses it\n", from)
			}
			for _, out := range ready.Send {
				for to, other := range cores {
					if to != from && (out.To == to || out.To == 0) {
						other.Step(now, out.Message)
					}
				}
			}
			if ready.Commit != nil { // a disk would be written here
				core.Advance()
			}
			for _, ack := range ready.Acks {
				fmt.Printf("node%d has it from node%d, on disk, up to record %d\n", ack.Origin, from, ack.Seq)
			}
		}
	}

	record := rescind.Record{
		Digest: recordfmt.MakeDigest(rescind.ScopeSID, 1, 2), IssuedBefore: rescind.Ever, ExpiresAt: wall.Add(time.Hour),
	}
	for _, core := range cores {
		core.Tick(now, wall)
	}
	deliver() // The nodes discover each other.
	cores[1].Propose([]rescind.Record{record})
	for range 100 { // Each iteration simulates one millisecond.
		now += time.Millisecond
		for _, core := range cores {
			core.Tick(now, wall.Add(now))
		}
		deliver()
	}
	// Output:
	// node2 refuses it
	// node2 has it from node1, on disk, up to record 1
}
