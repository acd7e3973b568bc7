//go:build unix

package replicas

import (
	"cmp"
	"context"
	"flag"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/retry"
)

var previousProgram = flag.String("platform.previous", "", "the README's program as an earlier release builds it")

func (p *platform) expectNoWarnings() {
	p.t.Helper()
	for _, r := range p.all {
		for _, line := range slices.Concat(r.logged(" WARN "), r.logged(" ERROR ")) {
			p.t.Errorf("%s has logged: %s", r.ip, line)
		}
	}
}

// A healthy cold start, rollout and scale-down refuse no good token and log no warning.
func TestPlatformHealthyLife(t *testing.T) {
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		p := newPlatform(t, choice)
		p.zone.setFaults(zoneFaults{lag: time.Second})
		p.coldStart(3)
		p.steady = true
		p.roll()
		for len(p.pods) > 1 {
			p.pods[0].terminate()
			p.pods[0].logOut()
		}
		p.observe(5 * time.Second)
		if isLong() {
			p.observe(time.Minute)
		}
		p.expectNoWarnings()
		last := p.pods[0]
		if last.terminate(); len(last.logged("the list is lost")) != 1 {
			t.Error("the last replica stops without a warning")
		}
	})
}

// The only replica is replaced, while DNS goes on listing the old address instead of the new one.
func TestPlatformReplacementWhileDNSLags(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	p.coldStart(1)
	p.zone.setFaults(zoneFaults{lag: 30 * time.Second})
	p.steady = true
	p.roll()
	r := p.pods[0]
	p.observe(35*time.Second, func() {
		r.logOut()
		r.expect("logging out everywhere", r.post("/logout-everywhere?timeout=10s", r.logIn()), http.StatusOK)
	})
}

// The old pods have no Rescind, so they refuse connections to the gossip port. Their tokens stay valid.
func TestPlatformFirstDeployment(t *testing.T) {
	t.Parallel()
	secret, now := randomKey(), time.Now()
	p := newPlatform(t, gossipAlone, "JWT_SECRET="+secret,
		"RESCIND_STORE_EMPTY_UNTIL="+now.Add(time.Hour).Format(time.RFC3339))
	claims := jwt.MapClaims{"sub": "ada", "sid": "1", "iat": now.Unix() - 60, "exp": now.Unix() + 1800}
	existing, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	p.must(err)
	p.good, p.steady = []string{existing}, true
	for _, old := range p.addPods(3) {
		p.run(p.addPod())[0].logOut()
		p.proveOneList(p.pods...)
		old.disconnect()
		p.zone.unlist(old.ip)
	}
}

// Six new pods outnumber the two replicas, but are no members while they are slow to start or crash.
func TestPlatformScalesUpUnderReject(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone, rejectMode)
	old := p.coldStart(2)
	p.steady = true
	added := p.addPods(6)
	for _, r := range added[:3] {
		r.filter("drop")
	}
	logOut := func() { old[0].logOut() }
	p.observe(10*time.Second, logOut)
	p.steady = false // The replicas cannot know at once whether a crashed peer had accepted a logout.
	for _, r := range p.run(added[3:]...) {
		r.kill()
	}
	p.note("three new pods have crashed")
	p.proveOneList(old...)
	p.observe(5 * time.Second)
	p.proveOneList(old...)
	for _, r := range added[:3] {
		r.filter()
	}
	p.run(added...)
	p.proveOneList(p.pods...)
}

// keepChecking demands that r accepts a good token about every millisecond, until stop is called. Spot checks would
// miss a short 503.
func (r *pod) keepChecking() (stop func()) {
	good := r.p.good[0]
	ctx, cancel := context.WithCancel(r.p.t.Context())
	var load sync.WaitGroup
	load.Go(func() {
		for retry.Pause(ctx, time.Millisecond) {
			if got := r.check(good); got.status != http.StatusOK {
				r.p.note("FAILED at %s: a good token gets %v", r.ip, got)
				r.p.t.Fail()
				return
			}
		}
	})
	return func() { cancel(); load.Wait() }
}

// A replica under constant load answers every request while others join and leave.
func TestPlatformJoinsUnderReject(t *testing.T) {
	onlyLong(t)
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		p := newPlatform(t, choice, rejectMode)
		r := p.coldStart(3)[0]
		current := p.program
		defer r.keepChecking()()
		p.observe(12 * time.Second) // The replicas are now older than checks.max-staleness.
		for _, p.program = range []string{current, cmp.Or(*previousProgram, current)} {
			p.note("pods of %s join", p.program)
			for i := range 4 {
				added := p.addPod()
				added.start()
				// While r gets no processor time, the other replicas admit a pod that has never answered r.
				p.must(r.cmd.Process.Signal(syscall.SIGSTOP))
				retry.Pause(t.Context(), time.Duration(i)*time.Second)
				p.must(r.cmd.Process.Signal(syscall.SIGCONT))
				p.awaitServing(added)
				added.terminate()
			}
		}
	})
}

// A rollout with a wrong key stalls, even if the new pods outnumber the old ones.
func TestPlatformWrongKey(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	old := p.coldStart(1)[0]
	p.steady = true
	wrong := p.addPods(2, "RESCIND_CLUSTER_KEY="+randomKey())
	for _, r := range wrong {
		r.start()
	}
	wait := 25 * time.Second
	if isLong() {
		wait += time.Minute
	}
	p.observe(wait, func() {
		if old.logOut(); slices.ContainsFunc(wrong, (*pod).isServing) {
			t.Fatal("a pod with the wrong key serves")
		}
	})
}

func TestPlatformUpgradeAndRollback(t *testing.T) {
	if *previousProgram == "" {
		t.Skip("the test needs the latest release; run .ci/nightly platform")
	}
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		for _, onStale := range []string{"serve", "reject"} {
			t.Run(onStale, func(t *testing.T) {
				p := newPlatform(t, choice, "RESCIND_CHECKS_ON_STALE="+onStale)
				current := p.program
				p.program = *previousProgram
				p.coldStart(3)
				p.steady = true
				p.program = current
				p.roll()
				stop := p.pods[0].keepChecking()
				defer stop()
				p.observe(pastForgetting)
				p.program = *previousProgram
				p.run(p.addPod())
				stop()
				p.roll()
			})
		}
	})
}
