package rollouts

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
)

// login is a token of a user who has no other.
type login struct {
	*judge.Token
	user    string
	by      release
	expires time.Time

	isSuspended bool
}

// sign returns a new token of user, as a release signs it.
func sign(user string, by release) (raw string, expires time.Time) {
	now := time.Now().Truncate(time.Second)
	expires = now.Add(by.lifetime)
	claims := jwt.MapClaims{"sub": user, "sid": user, "iat": now.Unix(), "exp": expires.Unix()}
	raw, _ = jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secretNumber(by.secrets()[0]))
	return raw, expires
}

// renewedAt returns another token of l's session.
func (l login) renewedAt(m *member) string {
	raw, _ := sign(l.user, m.release)
	return raw
}

// shownTo returns the token with which l's user asks m. A suspension must also stop a new token.
func (l login) shownTo(m *member) string {
	if l.isSuspended {
		return l.renewedAt(m)
	}
	return l.Raw
}

// fits is false in the two cases in which a change is documented to refuse a good token: the replica has dropped the
// token's secret, or has a shorter lifetime.
func (l login) fits(m *member) bool {
	return slices.Contains(m.secrets(), l.by.secrets()[0]) && l.by.lifetime <= m.lifetime
}

// users sends requests to a fleet, and tells the judge what each replica may say.
type users struct {
	site   *site.Site
	rounds atomic.Int64

	mu     sync.Mutex // mu guards logins.
	logins []login
}

func (u *users) logIn(user string, by release) login {
	raw, expires := sign(user, by)
	return login{Token: u.site.Judge.NewToken(user, raw, time.Time{}), user: user, by: by, expires: expires}
}

// hasFailed reports whether the test has failed. Any goroutine may call it.
func (u *users) hasFailed() bool {
	u.site.ReportViolations()
	return u.site.T.Failed()
}

// browse makes requests until stop is called.
func (u *users) browse(f *fleet, seed uint64) (stop func()) {
	ctx, cancel := context.WithCancel(u.site.T.Context())
	var running sync.WaitGroup
	running.Go(func() {
		random := rand.New(rand.NewPCG(seed, 1))
		for pace := time.Tick(20 * time.Millisecond); ctx.Err() == nil && !u.hasFailed(); <-pace {
			u.round(f, random)
		}
	})
	return func() {
		cancel()
		running.Wait()
		for _, m := range f.serving {
			u.checkAll(m)
		}
		u.site.T.Logf("%d replicas served %d users", len(f.Nodes()), u.rounds.Load())
	}
}

func (u *users) awaitRounds(n int64) {
	n += u.rounds.Load()
	fixtures.Eventually(u.site.T, "more requests", func() bool { return u.rounds.Load() >= n || u.hasFailed() })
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
	l := u.logIn(fmt.Sprint("user-", n), f.serving[random.IntN(len(f.serving))].release)
	for _, m := range f.serving {
		u.check(m, l)
	}
	switch at := f.serving[random.IntN(len(f.serving))]; {
	case n%5 == 0:
		u.suspend(at, &l)
	case n%2 == 0:
		u.logOut(at, l)
	}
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
	l.Begin()
	defer l.Confirm()
	got := sendPatiently(m, "POST /logout", l.renewedAt(m))
	var receipt struct {
		ExpiresAt time.Time `json:"expires_at"`
	}
	if err := json.Unmarshal([]byte(got.Body), &receipt); err != nil || got.Status != http.StatusOK {
		u.site.T.Errorf("a logout at %v got %d %s", m, got.Status, got.Body)
	} else if receipt.ExpiresAt.Before(l.expires) {
		u.site.T.Errorf("%v keeps a logout until %v, but its token is valid until %v", m, receipt.ExpiresAt, l.expires)
	}
}

func (u *users) suspend(m *member, l *login) {
	l.isSuspended = true
	l.Begin()
	defer l.Confirm()
	if got := sendPatiently(m, "POST /suspend?user="+l.user, ""); got.Status != http.StatusOK {
		u.site.T.Errorf("a suspension at %v got %d %s", m, got.Status, got.Body)
	}
}

// sendPatiently repeats a request after 202 or 503. On a busy machine, the wait for a peer or the store can time out.
func sendPatiently(m *member, route, token string) (got site.Reply) {
	fixtures.Poll(func() bool {
		got = m.Send(route, token)
		return got.Status != http.StatusAccepted && got.Status != http.StatusServiceUnavailable
	})
	return got
}

// check demands the right answer for l.
func (u *users) check(m *member, l login) {
	if l.IsGood() && !l.fits(m) {
		return
	}
	isDone := fixtures.Poll(func() bool {
		answer, _ := m.Ask(l.Token, l.shownTo(m))
		return u.hear(m, answer) || u.hasFailed()
	})
	if !isDone {
		u.site.T.Errorf("%v never refuses the token of %s", m, l.user)
	}
}

// hear passes an answer to the judge, and reports whether the answer is final. A replica gets time to learn of a
// logout only if it was already running then. A new list answers 503 to older tokens while it looks for their holder.
func (u *users) hear(m *member, answer judge.Answer) (isFinal bool) {
	isGood := answer.Token.IsGood()
	answer.Lag = answer.Asked.Sub(m.startedAt)
	answer.MustKnow = isGood || answer.Status == 0
	u.site.Judge.Hear(answer)
	return isGood || answer.Status == http.StatusUnauthorized
}

// checkAll is like check for all logins, but needs only one request if the answers are final.
func (u *users) checkAll(m *member) {
	u.mu.Lock()
	logins := slices.DeleteFunc(slices.Clone(u.logins), func(l login) bool { return l.IsGood() && !l.fits(m) })
	u.mu.Unlock()
	var tokens []string
	for _, l := range logins {
		tokens = append(tokens, l.shownTo(m))
	}

	asked := time.Now()
	got := m.SendBody("POST /check-each", "", []byte(strings.Join(tokens, "\n")))
	answer := judge.Answer{Node: m.String(), Process: m.Process(), Asked: asked, Answered: time.Now()}
	var statuses []int
	if err := json.Unmarshal([]byte(got.Body), &statuses); err != nil || len(statuses) != len(tokens) {
		u.site.T.Errorf("%v has checked %d of %d tokens: %.200s", m, len(statuses), len(tokens), got.Body)
		return
	}
	for i, l := range logins {
		answer.Token = l.Token
		answer.Status = statuses[i]
		if !u.hear(m, answer) {
			u.check(m, l)
		}
	}
}

// loseList notes a total restart in memory, which is documented to end all logins and to forget suspensions.
func (u *users) loseList() {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range u.logins {
		u.logins[i].isSuspended = false
		u.logins[i].Confirm()
	}
}
