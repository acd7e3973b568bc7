//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

// visitEvery is the time between the arrivals of two users. They arrive whether or not earlier ones were served, so
// the load goes on while a replica is frozen.
const visitEvery = 50 * time.Millisecond

// users is the load on a deployment. Each user logs in, refreshes and logs out at any replicas.
type users struct {
	phone
	isStrict bool // A replica must refuse a token as soon as its logout is confirmed.
	cancel   context.CancelFunc
	running  sync.WaitGroup

	mu    sync.Mutex // mu guards ended.
	ended []tokens   // The logouts of these tokens are confirmed.
}

func startUsers(t *testing.T, addrs []string, isStrict bool) *users {
	ctx, cancel := context.WithCancel(t.Context())
	u := &users{phone: phone{T: t, addrs: addrs}, isStrict: isStrict, cancel: cancel}
	u.running.Go(func() {
		for arrivals := time.Tick(visitEvery); ctx.Err() == nil; <-arrivals {
			u.running.Go(u.visit)
		}
	})
	return u
}

// stop lets no more users arrive, and waits until the others are done. It is safe to call it twice.
func (u *users) stop() {
	u.cancel()
	u.running.Wait()
}

func (u *users) anyReplica() string { return u.addrs[rand.N(len(u.addrs))] }

func (u *users) visit() {
	held := u.logIn(u.anyReplica())
	held = u.expectAt(u.anyReplica(), http.StatusOK, "POST /refresh", held, "")
	u.expectAt(u.anyReplica(), http.StatusOK, "GET /me", held, "")
	u.logOut(u.anyReplica(), held)

	if !u.isStrict {
		u.awaitRefusal(held)
	}
	for _, replica := range rand.Perm(len(u.addrs)) {
		u.expectAt(u.addrs[replica], http.StatusUnauthorized, "GET /me", held, "")
	}
}

func (u *users) expectAt(addr string, want int, route string, with tokens, form string) tokens {
	status, got := u.send(addr, route, with, form)
	if status != want {
		u.Errorf("%s %s answers %d at %s, want %d", time.Now().Format("15:04:05.000"), route, status, addr, want)
	}
	return got
}

func (u *users) logIn(addr string) tokens {
	return u.expectAt(addr, http.StatusOK, "POST /login", tokens{}, fmt.Sprint("user=", rand.Uint64()))
}

// logOut returns when the replica has confirmed the logout. It does so with 200, or with 401 for a repeat.
func (u *users) logOut(addr string, held tokens) {
	status, got := u.send(addr, "POST /logout", held, "")
	if status != http.StatusOK && status != http.StatusUnauthorized {
		u.Errorf("a logout gets %d at %s: %s", status, addr, got.body)
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.ended = append(u.ended, held)
}

func (u *users) loggedOut() []tokens {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.ended)
}

// awaitMore waits for some more logouts, and returns all that are confirmed.
func (u *users) awaitMore() []tokens {
	want := len(u.loggedOut()) + 10
	fixtures.Eventually(u.T, "more logouts", func() bool { return len(u.loggedOut()) >= want })
	return u.loggedOut()
}
