package services

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"rescind/internal/testing/fixtures"
)

// balancer sends users to the replicas that are in service.
type balancer struct {
	logins, followers []*service
	played            atomic.Int64

	mu      sync.RWMutex // A user holds mu for reading, so drain waits for that user's requests.
	drained *service
}

// drain takes one replica out of service, and puts the previous one back.
func (b *balancer) drain(v *service) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.drained = v
}

func (b *balancer) play(action string, honest user) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	isDrained := func(v *service) bool { return v == b.drained }
	logins := slices.DeleteFunc(slices.Clone(b.logins), isDrained)
	all := slices.DeleteFunc(slices.Concat(b.logins, b.followers), isDrained)

	logins[rand.N(len(logins))].play(action, all...)
	check(honest, all...)
	b.played.Add(1)
}

func TestRolloutOfEachService(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		b := &balancer{logins: []*service{s.newLogin("login-1"), s.newLogin("login-2")}}
		serve(b.logins...)
		follow := s.following(b.logins...)
		b.followers = []*service{
			s.newService("orders", "followguard", follow...),
			s.newService("chat", "auto", follow...),
			s.newServer("sidecar", follow...),
		}
		serve(b.followers...)
		honest := b.logins[0].logIn()

		var users sync.WaitGroup
		defer users.Wait()
		ctx, stop := context.WithCancel(s.Context())
		defer stop()
		for _, action := range slices.Repeat(actions, 2) {
			users.Go(func() {
				for ctx.Err() == nil {
					b.play(action, honest)
				}
			})
		}

		for _, v := range slices.Concat(b.logins, b.followers, b.logins) {
			b.drain(v)
			v.Stop()
			serve(v)
			b.drain(nil)
			enough := b.played.Load() + 24
			fixtures.Eventually(s, "more users have played", func() bool { return b.played.Load() >= enough })
		}
		check(b.logins[0].refresh(honest), b.followers...)
	})
}

// The promise needs a parent and a follower of this release. The replica that takes the logout may be older.
func TestBesidePreviousRelease(t *testing.T) {
	if *previous == "" {
		t.Skip("the test needs -services.previous")
	}
	eachDatabase(t, func(s *shop) {
		s.env = []string{givenKey} // That release accepts followers only with a given key.
		parent := s.newLogin("parent")
		writer := s.newLogin("old writer")
		current := parent.program
		parent.program = *previous
		writer.program = *previous
		serve(parent, writer)
		honest := writer.logIn()

		orders := s.newService("orders", "followguard", s.following(parent)...)
		keyFile := s.write("key", s.run("keys", "follower"))
		old := s.newService("old follower", "auto",
			"RESCIND_CLUSTER_FOLLOW="+parent.feed, "RESCIND_FOLLOW_KEY_FILE="+keyFile)
		old.program = *previous
		old.args = append(old.args, "-lifetime", "1h")
		serve(orders, old)

		for _, program := range []string{current, *previous, current} {
			parent.Stop()
			parent.program = program
			serve(parent)

			u := writer.logIn()
			parent.end(u, "logout")
			for _, v := range []*service{orders, old} {
				v.Await("the logout arrives", func() bool {
					return v.send("GET /v1/check", u.Raw).status == http.StatusUnauthorized
				})
			}
			if program == current {
				awaitPromise(honest, orders)
				writer.playAll(orders)
				parent.playAll(orders)
			} else if orders.check(honest) {
				s.Error("the follower gives the promise under a parent that sends no proofs")
			}
			honest = parent.refresh(honest)
			check(honest, orders, old)
		}
	})
}
