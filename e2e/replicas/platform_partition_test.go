package replicas

import (
	"net/http"
	"testing"

	"rescind/cmd/node/e2e/internal/site"
)

// A replica that is cut off stops answering checks, and learns of a logout after the repair. The comment of package e2e
// shows this test.
func TestPlatformLogoutDuringAPartition(t *testing.T) {
	t.Parallel()
	s := site.New(t, site.Config{Program: site.Hello, Namespaces: true, Gossip: true})
	nodes := s.ColdStart(3)
	token := nodes[0].LogIn()

	s.Separate(site.Drop, nodes[2])
	nodes[0].LogOut(token)
	s.AwaitStatus(token, http.StatusServiceUnavailable, nodes[2])

	s.Repair()
	s.AwaitEnded(token, nodes...)
	s.Roll()
}
