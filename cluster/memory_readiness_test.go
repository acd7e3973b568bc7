package cluster

import (
	"testing"
	"time"

	"rescind"
)

// The survivor of two is in no majority until it has learned of the crash, so the successor has no bound at first.
func TestTheSuccessorOfAKilledReplicaServesOnceItIsReady(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newReplicas(t, 2, true, false)
		time.Sleep(repairedWithin)
		r.kill(0)
		successor := r.start(0)
		<-successor.Ready()
		wantThroughout(t, time.Second, rescind.Valid, successor)
	})
}
