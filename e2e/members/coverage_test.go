package members

import (
	"fmt"
	"sync"
	"testing"
)

// enoughCalls is the number of calls from which faults do not explain that all have failed.
const enoughCalls = 20

// coverage counts what a run has put to the test. A run without a violation proves little if, for example, a node
// never states a bound: such a node never understates one.
type coverage struct {
	mu            sync.Mutex     // mu guards the fields below.
	called, acked map[string]int // These count the revocations of each entrance.
	bounded       int            // So many acknowledged revocations were covered by the staleness bound.
	hasAccepted   [nodes]bool    // The node has accepted a token within a bound.
}

func newCoverage() *coverage { return &coverage{called: map[string]int{}, acked: map[string]int{}} }

func (c *coverage) noteRevocation(entrance string, result outcome, isBounded bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.called[entrance]++
	if result != failed {
		c.acked[entrance]++
	}
	if isBounded {
		c.bounded++
	}
}

func (c *coverage) noteBoundedAccept(node int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hasAccepted[node] = true
}

// The methods below are for the end of a run, when no request is under way.

func sum(counts map[string]int) (total int) {
	for _, n := range counts {
		total += n
	}
	return total
}

// gaps returns the reasons why the run proves little.
func (c *coverage) gaps() (gaps []string) {
	if sum(c.acked) < sum(c.called)/2 {
		gaps = append(gaps, fmt.Sprintf("of %d revocations only %d were acknowledged", sum(c.called), sum(c.acked)))
	}
	if c.bounded == 0 {
		gaps = append(gaps, "the bound covered no revocation")
	}
	for node, hasAccepted := range c.hasAccepted {
		if !hasAccepted {
			gaps = append(gaps, fmt.Sprintf("node %d never accepted a token within a bound", node))
		}
	}
	for _, e := range allEntrances() {
		if c.acked[e.name] == 0 && c.called[e.name] >= enoughCalls {
			gaps = append(gaps, fmt.Sprintf("%s acknowledged none of %d calls", e.name, c.called[e.name]))
		}
	}
	return gaps
}

func (c *coverage) String() (counts string) {
	for _, e := range allEntrances() {
		counts += fmt.Sprintf("\n%s: %d of %d", e.name, c.acked[e.name], c.called[e.name])
	}
	return counts
}

func allEntrances() []entrance { return append([]entrance{byID}, otherEntrances...) }

func TestCoverageFindsGaps(t *testing.T) {
	c := newCoverage()
	for range enoughCalls {
		c.noteRevocation(byID.name, failed, false)
	}
	for node := range nodes - 1 {
		c.noteBoundedAccept(node)
	}
	if got := c.gaps(); len(got) != 4 {
		t.Errorf("nothing acknowledged or covered, a silent node and a failing entrance: %v", got)
	}

	for range enoughCalls {
		c.noteRevocation(byID.name, confirmed, true)
	}
	c.noteBoundedAccept(nodes - 1)
	if got := c.gaps(); len(got) != 0 {
		t.Errorf("a good run: %v", got)
	}
}

// Only named members exempt any acknowledgement from the bound.
func TestWhatTheBoundCovers(t *testing.T) {
	for _, c := range []struct {
		kind, ack string
		result    outcome
		want      bool
	}{
		{"open", "local", confirmed, true},
		{"open", "local", failed, false},
		{"shared", "majority", unconfirmed, true},
		{"named", "majority", confirmed, true},
		{"named", "majority", unconfirmed, false},
		{"named", "1", confirmed, false},
	} {
		if got := kinds[c.kind].covers(c.ack, c.result); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
