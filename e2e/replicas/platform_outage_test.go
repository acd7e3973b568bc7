package replicas

import (
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
)

// pastForgetting is longer than cluster.forget-after, after which a majority stops counting a silent member.
const pastForgetting = 35 * time.Second

// expectMinorityToRefuse checks that only the majority goes on after split, and that a repair reunites the sides.
func expectMinorityToRefuse(p *site.Site, minority, majority []*site.Node, split func()) {
	p.T.Helper()
	token := majority[0].LogIn()
	split()
	p.AwaitStatus(token, http.StatusServiceUnavailable, minority...)
	majority[0].LogOut(token)
	lasts := pastForgetting
	if site.IsLong() {
		lasts *= 3
	}
	p.Observe(lasts, func() {
		for _, r := range minority {
			r.Expect("a token that the majority has logged out", r.Check(token), http.StatusServiceUnavailable)
		}
	})
	if r := minority[0]; r.TryLogOut(r.LogIn(), "").Status == http.StatusOK {
		r.Failf("the minority confirms a logout")
	}
	p.AwaitStatus(p.Good()[0], http.StatusOK, majority...)
	token.Confirm()
	if site.IsLong() {
		p.Repair()
		p.ProveOneList(p.Running()...)
	}
}

func TestPlatformMinority(t *testing.T) {
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		if choice != gossipAlone {
			site.OnlyLong(t)
		}
		p := newPlatform(t, choice)
		pods := p.ColdStart(5)
		expectMinorityToRefuse(p, pods[:2], pods[2:], func() { p.Separate(site.Drop, pods[:2]...) })
	})
}

func TestPlatformSplitNATS(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, natsAlone)
	a, b := p.NATS[0], p.AddNATS()
	pods := p.Run(append(p.AddNodes(2, a.Variable()), p.AddNodes(3, b.Variable())...)...)
	p.ProveOneList(pods...)
	expectMinorityToRefuse(p, pods[:2], pods[2:], func() {
		a.Filter("ip saddr " + b.IP + " drop")
		b.Filter("ip saddr " + a.IP + " drop")
	})
}

// One machine of four dies and stays in DNS. The others answer without interruption.
func TestPlatformLosesAMachine(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	pods := p.ColdStart(4)
	p.Steady = true
	pods[0].Vanish()
	p.Observe(pastForgetting, func() { pods[1].LogInAndOut() })
	p.ProveOneList(p.Running()...)
}

// Six of eight machines stop answering ARP under 100 logouts a second. The test needs an otherwise quiet machine.
func TestPlatformLosesASubnet(t *testing.T) {
	site.OnlyLong(t)
	p := newPlatform(t, gossipAlone)
	pods := p.ColdStart(8)
	for _, r := range pods[2:] {
		r.Configure("link set eth0 down")
		r.Kill()
	}
	for _, r := range pods[:2] {
		r.Configure("neigh flush all") // The entries would expire at a random time within the next minute.
	}
	const logouts = 1000
	var requests sync.WaitGroup
	var unconfirmed atomic.Int64
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for range logouts {
		<-tick.C
		token := pods[0].LogIn()
		requests.Go(func() {
			if pods[0].TryLogOut(token, "").Status != http.StatusOK {
				unconfirmed.Add(1)
			}
		})
	}
	if requests.Wait(); unconfirmed.Load() > 0 {
		t.Errorf("%d of %d logouts were not confirmed", unconfirmed.Load(), logouts)
	}
}
