package replicas

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/base/retry"
)

func expectNoWarnings(p *site.Site) {
	p.T.Helper()
	for _, r := range p.Nodes() {
		if r.Process() == nil {
			continue
		}

		// A replica that corrects its address gets messages at both, until its peers have dropped the first.
		hasMoved := len(r.Logged("the address of this node has changed")) > 0
		for _, line := range slices.Concat(r.Logged(" WARN "), r.Logged(" ERROR ")) {
			if hasMoved && strings.Contains(line, "ignored a duplicate message") {
				continue
			}
			p.T.Errorf("%s has logged: %s", r.IP, line)
		}
	}
}

// A healthy cold start, rollout and scale-down refuse no good token and log no warning.
func TestPlatformHealthyLife(t *testing.T) {
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		p := newPlatform(t, choice)
		p.DNS.SetFaults(site.DNSFaults{Lag: time.Second})
		p.ColdStart(3)
		p.Steady = true
		p.Roll()
		for len(p.Running()) > 1 {
			p.Running()[0].Terminate()
			p.Running()[0].LogInAndOut()
		}
		p.Observe(5 * time.Second)
		if site.IsLong() {
			p.Observe(time.Minute)
		}
		expectNoWarnings(p)
		last := p.Running()[0]
		if last.Terminate(); len(last.Logged("the list is lost")) != 1 {
			t.Error("the last replica stops without a warning")
		}
	})
}

// The only replica is replaced, while DNS goes on listing the old address instead of the new one.
func TestPlatformReplacementWhileDNSLags(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	p.ColdStart(1)
	p.DNS.SetFaults(site.DNSFaults{Lag: time.Hour}) // A logout that waits for DNS must time out.
	p.Steady = true
	p.Roll()
	r := p.Running()[0]
	p.Observe(35*time.Second, func() {
		r.LogInAndOut()
		token := r.LogIn()
		token.Begin()
		r.Expect("logging out everywhere", r.Send("POST /logout-everywhere", token.Raw), http.StatusOK)
	})
}

// The old pods have no Rescind, so they refuse connections to the gossip port. Their tokens stay valid. A firewall
// would refuse too, so logouts are enforced but unconfirmed until most pods are new.
func TestPlatformFirstDeployment(t *testing.T) {
	t.Parallel()
	now := time.Now()
	p := newPlatform(t, gossipAlone, "RESCIND_STORE_EMPTY_UNTIL="+now.Add(time.Hour).Format(time.RFC3339))
	p.Track(p.Sign(jwt.MapClaims{"sub": "ada", "sid": "1", "iat": now.Unix() - 60, "exp": now.Unix() + 1800}))
	p.Steady = true
	for _, old := range p.AddNodes(3)[:2] {
		added := p.Run(p.AddNode())[0]
		token := added.LogIn()
		added.Expect("a logout while at most half of the pods are new", added.TryLogOut(token, ""), http.StatusAccepted)
		p.AwaitEnded(token, p.Running()...)
		old.Disconnect()
		p.DNS.Unlist(old.IP)
	}
	p.Run(p.AddNode())[0].LogInAndOut()
	p.ProveOneList(p.Running()...)
}

// Six new pods outnumber the two replicas, but are no members while they are slow to start or crash.
func TestPlatformScalesUp(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	old := p.ColdStart(2)
	p.Steady = true
	added := p.AddNodes(6)
	for _, r := range added[:3] {
		r.Filter("drop")
	}
	logOut := func() { old[0].LogInAndOut() }
	p.Observe(10*time.Second, logOut)
	p.Steady = false // The replicas cannot know at once whether a crashed peer had accepted a logout.
	for _, r := range p.Run(added[3:]...) {
		r.Kill()
	}
	p.Note("three new pods have crashed")
	p.ProveOneList(old...)
	p.Observe(5 * time.Second)
	p.ProveOneList(old...)
	for _, r := range added[:3] {
		r.Filter()
	}
	p.Run(added...)
	p.ProveOneList(p.Running()...)
}

// keepChecking demands that r accepts a good token about every millisecond, until stop is called. Spot checks would
// miss a short 503.
func keepChecking(r *site.Node) (stop func()) {
	good := r.Site.Good()[0]
	ctx, cancel := context.WithCancel(r.Site.T.Context())
	var load sync.WaitGroup
	load.Go(func() {
		for retry.Pause(ctx, time.Millisecond) {
			answer, _ := r.Ask(good, good.Raw)
			answer.MustKnow = true
			r.Site.Judge.Hear(answer)
		}
	})
	return func() {
		cancel()
		load.Wait()
	}
}

// A replica under constant load answers every request while others join and leave.
func TestPlatformJoinsUnderLoad(t *testing.T) {
	site.OnlyLong(t)
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		p := newPlatform(t, choice)
		r := p.ColdStart(3)[0]
		defer keepChecking(r)()
		p.Observe(12 * time.Second) // The replicas are now older than checks.max-staleness.
		for _, path := range []string{*programOverride, cmp.Or(*previousProgram, *programOverride)} {
			p.Program.Path = path
			p.Note("pods of the program %q join", path)
			for i := range 4 {
				added := p.AddNode()
				added.Start()
				// While r gets no processor time, the other replicas admit a pod that has never answered r.
				r.Freeze()
				retry.Pause(t.Context(), time.Duration(i)*time.Second)
				r.Thaw()
				p.AwaitServing(added)
				added.Terminate()
			}
		}
	})
}

// A rollout with a wrong key stalls, even if the new pods outnumber the old ones.
func TestPlatformWrongKey(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	old := p.ColdStart(1)[0]
	p.Steady = true
	wrong := p.AddNodes(2, "RESCIND_CLUSTER_KEY="+site.RandomKey())
	for _, r := range wrong {
		r.Start()
	}
	wait := 25 * time.Second
	if site.IsLong() {
		wait += time.Minute
	}
	p.Observe(wait, func() {
		if old.LogInAndOut(); slices.ContainsFunc(wrong, (*site.Node).IsServing) {
			t.Fatal("a pod with the wrong key serves")
		}
	})
}

func TestPlatformUpgradeAndRollback(t *testing.T) {
	if *previousProgram == "" {
		t.Skip("the test needs the latest release; run .ci/nightly platform")
	}
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		for name, env := range map[string][]string{"default": nil, "reject": {"RESCIND_CHECKS_ON_STALE=reject"}} {
			t.Run(name, func(t *testing.T) {
				p := newPlatform(t, choice, env...)
				p.Program.Path = *previousProgram
				p.ColdStart(3)
				p.Steady = true
				p.Program.Path = *programOverride
				p.Roll()
				stop := keepChecking(p.Running()[0])
				defer stop()
				p.Observe(pastForgetting)
				p.Program.Path = *previousProgram
				p.Run(p.AddNode())
				stop()
				p.Roll()
			})
		}
	})
}
