package gossip

import (
	"time"

	"rescind"
)

// machineTime is the monotonic time at which the tests of single state machines start.
const machineTime = time.Hour

// withPeers returns a Core of origin 9 that has received one heartbeat, in epoch 5, from each of the given origins.
// A test takes the machine that it examines from this Core. The outbox is empty.
func withPeers(origins ...Origin) *Core {
	c := New(Config{Origin: 9, Epoch: 20, ForgetAfter: time.Hour}, machineTime, 1_790_000_000_000)
	for _, o := range origins {
		c.Step(machineTime, Message{From: o, Epoch: 5, Body: &Heartbeat{N: 1}})
	}
	c.out.drain()
	return c
}

// drainBodies empties the outbox, and returns the bodies of type B with their addressees.
func drainBodies[B Body](o *outbox) (bodies []B, to []Origin) {
	for _, m := range o.drain().Send {
		if b, ok := m.Message.Body.(B); ok {
			bodies = append(bodies, b)
			to = append(to, m.To)
		}
	}
	return bodies, to
}

func blankRecords(n int) []rescind.Record { return make([]rescind.Record, n) }
