//go:build unix

package replicas

import (
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// pastForgetting is longer than cluster.forget-after, after which a majority stops counting a silent member.
const pastForgetting = 35 * time.Second

// expectMinorityToRefuse checks that only the majority goes on after split, and that a repair reunites the sides.
func (p *platform) expectMinorityToRefuse(minority, majority []*pod, split func()) {
	p.t.Helper()
	token := majority[0].logIn()
	split()
	p.awaitStatus(token, http.StatusServiceUnavailable, minority...)
	majority[0].expect("a logout", majority[0].post("/logout"+patiently, token), http.StatusOK)
	lasts := pastForgetting
	if isLong() {
		lasts *= 3
	}
	p.observe(lasts, func() {
		for _, r := range minority {
			r.expect("a token that the majority has logged out", r.check(token), http.StatusServiceUnavailable)
		}
	})
	if r := minority[0]; r.post("/logout", r.logIn()).status == http.StatusOK {
		r.fail("the minority confirms a logout")
	}
	p.awaitStatus(p.good[0], http.StatusOK, majority...)
	p.ended = []string{token}
	if isLong() {
		p.repair()
		p.proveOneList(p.pods...)
	}
}

func TestPlatformMinorityUnderReject(t *testing.T) {
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		if choice != gossipAlone {
			onlyLong(t)
		}
		p := newPlatform(t, choice, rejectMode)
		pods := p.coldStart(5)
		p.expectMinorityToRefuse(pods[:2], pods[2:], func() { p.separate("drop", pods[:2]...) })
	})
}

func TestPlatformSplitNATSUnderReject(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, natsAlone, rejectMode)
	a, b := p.nats[0], p.addNATS()
	pods := p.run(append(p.addPods(2, a.variable()), p.addPods(3, b.variable())...)...)
	p.proveOneList(pods...)
	p.expectMinorityToRefuse(pods[:2], pods[2:], func() {
		a.filter("ip saddr " + b.ip + " drop")
		b.filter("ip saddr " + a.ip + " drop")
	})
}

// One machine of four dies and stays in DNS. The others answer without interruption.
func TestPlatformLosesAMachineUnderReject(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone, rejectMode)
	pods := p.coldStart(4)
	p.steady = true
	pods[0].vanish()
	p.observe(pastForgetting, func() { pods[1].logOut() })
	p.proveOneList(p.pods...)
}

// Six of eight machines stop answering ARP under 100 logouts a second. The test needs an otherwise quiet machine.
func TestPlatformLosesASubnet(t *testing.T) {
	onlyLong(t)
	p := newPlatform(t, gossipAlone)
	pods := p.coldStart(8)
	for _, r := range pods[2:] {
		r.configure("link set eth0 down")
		r.kill()
	}
	for _, r := range pods[:2] {
		r.configure("neigh flush all") // The entries would expire at a random time within the next minute.
	}
	const logouts = 1000
	var requests sync.WaitGroup
	var unconfirmed atomic.Int64
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for range logouts {
		<-tick.C
		token := pods[0].logIn()
		requests.Go(func() {
			if pods[0].post("/logout", token).status != http.StatusOK {
				unconfirmed.Add(1)
			}
		})
	}
	if requests.Wait(); unconfirmed.Load() > 0 {
		t.Errorf("%d of %d logouts were not confirmed", unconfirmed.Load(), logouts)
	}
}
