package cluster

import (
	"fmt"
	"slices"
	"testing"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// TestOverlappingListChanges edits five names to six, and to four before the first edit has reached every host.
func TestOverlappingListChanges(t *testing.T) { inVirtualTime(t, testOverlappingListChanges) }

func testOverlappingListChanges(t *testing.T) {
	six := []string{"n0", "n1", "n2", "n3", "n4", "n5"}
	five, four := six[:5], six[:4]
	r := newRigWith(t, 5, false, true, func(c *Config) { c.Members = five })
	r.revoke(4, "before", rescind.AckMajority)
	set := func(names []string, nodes ...int) {
		t.Helper()
		for _, i := range nodes {
			if err := r.nodes[i].SetMembers(t.Context(), names); err != nil {
				t.Fatal(err)
			}
		}
		for _, i := range nodes {
			fixtures.Eventually(t, fmt.Sprintf("n%d begins a change", i), func() bool {
				return r.nodes[i].Status().Quorum.List > 1
			})
		}
	}
	set(six, 0, 1)
	set(four, 2, 3)
	r.stop(4)
	set(four, 0, 1)
	for i, n := range r.nodes[:4] {
		fixtures.Eventually(t, fmt.Sprintf("n%d has four members, and counts them all", i), func() bool {
			q := n.Status().Quorum
			return slices.Equal(q.Names, four) && q.Before == nil && q.Reached == 4 && n.Staleness().Known
		})
	}
	r.refused("before")
	for i := range four {
		r.revoke(i, fmt.Sprint("after", i), rescind.AckAll)
	}
}
