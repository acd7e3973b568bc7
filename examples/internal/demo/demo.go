// Package demo stands in for the parts of an application that are the same in every web framework: its users, its
// tokens, its work and its server. The examples gin, echo, fiber, chi and huma share it, and have the same routes:
//
//	POST /login                takes Basic credentials, returns tokens, and sets a cookie
//	POST /refresh              renews the tokens
//	GET  /hello                greets the caller
//	GET  /events               greets the caller in a stream, whose last event is the status of the token
//	POST /logout               logs out this device
//	POST /logout-everywhere    logs out all devices
//
// Without RESCIND_* variables, an example runs alone. docs/library/in-memory.md shows how replicas find each other.
package demo

import (
	"crypto/rand"
	"crypto/subtle"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/token"
)

// These are the lifetimes of the application's tokens.
const (
	AccessLifetime  = time.Hour
	RefreshLifetime = 24 * time.Hour
)

// App is the application without its routes.
type App struct {
	Secret   []byte
	Password string                   // Password is the same for every user.
	Now      func() time.Time         // Now dates new tokens.
	Greet    func(user string) string // Greet is the work that only a logged-in user may cause.
}

// FromEnv returns the application that the variables JWT_SECRET and PASSWORD describe, or ends the program.
func FromEnv() App {
	secret, password := os.Getenv("JWT_SECRET"), os.Getenv("PASSWORD")
	if len(secret) < 32 || password == "" {
		log.Fatal("set JWT_SECRET to 32 or more random characters, and PASSWORD to the users' password")
	}
	return App{
		Secret:   []byte(secret),
		Password: password,
		Now:      time.Now,
		Greet:    func(user string) string { return "hello " + user },
	}
}

// Authenticate returns the user whose Basic credentials are in the value of an Authorization header.
func (a App) Authenticate(authorization string) (user string, ok bool) {
	r := http.Request{Header: http.Header{"Authorization": {authorization}}}
	user, given, _ := r.BasicAuth()
	return user, user != "" && subtle.ConstantTimeCompare([]byte(given), []byte(a.Password)) == 1
}

// Tokens is the answer to a login or a refresh.
type Tokens struct {
	Access  string `json:"access"`
	Refresh string `json:"refresh"`
}

// Cookie returns the cookie in which a browser keeps the access token.
func (t Tokens) Cookie() *http.Cookie {
	return &http.Cookie{
		Name:     "jwt",
		Value:    t.Access,
		Path:     "/",
		HttpOnly: true,
		Secure:   true,
		SameSite: http.SameSiteLaxMode,
	}
}

// Login returns the first tokens of a new session.
func (a App) Login(user string) (Tokens, error) {
	return a.mint(user, rand.Text())
}

// Renew returns the successors of a refresh token. They keep its sid, so that one logout ends all of them.
func (a App) Renew(old *token.Verified) (Tokens, error) {
	var claims struct {
		User    string `json:"sub"`
		Session string `json:"sid"`
	}
	if err := old.Decode(&claims); err != nil {
		return Tokens{}, err
	}
	return a.mint(claims.User, claims.Session)
}

func (a App) mint(user, session string) (Tokens, error) {
	now := a.Now()
	sign := func(kind string, lifetime time.Duration) (string, error) {
		return jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
			"sub":        user,
			"sid":        session,
			"token_type": kind,
			"iat":        now.Unix(),
			"exp":        now.Add(lifetime).Unix(),
		}).SignedString(a.Secret)
	}

	access, err := sign("access", AccessLifetime)
	if err != nil {
		return Tokens{}, err
	}
	refresh, err := sign("refresh", RefreshLifetime)
	return Tokens{Access: access, Refresh: refresh}, err
}
