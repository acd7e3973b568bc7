package replicas

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"rescind/cmd/node/e2e/internal/site"
)

// The tests of this file measure a process or fill the machine, so they do not run in parallel.

// anonymousMiB returns the resident memory of the program, without its code.
func anonymousMiB(r *site.Node) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.Process().ID()))
	r.Site.Must(err)
	var kiB float64
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	_, err = fmt.Sscan(rest, &kiB)
	r.Site.Must(err)
	return kiB / 1024
}

func TestPlatformFiftyReplicas(t *testing.T) {
	site.OnlyLong(t)
	p := newPlatform(t, gossipAlone)
	for range 10 {
		p.Run(p.AddNodes(5)...)
	}
	p.ProveOneList(p.Running()...)
}

func TestPlatformOutlivesManyReplicas(t *testing.T) {
	site.OnlyLong(t)
	p := newPlatform(t, gossipAlone)
	survivor, others := p.ColdStart(1)[0], p.AddNodes(5)
	var sizes []float64
	for range 7 {
		for range 100 / len(others) {
			for _, r := range p.Run(others...) {
				r.LogInAndOut()
			}
			var stops sync.WaitGroup
			for _, r := range others {
				stops.Go(r.Stop)
			}
			stops.Wait()
		}
		sizes = append(sizes, anonymousMiB(survivor))
	}
	if p.Note("MiB after each 100 replicas: %.1f", sizes); sizes[6]-sizes[1] > 8 {
		t.Error("the last 500 replicas have added more than 8 MiB")
	}
}
