package transport

import (
	"sync"
	"testing"
	"time"
)

// A backlog in the socket of either node is not mistaken for a blocked path.
func TestBacklogIsNotABlockedPath(t *testing.T) {
	t.Parallel()
	stalled, resume := make(chan struct{}), make(chan struct{})
	a := startGossip(t, 1, nil)
	b := startGossip(t, 2, func(c *MemberlistConfig) {
		c.Handler = func(string, []byte) {
			close(stalled)
			<-resume
		}
	}, a.Addr())
	awaitMembers(t, 1, a, b)
	a.Send(2, []byte("slow work"))
	<-stalled
	time.AfterFunc(2*pathPings*pathPause, func() { close(resume) })
	var checks sync.WaitGroup
	for _, ends := range [][2]peerNode{{a, b}, {b, a}} {
		checks.Go(func() {
			if path, err := ends[0].checkPath(t.Context(), ends[1].Addr()); err != nil || !path.Works() {
				t.Errorf("%s misses %v: %v", ends[0].cfg.Name, path.Missing(), err)
			}
		})
	}
	checks.Wait()
}
