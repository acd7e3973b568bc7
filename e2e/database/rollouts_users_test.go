//go:build unix

package database

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/testing/fixtures"
)

// fate is what has happened to a login.
type fate string

const (
	loggedIn  fate = "logged in"
	loggedOut fate = "logged out"
	suspended fate = "suspended"
)

// login is a token of a user who has no other.
type login struct {
	user, token string
	by          release
	expires     time.Time
	fate        fate
	knownFrom   int // Replicas with at least this number started after the fate was confirmed.
}

func logIn(user string, by release) login {
	now := time.Now().Truncate(time.Second)
	claims := jwt.MapClaims{"sub": user, "sid": user, "iat": now.Unix(), "exp": now.Add(by.lifetime).Unix()}
	token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secretNumber(by.secrets()[0]))
	return login{user: user, token: token, by: by, expires: now.Add(by.lifetime), fate: loggedIn}
}

// fits is false in the two cases in which a change is documented to refuse a good token: the replica has dropped the
// token's secret, or has a shorter lifetime.
func (l login) fits(m *member) bool {
	return slices.Contains(m.secrets(), l.by.secrets()[0]) && l.by.lifetime <= m.lifetime
}

// users sends requests to a fleet, and knows the right answers.
type users struct {
	t      *testing.T
	rounds atomic.Int64

	mu     sync.Mutex // mu guards logins.
	logins []login
}

// browse makes requests until stop is called.
func (u *users) browse(f *fleet, seed uint64) (stop func()) {
	ctx, cancel := context.WithCancel(u.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		random := rand.New(rand.NewPCG(seed, 1))
		for pace := time.Tick(20 * time.Millisecond); ctx.Err() == nil && !u.t.Failed(); <-pace {
			u.round(f, random)
		}
	})
	return func() {
		cancel()
		running.Wait()
		for _, m := range f.serving {
			u.checkAll(m)
		}
		u.t.Logf("%d replicas served %d users", f.started, u.rounds.Load())
	}
}

func (u *users) awaitRounds(n int64) {
	n += u.rounds.Load()
	fixtures.Eventually(u.t, "more requests", func() bool { return u.rounds.Load() >= n || u.t.Failed() })
}

// round logs a new user in at one replica, decides the user's fate at another, and asks all replicas.
func (u *users) round(f *fleet, random *rand.Rand) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if len(f.serving) == 0 {
		return
	}
	n := u.rounds.Load()
	defer u.rounds.Add(1)
	l := logIn(fmt.Sprint("user-", n), f.serving[random.IntN(len(f.serving))].release)
	for _, m := range f.serving {
		u.check(m, l)
	}
	switch at := f.serving[random.IntN(len(f.serving))]; {
	case n%5 == 0:
		u.suspend(at, l)
		l.fate = suspended
	case n%2 == 0:
		u.logOut(at, l)
		l.fate = loggedOut
	}
	l.knownFrom = f.started + 1
	for _, m := range slices.Concat(f.serving, f.parents) {
		u.check(m, l)
	}
	u.mu.Lock()
	u.logins = append(u.logins, l)
	earlier := u.logins[random.IntN(len(u.logins))]
	u.mu.Unlock()
	for _, m := range f.serving {
		u.check(m, earlier)
	}
}

// logOut ends l's session with a renewed token, which may be shorter-lived than l. The test cannot wait for hours, so
// the receipt must show that the record outlasts l.
func (u *users) logOut(m *member, l login) {
	got := sendPatiently(m, "/logout?timeout=60s", logIn(l.user, m.release).token)
	var receipt struct {
		ExpiresAt time.Time `json:"expires_at"`
	}
	if err := json.Unmarshal([]byte(got.Body), &receipt); err != nil || got.Status != http.StatusOK {
		u.t.Errorf("a logout at %v got %d %s", m, got.Status, got.Body)
	} else if receipt.ExpiresAt.Before(l.expires) {
		u.t.Errorf("%v keeps a logout until %v, but its token is valid until %v", m, receipt.ExpiresAt, l.expires)
	}
}

func (u *users) suspend(m *member, l login) {
	if got := sendPatiently(m, "/suspend?user="+l.user, ""); got.Status != http.StatusOK {
		u.t.Errorf("a suspension at %v got %d %s", m, got.Status, got.Body)
	}
}

// sendPatiently repeats a request after 503. On a busy machine, the wait for a peer or the database can time out.
func sendPatiently(m *member, path, token string) (got answer) {
	fixtures.Poll(func() bool {
		got = m.send(path, token)
		return got.Status != http.StatusServiceUnavailable
	})
	return got
}

// question returns a token of l's user, and the status that m must give it. The status is 0 if any answer is right.
func (l login) question(m *member) (token string, want int) {
	switch {
	case l.fate == suspended:
		return logIn(l.user, m.release).token, http.StatusUnauthorized
	case l.fate == loggedOut:
		return l.token, http.StatusUnauthorized
	case l.fits(m):
		return l.token, http.StatusOK
	}
	return l.token, 0
}

// check demands the right answer for l.
func (u *users) check(m *member, l login) {
	token, _ := l.question(m)
	u.judge(m, l, m.send("/hello", token))
}

// judge fails the test unless got is the right answer for l. Only a replica that was already running at a logout gets
// time to learn of it.
func (u *users) judge(m *member, l login, got answer) {
	token, want := l.question(m)
	if want == 0 || u.t.Failed() {
		return
	}
	// A new list answers 503 to older tokens while it looks for their holder.
	mayLag := func() bool {
		return l.fate != loggedIn && (got.Status == http.StatusServiceUnavailable || m.number < l.knownFrom)
	}
	fixtures.Poll(func() bool {
		if got.Status != want && mayLag() {
			got = m.send("/hello", token)
		}
		return got.Status == want || !mayLag() || u.t.Failed()
	})
	if got.Status != want {
		u.t.Errorf("%s is %s, but %v answers %d %s", l.user, l.fate, m, got.Status, got.Body)
	}
}

func (u *users) checkAll(m *member) {
	u.mu.Lock()
	logins := slices.Clone(u.logins)
	u.mu.Unlock()
	tokens := make([]string, len(logins))
	for i, l := range logins {
		tokens[i], _ = l.question(m)
	}
	var statuses []int
	if err := json.Unmarshal([]byte(m.send("/check-each", "", tokens...).Body), &statuses); len(statuses) != len(tokens) {
		u.t.Errorf("%v has checked %d of %d tokens: %v", m, len(statuses), len(tokens), err)
		return
	}
	for i, l := range logins {
		u.judge(m, l, answer{Status: statuses[i]})
	}
}

// loseList notes a total restart in memory, which is documented to end all logins and to forget suspensions.
func (u *users) loseList() {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range u.logins {
		u.logins[i].fate = loggedOut
	}
}
