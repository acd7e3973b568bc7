package manual_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/token"
)

// This file has the logins, the password change and the deletion that docs/library shows. The tests in thief_test.go
// run them.

var ErrWrongPassword = errors.New("wrong user or password")

type Users interface {
	// Authenticate returns the stored ID. A database may find "ada" under "ADA", which is another user to Rescind.
	Authenticate(ctx context.Context, name, password string) (user string, err error)

	// ChangePassword returns the name for logins. Its UPDATE must require the hash that it has checked, or a thief's
	// change overwrites the owner's reset. It also succeeds if next is the password already, as in a repeat.
	ChangePassword(ctx context.Context, user, old, next string) (name string, err error)
}

type loginFunc func(w http.ResponseWriter, r *http.Request, name, password string)

func loginOfGuardPage(g *guard.Guard, users Users, writeToken func(http.ResponseWriter, jwt.MapClaims)) loginFunc {
	logIn := func(w http.ResponseWriter, r *http.Request, name, password string) {
		now := time.Now().Unix() // Take the time first, so that a password change during the check ends this login.
		user, err := users.Authenticate(r.Context(), name, password)
		switch {
		case errors.Is(err, ErrWrongPassword):
			http.Error(w, err.Error(), http.StatusUnauthorized)
		case err != nil:
			http.Error(w, "the password cannot be checked; log in later", http.StatusServiceUnavailable)
		default:
			if err := g.CheckUser(user); err != nil { // Ask after the password, so that only the user learns of a ban.
				token.WriteError(w, err, "api")
				return
			}
			claims := jwt.MapClaims{"sub": user, "sid": rand.Text(), "iat": now, "auth_time": now, "exp": now + 600}
			writeToken(w, claims)
		}
	}
	return logIn
}

func loginOfSessionsPage(users Users, s *sessions.Manager) loginFunc {
	logIn := func(w http.ResponseWriter, r *http.Request, name, password string) {
		// Call From first, so that a password change meanwhile ends this login. Behind a proxy, also set options.IP.
		options := sessions.From(r)
		user, err := users.Authenticate(r.Context(), name, password)
		switch {
		case errors.Is(err, ErrWrongPassword):
			http.Error(w, err.Error(), http.StatusUnauthorized)
		case err != nil:
			http.Error(w, "the password cannot be checked; log in later", http.StatusServiceUnavailable)
		default:
			tokens, err := s.Login(r.Context(), user, options)
			s.Respond(w, tokens, err)
		}
	}
	return logIn
}

func changePassword(w http.ResponseWriter, r *http.Request, g *guard.Guard, users Users, logIn loginFunc) {
	caller, _ := token.FromContext(r.Context())
	user := caller.Token.Subject
	ctx := context.WithoutCancel(r.Context()) // The logout must follow the change, even if the user closes the page.
	r.Body = http.MaxBytesReader(w, r.Body, 4096)

	name, err := users.ChangePassword(ctx, user, r.PostFormValue("old"), r.PostFormValue("new"))
	if errors.Is(err, ErrWrongPassword) {
		http.Error(w, "the old password is wrong", http.StatusForbidden)
		return
	}
	if err != nil {
		http.Error(w, "the change is not confirmed; repeat it", http.StatusServiceUnavailable)
		return
	}

	if err := g.LogoutUser(ctx, user); err != nil { // The caller's token may have ended, so a repeat may get 401.
		http.Error(w, "the password has changed, but other devices may still be logged in; "+
			"log in with the new password, and log out everywhere", token.Status(err))
		return
	}
	// Mint only through the whole login. The caller may be a thief, and the owner may have reset the password by now.
	logIn(w, r, name, r.PostFormValue("new"))
}

// useMilliseconds is tested in milliseconds_test.go.
func useMilliseconds(cfg *guard.Config) {
	jwt.TimePrecision = time.Millisecond
	cfg.Issuer.IssuedAtPrecision = time.Millisecond
	cfg.Issuer.AuthTime = true
}

type Accounts interface {
	MarkDeleted(user string) error
	Delete(user string) error
}

// deleteAccount runs behind Protect. MarkDeleted stops logins, and also succeeds for a user who is marked already.
func deleteAccount(w http.ResponseWriter, r *http.Request, g *guard.Guard, accounts Accounts) {
	caller, _ := token.FromContext(r.Context())
	user := caller.Token.Subject
	if err := accounts.MarkDeleted(user); err != nil { // Mark first, so that no login can begin after the logout.
		http.Error(w, "the deletion is not confirmed; repeat it", http.StatusServiceUnavailable)
		return
	}
	if err := finishDeletion(r.Context(), g, accounts, user); err != nil {
		http.Error(w, "the account is closed, and its devices will be logged out later", http.StatusAccepted)
	}
}

// A job of yours must also call finishDeletion for each marked user, who cannot log in to repeat the request.
func finishDeletion(ctx context.Context, g *guard.Guard, accounts Accounts, user string) error {
	if err := g.LogoutUser(ctx, user); err != nil {
		return err
	}
	return accounts.Delete(user)
}

type Tables interface {
	InsertRow(user, sid string) error
	PasswordHash(user string) (string, error)
}

// addRow stores a login whose password has matched hash. After an error, hand out no token.
func addRow(tables Tables, user, hash, sid string) error {
	if err := tables.InsertRow(user, sid); err != nil {
		return err
	}
	// A password change or a deletion may have ended the user's rows just before the insert, so read the hash again.
	current, err := tables.PasswordHash(user)
	if err == nil && current != hash {
		return ErrWrongPassword
	}
	return err
}
