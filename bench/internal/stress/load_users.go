package stress

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/measure"
)

// user is one account. Logins, logouts and refreshes hold mu, so that it is certain which tokens a logout ends.
type user struct {
	name   string // at nodes
	number int    // at an application's API
	mu     sync.Mutex

	everywhere *measure.Logout // the next logout everywhere, which ends the current sessions
	sessions   []*session
	home       int             // the node that handled the last logout everywhere
	lastActive time.Time       // when the last operation of the mix ended
	lastToken  apiclient.Token // from the last login at an application's API
}

// newSession adds a session without tokens. The caller must hold mu.
func (u *user) newSession() *session {
	s := &session{user: u, end: new(measure.Logout)}
	u.sessions = append(u.sessions, s)
	return s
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
	raw   string          // at nodes
	atAPI apiclient.Token // at an application's API
	truth measure.TokenHistory
}

// mayHaveEnded reports whether a logout of the token has been sent.
func (t *accessToken) mayHaveEnded() bool {
	return slices.ContainsFunc(t.truth.Logouts, (*measure.Logout).Called)
}

// mayHaveExpired reports whether the token is a JWT whose exp has passed, by a clock that may be a second ahead.
func (t *accessToken) mayHaveExpired() bool {
	expiry := cmp.Or(t.atAPI.Expiry(), apiclient.ExpiryOf(t.raw))
	return !expiry.IsZero() && time.Until(expiry) < time.Second
}

// tokenPool holds the tokens to check. It is safe for concurrent use.
type tokenPool struct {
	mu    sync.Mutex // guards the fields below
	live  []*accessToken
	place map[*accessToken]int // the index in live
	ended []*accessToken       // in the order of logout
}

// Wrong answers are most likely for tokens that were logged out recently.
const (
	recentlyEnded = 300
	maxEnded      = 100_000
)

func newTokenPool() *tokenPool { return &tokenPool{place: map[*accessToken]int{}} }

// begin adds a live token.
func (b *tokenPool) begin(t *accessToken) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.place[t] = len(b.live)
	b.live = append(b.live, t)
}

// end marks tokens as logged out.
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
		if len(b.ended) < maxEnded {
			b.ended = append(b.ended, t)
		}
	}
}

// pick returns a token to check: a live token half of the time, a recently logged-out token a third of the time, and
// otherwise any logged-out token. It returns nil if it finds none.
func (b *tokenPool) pick() *accessToken {
	b.mu.Lock()
	defer b.mu.Unlock()
	k := rand.N(6)
	switch n := len(b.ended); {
	case len(b.live) > 0 && (n == 0 || k < 3):
		return b.live[rand.N(len(b.live))]
	case n == 0:
		return nil
	case k < 5:
		return b.ended[n-1-rand.N(min(n, recentlyEnded))]
	default:
		return b.ended[rand.N(n)]
	}
}

// all returns every token there is.
func (b *tokenPool) all() []*accessToken {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append(append([]*accessToken{}, b.ended...), b.live...)
}
