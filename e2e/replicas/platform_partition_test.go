package replicas

import (
	"net/http"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
)

// A replica that is cut off goes on serving, and learns of a logout after the repair. The comment of package e2e shows
// this test.
func TestPlatformLogoutDuringAPartition(t *testing.T) {
	t.Parallel()
	s := site.New(t, site.Config{Program: site.Hello, Namespaces: true, Gossip: true})
	nodes := s.ColdStart(3)
	token := nodes[0].LogIn()

	s.Separate(site.Drop, nodes[2])
	nodes[0].LogOut(token)
	s.Observe(3 * time.Second)
	nodes[2].Expect("the token at the replica that is cut off", nodes[2].Check(token), http.StatusOK)

	s.Repair()
	s.AwaitEnded(token, nodes...)
	s.Roll()
}
