package manual_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/rescindtest"
	"rescind/token"
)

// These tests play a thief against the code in shown_accounts_test.go. Once the owner's call has succeeded, no token of
// the thief may pass, whatever the thief had under way.

// TestGoBlocksCompile ties the pages' fragments to that file. This login is part of a whole program instead.
func TestSessionsPageHasTheTestedLogin(t *testing.T) {
	source := read(t, "internal/testing/manual/shown_accounts_test.go")
	login := regexp.MustCompile(`(?s)func loginOfSessionsPage.*?\n(.*?)\treturn logIn`).FindStringSubmatch(source)[1]
	if !strings.Contains(read(t, "docs/library/sessions.md"), login) {
		t.Errorf("docs/library/sessions.md lacks these lines:\n%s", login)
	}
}

var errOutage = errors.New("the database is down")

// account implements Users, Accounts and Tables for the one user ada, whose ID is 7.
type account struct {
	mu       sync.Mutex // mu guards all fields.
	password string
	isMarked bool
	isGone   bool

	afterRead func() // The next read of the password calls it.
	failure   error  // The next call returns it. A write takes effect all the same, as if its answer were lost.
}

const adasID = "7"

// takeFailureLocked returns the failure once.
func (u *account) takeFailureLocked() (err error) {
	err, u.failure = u.failure, nil
	return err
}

func (u *account) PasswordHash(string) (string, error) {
	u.mu.Lock()
	hash, err, then := u.password, u.takeFailureLocked(), u.afterRead
	if u.isMarked {
		err = ErrWrongPassword
	}
	u.afterRead = nil
	u.mu.Unlock()

	if then != nil {
		then()
	}
	return hash, err
}

// Authenticate ignores letter case and trailing blanks in a name, as MariaDB's default collation does.
func (u *account) Authenticate(_ context.Context, name, password string) (string, error) {
	hash, err := u.PasswordHash(adasID)
	if err != nil {
		return "", err
	}
	if !strings.EqualFold(strings.TrimRight(name, " "), "ada") || password != hash {
		return "", ErrWrongPassword
	}
	return adasID, nil
}

func (u *account) ChangePassword(ctx context.Context, _, old, next string) (string, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.password != old && u.password != next {
		return "", ErrWrongPassword
	}
	u.password = next
	return "ada", errors.Join(u.takeFailureLocked(), ctx.Err())
}

func (u *account) MarkDeleted(string) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.isMarked = true
	return u.takeFailureLocked()
}

func (u *account) Delete(string) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.isGone = true
	return nil
}

func (u *account) InsertRow(string, string) error { return nil }

// shop is an application that has copied the samples.
type shop struct {
	application
	ada   *account
	login loginFunc
}

// withEachLogin runs test with the login of add-logout.md, and with that of sessions.md.
func withEachLogin(t *testing.T, test func(shop)) {
	logins := map[string]func(application, Users) loginFunc{
		"add-logout.md": func(a application, users Users) loginFunc {
			return loginOfAddLogoutPage(a.guard, users, func(w http.ResponseWriter, claims jwt.MapClaims) {
				raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(a.secret)
				a.succeed(err)
				json.NewEncoder(w).Encode(map[string]string{"access_token": raw})
			})
		},
		"sessions.md": func(a application, users Users) loginFunc {
			s, err := sessions.New(a.t.Context(), a.guard, sessions.Config{})
			a.succeed(err)
			return loginOfSessionsPage(users, s)
		},
	}
	for page, loginOf := range logins {
		t.Run(page, func(t *testing.T) {
			withApplication(t, guard.Config{}, func(a application) {
				ada := &account{password: "stolen"}
				test(shop{application: a, ada: ada, login: loginOf(a, ada)})
			})
		})
	}
}

// reply is an answer of the shop.
type reply struct {
	status      int
	text, token string
}

func answerOf(handler http.Handler, r *http.Request) reply {
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, r)
	var tokens struct {
		Access string `json:"access_token"`
	}
	json.Unmarshal(w.Body.Bytes(), &tokens) // A refusal is plain text.
	return reply{status: w.Code, text: w.Body.String(), token: tokens.Access}
}

func (s shop) logIn(name, password string) reply {
	route := func(w http.ResponseWriter, r *http.Request) { s.login(w, r, name, password) }
	return answerOf(http.HandlerFunc(route), postForm("", ""))
}

func (s shop) passwordRoute() http.Handler {
	route := func(w http.ResponseWriter, r *http.Request) { changePassword(w, r, s.guard, s.ada, s.login) }
	return s.guard.Protect(http.HandlerFunc(route))
}

func (s shop) changePassword(caller reply, form string) reply {
	return answerOf(s.passwordRoute(), postForm(caller.token, form))
}

func (s shop) deleteAccount(caller reply) reply {
	route := func(w http.ResponseWriter, r *http.Request) { deleteAccount(w, r, s.guard, s.ada) }
	return answerOf(s.guard.Protect(http.HandlerFunc(route)), postForm(caller.token, ""))
}

func (s shop) expect(got reply, status int, advice string) reply {
	s.t.Helper()
	if got.status != status || !strings.Contains(got.text, advice) {
		s.t.Errorf("the answer is %d %q, want %d and %q", got.status, got.text, status, advice)
	}
	return got
}

// expectLockedOut requires that the thief has got no token, or one that is refused.
func (s shop) expectLockedOut(thief reply) {
	s.t.Helper()
	if _, err := s.guard.Check(s.t.Context(), thief.token); err == nil {
		s.t.Error("the thief's token passes")
	}
}

func TestThiefLogsInDuringAPasswordChange(t *testing.T) {
	withEachLogin(t, func(s shop) {
		owner := s.logIn("ada", "stolen")
		s.ada.afterRead = func() { owner = s.expect(s.changePassword(owner, "old=stolen&new=hers"), 200, "") }
		s.expectLockedOut(s.logIn("ada", "stolen"))
		s.expectCheck(owner.token, nil)
	})
}

func TestBannedUserGetsNoToken(t *testing.T) {
	withEachLogin(t, func(s shop) {
		s.succeed(s.guard.Suspend(s.t.Context(), adasID))
		s.expect(s.logIn("ADA", "stolen"), 401, `"reason":"suspended"`)
		s.expect(s.logIn("ada", "guessed"), 401, ErrWrongPassword.Error())

		s.succeed(s.guard.Reinstate(s.t.Context(), adasID))
		s.expectCheck(s.expect(s.logIn("ada", "stolen"), 200, "").token, nil)
	})
}

func TestThiefLogsInDuringADeletion(t *testing.T) {
	withEachLogin(t, func(s shop) {
		owner := s.logIn("ada", "stolen")
		s.ada.afterRead = func() { s.expect(s.deleteAccount(owner), 200, "") }
		s.expectLockedOut(s.logIn("ada", "stolen"))
		s.expectCheck(owner.token, token.ErrRevoked)
		if !s.ada.isGone {
			s.t.Error("the user still exists")
		}
	})
}

// The owner resets her password while the thief's change waits in LogoutUser.
func TestThiefChangesThePasswordDuringAReset(t *testing.T) {
	withEachLogin(t, func(s shop) {
		thief := s.logIn("ada", "stolen")
		changed := make(chan reply)
		go func() { changed <- s.changePassword(thief, "old=stolen&new=his") }()
		synctest.Wait()

		_, err := s.ada.ChangePassword(s.t.Context(), adasID, "his", "hers")
		s.succeed(err)
		s.succeed(s.guard.LogoutUser(s.t.Context(), adasID))
		s.expectLockedOut(<-changed)
		s.expectCheck(s.logIn("ada", "hers").token, nil)
	})
}

func TestThiefInsertsHisRowTooLate(t *testing.T) {
	for name, c := range map[string]struct {
		now  *account // This is the account after the thief's login has checked the password.
		want error
	}{
		"nothing has changed":      {now: &account{password: "stolen"}},
		"the password has changed": {now: &account{password: "hers"}, want: ErrWrongPassword},
		"the user is deleted":      {now: &account{password: "stolen", isMarked: true}, want: ErrWrongPassword},
		"the hash cannot be read":  {now: &account{password: "stolen", failure: errOutage}, want: errOutage},
	} {
		tables := &changeAtInsert{account: &account{password: "stolen"}, next: c.now}
		if err := addRow(tables, adasID, "stolen", "sid"); !errors.Is(err, c.want) {
			t.Errorf("if %s, the login gets %v, want %v", name, err, c.want)
		}
	}
}

// changeAtInsert lets the owner act at the last moment at which she misses the thief's row.
type changeAtInsert struct {
	*account
	next *account
}

func (c *changeAtInsert) InsertRow(string, string) error {
	c.account = c.next
	return nil
}

func TestBannedUserSpellsHerNameDifferently(t *testing.T) {
	withEachLogin(t, func(s shop) {
		s.expectCheck(s.logIn("ADA", "stolen").token, nil)
		s.succeed(s.guard.Suspend(s.t.Context(), adasID))
		s.expectLockedOut(s.logIn("ADA", "stolen"))
		s.expectLockedOut(s.logIn("ada ", "stolen"))
	})
}

func TestOwnerClosesThePageDuringAPasswordChange(t *testing.T) {
	withEachLogin(t, func(s shop) {
		owner, thief := s.logIn("ada", "stolen"), s.logIn("ada", "stolen")
		closed, cancel := context.WithCancel(s.t.Context())
		cancel()
		answerOf(s.passwordRoute(), postForm(owner.token, "old=stolen&new=hers").WithContext(closed))
		s.expectCheck(thief.token, token.ErrRevoked)
	})
}

func TestAnswersOfAPasswordChange(t *testing.T) {
	const change, finishByHand = "old=stolen&new=hers", "log in with the new password, and log out everywhere"
	withEachLogin(t, func(s shop) {
		owner, thief := s.logIn("ada", "stolen"), s.logIn("ada", "stolen")
		s.expect(s.changePassword(owner, "old=wrong&new=hers"), 403, "the old password is wrong")
		s.expectCheck(thief.token, nil)

		s.ada.failure = errOutage
		s.expect(s.logIn("ada", "stolen"), 503, "log in later")
		s.ada.failure = errOutage
		s.expect(s.changePassword(owner, change), 503, "repeat it")
		s.node.SetTrouble(rescindtest.Trouble{Refusal: rescind.ErrFull})
		s.expect(s.changePassword(owner, change), 503, finishByHand)
		s.node.SetTrouble(rescindtest.Trouble{})
		owner = s.expect(s.changePassword(owner, change), 200, "")
		s.expectCheck(thief.token, token.ErrRevoked)

		// An unconfirmed logout has ended the caller's token at this replica, so only the advice helps.
		s.node.SetTrouble(rescindtest.Trouble{Unconfirmed: true})
		s.expect(s.changePassword(owner, "old=hers&new=third"), 503, finishByHand)
		s.node.SetTrouble(rescindtest.Trouble{})
		time.Sleep(time.Second)
		again := postForm(s.logIn("ada", "third").token, "")
		s.expect(answerOf(http.HandlerFunc(s.guard.LogoutEverywhere), again), 200, "")
	})
}

func TestAnswersOfADeletion(t *testing.T) {
	withEachLogin(t, func(s shop) {
		owner, thief := s.logIn("ada", "stolen"), s.logIn("ada", "stolen")
		s.ada.failure = errOutage
		s.expect(s.deleteAccount(owner), 503, "repeat it")

		s.node.SetTrouble(rescindtest.Trouble{Refusal: rescind.ErrFull})
		s.expect(s.deleteAccount(owner), 202, "will be logged out later")
		s.expect(s.logIn("ada", "stolen"), 401, "")
		if s.ada.isGone {
			s.t.Error("the job cannot find the user whose tokens still pass")
		}

		s.node.SetTrouble(rescindtest.Trouble{})
		s.succeed(finishDeletion(s.t.Context(), s.guard, s.ada, adasID))
		s.expectCheck(thief.token, token.ErrRevoked)
	})
}
