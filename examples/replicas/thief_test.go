package main

import (
	"context"
	"errors"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/rescindtest"
)

// onlyAda is a table with one user, whose ID is 7. It ignores letter case, as MariaDB's default collation does.
type onlyAda struct {
	mu        sync.Mutex // mu guards password and changedAt.
	password  string
	changedAt time.Time

	during  func() // The next login calls it after it has read the password, and the next reset before it writes.
	failure error  // While it is set, every call returns it.
}

func (u *onlyAda) pause() {
	if during := u.during; during != nil {
		u.during = nil
		during()
	}
}

func (u *onlyAda) find(_ context.Context, name string) (string, error) {
	if !strings.EqualFold(name, "ada") {
		return "", errWrongPassword
	}
	return "7", u.failure
}

func (u *onlyAda) authenticate(ctx context.Context, name, password string) (string, error) {
	u.mu.Lock()
	matches := password == u.password
	u.mu.Unlock()

	u.pause()
	if !matches {
		return "", errWrongPassword
	}
	return u.find(ctx, name)
}

func (u *onlyAda) changePassword(_ context.Context, _, old, next string) (string, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.password != old && u.password != next {
		return "", errWrongPassword
	}
	u.password, u.changedAt = next, time.Now()
	return "ada", u.failure
}

func (u *onlyAda) resetPassword(_ context.Context, _, next string, issued time.Time) (string, error) {
	u.pause()
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.changedAt.After(issued) {
		return "", errors.New("the password has changed since")
	}
	u.password, u.changedAt = next, time.Now()
	return "ada", u.failure
}

// withAda runs test with a user whose password a thief knows.
func withAda(t *testing.T, test func(client, *onlyAda)) {
	ada := &onlyAda{password: "stolen"}
	withUsers(t, ada, func(c client) { test(c, ada) })
}

func (c client) loginAs(name string) tokens {
	c.Helper()
	return c.expect(200, "POST /login", tokens{}, "user="+name, "password=stolen")
}

func (c client) resetLink(name string) string {
	c.Helper()
	return "token=" + c.expect(200, "POST /forgot-password", tokens{}, "user="+name).body
}

func TestThiefLogsInDuringAPasswordChange(t *testing.T) {
	withAda(t, func(c client, ada *onlyAda) {
		owner := c.loginAs("ada")
		ada.during = func() { owner = c.expect(200, "POST /password", owner, "old=stolen", "new=hers") }
		c.expectEnded(c.loginAs("ada"))
		c.expect(200, "GET /me", owner)
	})
}

// The owner resets her password while the thief's change waits in LogoutUser.
func TestThiefChangesThePasswordDuringAReset(t *testing.T) {
	withAda(t, func(c client, ada *onlyAda) {
		thief := c.loginAs("ada")
		var change sync.WaitGroup
		change.Go(func() { c.expect(401, "POST /password", thief, "old=stolen", "new=his") })
		synctest.Wait()

		if _, err := ada.resetPassword(c.Context(), "7", "hers", time.Now()); err != nil {
			c.Error(err)
		}
		if err := c.api.guard.LogoutUser(c.Context(), "7"); err != nil {
			c.Error(err)
		}
		change.Wait()
		c.expectEnded(thief)
	})
}

func TestThiefUsesALinkDuringAPasswordChange(t *testing.T) {
	withAda(t, func(c client, ada *onlyAda) {
		owner, link := c.loginAs("ada"), c.resetLink("ada")
		time.Sleep(time.Minute)
		ada.during = func() { owner = c.expect(200, "POST /password", owner, "old=stolen", "new=hers") }
		c.expect(503, "POST /reset-password", tokens{}, link, "new=his")
		c.expect(200, "GET /me", owner)
	})
}

func TestAnotherSpellingIsTheSameUser(t *testing.T) {
	withAda(t, func(c client, _ *onlyAda) {
		thief := c.loginAs("ADA")
		c.expect(200, "POST /reset-password", tokens{}, c.resetLink("Ada"), "new=hers")
		c.expectEnded(thief)
	})
}

func TestAnswersOfAPasswordChange(t *testing.T) {
	withAda(t, func(c client, ada *onlyAda) {
		owner, thief := c.loginAs("ada"), c.loginAs("ada")
		c.expect(403, "POST /password", owner, "old=wrong", "new=hers")

		ada.failure = errors.New("the database is down")
		c.expect(503, "POST /login", tokens{}, "user=ada", "password=stolen")
		c.expect(503, "POST /forgot-password", tokens{}, "user=ada")
		c.expect(503, "POST /password", owner, "old=stolen", "new=hers")
		ada.failure = nil

		node := c.api.guard.Node().(*rescindtest.Node)
		node.SetTrouble(rescindtest.Trouble{Refusal: rescind.ErrFull})
		got := c.expect(503, "POST /password", owner, "old=stolen", "new=hers")
		if !strings.Contains(got.body, "has changed") {
			c.Errorf("the answer hides the change: %s", got.body)
		}
		node.SetTrouble(rescindtest.Trouble{})

		c.expect(200, "POST /password", owner, "old=stolen", "new=hers")
		c.expectEnded(thief)
	})
}

func TestAnotherSiteLogsNobodyIn(t *testing.T) {
	withAPI(t, func(c client) {
		for path, form := range map[string]string{"/login": "user=eve", "/reset-password": c.resetLink("eve")} {
			r, w := httptest.NewRequest("POST", path, strings.NewReader(form)), httptest.NewRecorder()
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			r.Header.Set("Sec-Fetch-Site", "cross-site")
			c.handler.ServeHTTP(w, r)
			if w.Code != 403 || tokensIn(w).refresh != "" {
				c.Errorf("another site's form gets %d from %s, want 403 and no cookie", w.Code, path)
			}
		}
	})
}
