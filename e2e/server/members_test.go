package server

import (
	"net/http"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/site"
)

// The node that removes the member answers checks again, and the other node does not.
func TestForgetADeadMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, site.Config{
		Gossip: true,
		Env:    []string{"RESCIND_CHECKS_ON_STALE=reject", "RESCIND_CHECKS_MAX_STALENESS=1s"},
	})
	c.Run(c.nodes...)
	remover, other, dead := c.nodes[0], c.nodes[1], c.nodes[2]
	token := c.newSession("alice")
	for _, n := range []*site.Node{remover, other} {
		c.Await("n2 is a known member", func() bool {
			members := c.administer(n, "members").Output()
			return strings.Contains(members, "n2") && !strings.Contains(members, "unknown")
		})
	}

	dead.Kill()
	c.AwaitStatus(token, http.StatusServiceUnavailable, remover, other)
	c.expect(c.administer(remover, "members", "forget", "n7"), 1, `"n7" is not`)
	c.Await("n2 is removed", func() bool { return c.administer(remover, "members", "forget", "n2").Code == 0 })
	c.AwaitStatus(token, http.StatusOK, remover)
	awaitLog(remover.Process(), "member removed")
	other.Expect("a check at the node that has not removed n2", other.Check(token), http.StatusServiceUnavailable)

	dead.Start()
	c.Await("n2 is back", func() bool { return strings.Contains(c.administer(remover, "members").Output(), "n2") })
}
