//go:build unix

package replicas

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"rescind/internal/testing/proc"
)

// The tests of this file measure a process, so they do not run in parallel.

// anonymousMiB returns the resident memory of the program, without its code.
func (r *pod) anonymousMiB() float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.cmd.Process.Pid))
	r.p.must(err)
	var kiB float64
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	_, err = fmt.Sscan(rest, &kiB)
	r.p.must(err)
	return kiB / 1024
}

// cpuSeconds returns the processor time that all running programs have used.
func (p *platform) cpuSeconds() (sum float64) {
	for _, r := range p.pods {
		used, _, err := proc.Usage(r.cmd.Process.Pid)
		p.must(err)
		sum += used.Seconds()
	}
	return sum
}

func TestPlatformIdleFleet(t *testing.T) {
	onlyLong(t)
	p := newPlatform(t, gossipAlone)
	for range 10 {
		p.run(p.addPods(5)...)
	}
	p.proveOneList(p.pods...)
	p.good, p.ended = nil, nil // Without tokens, the platform sends no requests.
	p.observe(time.Minute)
	before := p.cpuSeconds()
	p.observe(30 * time.Second)
	percent := (p.cpuSeconds() - before) / 30 / float64(len(p.pods)) * 100
	if p.note("an idle replica among %d uses %.2f %% of a core", len(p.pods), percent); percent >= 1 {
		t.Error("want less than 1 %")
	}
}

func TestPlatformOutlivesManyReplicas(t *testing.T) {
	onlyLong(t)
	p := newPlatform(t, gossipAlone)
	survivor, others := p.coldStart(1)[0], p.addPods(5)
	var sizes []float64
	for range 7 {
		for range 100 / len(others) {
			for _, r := range p.run(others...) {
				r.logOut()
			}
			for _, r := range others {
				r.end(syscall.SIGTERM)
			}
			for _, r := range others {
				p.await("a replica exits", r.hasExited)
			}
		}
		sizes = append(sizes, survivor.anonymousMiB())
	}
	if p.note("MiB after each 100 replicas: %.1f", sizes); sizes[6]-sizes[1] > 8 {
		t.Error("the last 500 replicas have added more than 8 MiB")
	}
}
