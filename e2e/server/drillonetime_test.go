package server

import (
	"fmt"
	"net/http"
	"slices"
	"sync"

	"rescind/cmd/node/e2e/internal/site"
)

var strictOneTime = []string{"--one-time.strict", "true", "--one-time.dangerously-assume-sync", "true"}

// raceOneTimeTokens uses each of some new tokens at all nodes at once, in strict mode. Exactly one use may succeed.
func (d *drill) raceOneTimeTokens() {
	for range 10 {
		body := fmt.Sprintf(`{"mode":"strict","token":%q}`, d.mint("one-time"))
		statuses := make([]int, len(d.nodes))
		var uses sync.WaitGroup
		for i, n := range d.nodes {
			use := postJSON(n.Addr(), "/v1/tokens/consume", site.AdminToken, body)
			uses.Go(func() { statuses[i] = use.send(d.T).Status })
		}
		uses.Wait()
		slices.Sort(statuses)
		if statuses[0] != http.StatusOK || statuses[1] == http.StatusOK {
			d.T.Errorf("the uses of a one-time token get %v, want one 200", statuses)
		}
	}
}
