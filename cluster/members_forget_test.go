package cluster

import (
	"testing"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// A revocation right after Forget must not wait for the removed member.
func TestForgetTakesEffectBeforeItReturns(t *testing.T) {
	inVirtualTime(t, testForgetTakesEffectBeforeItReturns)
}

func testForgetTakesEffectBeforeItReturns(t *testing.T) {
	r := newRig(t, 2, true, false)
	// A node stores an idle peer only after a delay, but stores a writer before it acknowledges the record.
	r.revoke(1, "stored", rescind.AckLocal)
	fixtures.Eventually(t, "n0 has stored n1", func() bool { return r.nodes[1].state.members()[0].Acked > 0 })
	r.stop(0) // n0 stops first, so it never learns that n1 has left
	r.stop(1)
	n := r.start(0)
	fixtures.Eventually(t, "n1 is loaded from disk", func() bool {
		return len(n.Status().Members) == 1 && len(n.state.ackMembers()) == 1
	})
	if err := n.Forget(t.Context(), n.Status().Members[0].Origin); err != nil { // The name may not be stored yet.
		t.Fatal(err)
	}
	if waitsFor := n.state.ackMembers(); len(waitsFor) != 0 {
		t.Errorf("a revocation would still wait for %v", waitsFor)
	}
}
