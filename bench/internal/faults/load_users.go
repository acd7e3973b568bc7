package faults

import (
	"math/rand/v2"
	"sync"

	"rescind/bench/internal/measure"
)

// user is one account. Whoever logs it in or out, or refreshes, holds mu, so
// that it is certain which of its tokens a logout ends.
type user struct {
	name string
	mu   sync.Mutex

	everywhere *measure.Logout // the logout everywhere that ends what is logged in now
	sessions   []*session
	home       int // the node that logged it out everywhere, where a login right afterwards is sure to be later
}

// session is one device that is logged in, or was.
type session struct {
	user    *user
	end     *measure.Logout
	refresh string         // the latest refresh token
	tokens  []*accessToken // access tokens, the latest last
}

// accessToken is one access token.
type accessToken struct {
	raw   string
	truth measure.TokenHistory
}

// tokenPool is the tokens to check. Safe for concurrent use.
type tokenPool struct {
	mu    sync.Mutex // guards the fields below
	live  []*accessToken
	place map[*accessToken]int // in live
	over  []*accessToken       // the order in which they were logged out
}

// Tokens that were logged out lately are where the mistakes are.
const (
	recentlyEnded = 300
	maxEnded      = 100_000
)

func newTokenPool() *tokenPool { return &tokenPool{place: map[*accessToken]int{}} }

// begin adds a token that is good.
func (b *tokenPool) begin(t *accessToken) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.place[t] = len(b.live)
	b.live = append(b.live, t)
}

// end moves tokens to those that are logged out.
func (b *tokenPool) end(tokens ...*accessToken) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range tokens {
		i, ok := b.place[t]
		if !ok {
			continue
		}
		last := len(b.live) - 1
		b.live[i] = b.live[last]
		b.place[b.live[i]] = i
		b.live = b.live[:last]
		delete(b.place, t)
		if len(b.over) < maxEnded {
			b.over = append(b.over, t)
		}
	}
}

// pick returns a token to check: half of the time one that is live, a third one
// that was logged out lately, else any that was. nil if there is none at all.
func (b *tokenPool) pick() *accessToken {
	b.mu.Lock()
	defer b.mu.Unlock()
	k := rand.N(6)
	switch n := len(b.over); {
	case n == 0 || k < 3:
		if len(b.live) == 0 {
			return nil
		}
		return b.live[rand.N(len(b.live))]
	case k < 5:
		return b.over[n-1-rand.N(min(n, recentlyEnded))]
	default:
		return b.over[rand.N(n)]
	}
}

// all returns every token there is.
func (b *tokenPool) all() []*accessToken {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append(append([]*accessToken{}, b.over...), b.live...)
}
