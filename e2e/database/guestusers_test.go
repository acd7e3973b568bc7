package database

import (
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/guard"
	"rescind/internal/base/retry"
	"rescind/token"
)

// guestUsers log out at a replica of their own, and send good and ended tokens to the guards of the applications.
type guestUsers struct {
	site         *site.Site
	author       *guard.Guard
	applications []*application

	loggingOut sync.Mutex // This lock is held during a logout.

	mu      sync.Mutex // mu guards these fields.
	logouts []guestLogout
	tally   guestTally

	// rightAt holds when the latest logout began that a guard has enforced while it accepted a good token.
	rightAt map[*application]time.Time
}

type guestLogout struct {
	token            string
	began, confirmed time.Time
}

// guestTally holds what the users have seen.
type guestTally struct {
	good, refused int
	lastRefusal   time.Time
	longestPass   time.Duration
}

func (t guestTally) String() string {
	return fmt.Sprintf("%d of %d good requests were refused; an ended token passed for %.2f s",
		t.refused, t.good, t.longestPass.Seconds())
}

func (u *guestUsers) logIn() string {
	now := time.Now()
	claims := jwt.MapClaims{"sub": "ada", "jti": rand.Text(), "iat": now.Unix(), "exp": now.Add(time.Hour).Unix()}
	signed, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(u.site.Secret))
	if err != nil {
		u.site.T.Error(err)
	}
	return signed
}

func (u *guestUsers) keepLoggingOut() {
	for retry.Pause(u.site.T.Context(), queryEvery) {
		u.logOut()
	}
}

func (u *guestUsers) logOut() {
	u.loggingOut.Lock()
	defer u.loggingOut.Unlock()
	logout := guestLogout{token: u.logIn(), began: time.Now()}
	if u.author.LogoutToken(u.site.T.Context(), logout.token) != nil {
		return
	}
	logout.confirmed = time.Now()

	u.mu.Lock()
	defer u.mu.Unlock()
	u.logouts = append(u.logouts, logout)
}

func (u *guestUsers) pauseLogouts() (resume func()) {
	u.loggingOut.Lock()
	return u.loggingOut.Unlock
}

// keepChecking sends a good token, and the oldest ended one that the guard has not refused yet.
func (u *guestUsers) keepChecking(a *application) {
	ctx := u.site.T.Context()
	good := u.logIn()
	enforced := 0
	for retry.Pause(ctx, queryEvery) {
		_, err := a.guard.Check(ctx, good)
		u.noteGood(err)
		if enforced < u.confirmed() && u.checkEnded(a, enforced, err == nil) {
			enforced++
		}
	}
}

func (u *guestUsers) confirmed() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.logouts)
}

func (u *guestUsers) noteGood(err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.tally.good++
	if err != nil {
		u.tally.refused++
		u.tally.lastRefusal = time.Now()
	}
}

func (u *guestUsers) checkEnded(a *application, index int, acceptsGood bool) (isEnforced bool) {
	u.mu.Lock()
	logout := u.logouts[index]
	u.mu.Unlock()

	age := time.Since(logout.confirmed)
	_, err := a.guard.Check(u.site.T.Context(), logout.token)
	isEnforced = errors.Is(err, token.ErrRevoked)

	u.mu.Lock()
	defer u.mu.Unlock()
	if err == nil {
		u.tally.longestPass = max(u.tally.longestPass, age)
	}
	if isEnforced && acceptsGood {
		u.rightAt[a] = logout.began
	}
	return isEnforced
}

// awaitNewLogout waits until every guard serves, and enforces a logout that began after since. It returns the
// applications whose guards do not do that within the limit.
func (u *guestUsers) awaitNewLogout(since time.Time, limit time.Duration) (late []*application) {
	for deadline := time.Now().Add(limit); ; u.site.Observe(queryEvery) {
		late = u.notRightSince(since)
		if len(late) == 0 || time.Now().After(deadline) {
			return late
		}
	}
}

func (u *guestUsers) notRightSince(since time.Time) (late []*application) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, a := range u.applications {
		if u.rightAt[a].Before(since) {
			late = append(late, a)
		}
	}
	return late
}

// takeTally returns what the users have seen since the last call.
func (u *guestUsers) takeTally() guestTally {
	u.mu.Lock()
	defer u.mu.Unlock()
	seen := u.tally
	u.tally = guestTally{}
	return seen
}
