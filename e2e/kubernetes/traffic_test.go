package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
)

const (
	visitEvery  = 250 * time.Millisecond
	logoutTries = 3

	// spreadsWithin is the lag of a cluster that does not promise to refuse the very next request.
	spreadsWithin = 2 * time.Second
)

// client opens a connection for each request, so that a Service spreads the requests over its pods.
var client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 20 * time.Second}

// send makes a request to a route such as "GET /me". The status is 0 if the request has failed.
func send(address, route, token, form string) (status int, body string) {
	method, path, _ := strings.Cut(route, " ")
	request, err := http.NewRequest(method, "http://"+address+path, strings.NewReader(form))
	if err != nil {
		return 0, err.Error()
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	if form != "" {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}

	response, err := client.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(text)
}

// application says how users log in and out.
type application struct {
	workloads []workload                  // All of them check tokens.
	loginAt   string                      // This address takes logins and logouts. The default is the first workload.
	logIn     func(address string) string // It returns a token of a new user, or "" if the login has failed.
	logout    string                      // This route logs a token out.
	lag       time.Duration               // A logged-out token may pass for this long.
}

// traffic is a steady stream of users, who reach an application through its Services. The judge hears every answer.
type traffic struct {
	application
	in        namespace
	addresses []string     // Each workload has one.
	entrance  atomic.Value // Logins and logouts go to this address, which a scenario may change.
	judge     judge.Judge

	// These flags are false unless the scenario injects a fault that excuses the failure.
	logoutsMayFail, checksMayFail, tokensMayPass atomic.Bool

	mu     sync.Mutex // mu guards the fields below.
	tokens []*judge.Token
	visits int
}

// startTraffic sends users from now until the test ends, and waits for the application's first start.
func startTraffic(a application) *traffic {
	u := &traffic{application: a, in: a.workloads[0].in}
	for _, w := range a.workloads {
		u.addresses = append(u.addresses, w.address())
	}
	u.entrance.Store(cmp.Or(a.loginAt, u.addresses[0]))

	var running sync.WaitGroup
	u.in.t.Cleanup(func() {
		running.Wait()
		u.report()
		u.in.t.Logf("%d users; %+v", len(u.tokens), u.judge.Tally())
	})
	u.interrupt(func() {
		running.Go(func() { u.run(u.in.t.Context()) })
		for _, w := range a.workloads {
			w.settle()
		}
	})
	return u
}

// interrupt runs a step during which the application may be unavailable. Its answers must still be right.
func (u *traffic) interrupt(step func()) {
	u.in.t.Helper()
	u.logoutsMayFail.Store(true)
	u.checksMayFail.Store(true)
	step()

	u.awaitVisits(10)
	u.logoutsMayFail.Store(false)
	u.checksMayFail.Store(false)
	u.audit()
}

func (u *traffic) run(ctx context.Context) {
	ticks := time.Tick(visitEvery)
	for {
		select {
		case <-ticks:
			u.visit()
		case <-ctx.Done():
			return
		}
	}
}

// visit checks an earlier token, and lets a new user log in. Most users then log out, and try their token again.
func (u *traffic) visit() {
	u.mu.Lock()
	u.visits++
	earlier := u.tokens
	u.mu.Unlock()
	if len(earlier) > 0 {
		u.checkEverywhere(earlier[rand.N(len(earlier))])
	}

	raw := u.logIn(u.entrance.Load().(string))
	if raw == "" {
		if !u.logoutsMayFail.Load() {
			u.judge.Violate("a login has failed")
		}
		return
	}
	token := u.judge.NewToken(fmt.Sprint("token ", len(earlier)), raw, time.Time{})
	u.mu.Lock()
	u.tokens = append(u.tokens, token)
	u.mu.Unlock()

	if len(earlier)%5 != 0 {
		u.logOut(token)
	}
	u.checkEverywhere(token)
}

// logOut repeats a logout that gets 503, as clients must. A repetition gets 401 if the first try has succeeded after
// all. No scenario cuts the network between pods, so a logout that gets 202 must spread too.
func (u *traffic) logOut(token *judge.Token) {
	token.Begin()
	for try := 1; ; try++ {
		status, body := send(u.entrance.Load().(string), u.logout, token.Raw, "")
		isSpreading := status == http.StatusAccepted && u.lag > 0
		hadEnded := status == http.StatusUnauthorized && try > 1
		switch {
		case status == http.StatusOK, status == http.StatusNoContent, isSpreading, hadEnded:
			token.Confirm()
			return
		case u.logoutsMayFail.Load():
			return
		case status != http.StatusServiceUnavailable || try == logoutTries:
			u.judge.Violate("the logout of %v got %d %s", token, status, body)
			return
		}
	}
}

// checkEverywhere asks all Services at once.
func (u *traffic) checkEverywhere(token *judge.Token) {
	var checks sync.WaitGroup
	for i, w := range u.workloads {
		checks.Go(func() { u.check(token, w.name, u.addresses[i], w.check) })
	}
	checks.Wait()
}

func (u *traffic) check(token *judge.Token, name, address, route string) {
	answer := judge.Answer{Token: token, Node: name, Asked: time.Now(), Lag: u.lag}
	if u.tokensMayPass.Load() {
		answer.Lag = judge.AnyLag
	}
	answer.Status, answer.Body = send(address, route, token.Raw, "")
	answer.Answered = time.Now()
	answer.MustKnow = !u.checksMayFail.Load()
	u.judge.Hear(answer)
}

func (u *traffic) snapshot() (tokens []*judge.Token, visits int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.tokens, u.visits
}

func (u *traffic) awaitVisits(count int) {
	u.in.t.Helper()
	_, before := u.snapshot()
	u.in.await("more users have come", func() bool {
		_, visits := u.snapshot()
		return visits > before+count
	})
}

// audit asks every pod about every token.
func (u *traffic) audit() {
	u.in.t.Helper()
	tokens, _ := u.snapshot()
	if !slices.ContainsFunc(tokens, (*judge.Token).IsEnded) {
		u.in.t.Fatal("no logout has succeeded")
	}
	for _, w := range u.workloads {
		for _, p := range w.pods() {
			for _, token := range tokens {
				u.check(token, p.Metadata.Name, net.JoinHostPort(p.Status.PodIP, w.port), w.check)
			}
		}
	}
	u.report()
}

// report fails the test with the first violations since the last report.
func (u *traffic) report() {
	u.in.t.Helper()
	violations := u.judge.Take()
	for _, v := range violations[:min(len(violations), 8)] {
		u.in.t.Error(v)
	}
}
