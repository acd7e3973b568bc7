package manual_test

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/token"
)

// This file has the recipe "Keep your own parser" of docs/library/guard.md. The tests in ownparser_test.go run it.

// CheckClaims does not know what a token is for, so each route names the kind that it takes.
const accessKind, refreshKind = 1, 2

type appClaims struct {
	Kind     int    `json:"token_type"`
	Session  string `json:"sid"`
	AuthTime int64  `json:"auth_time"`
	jwt.RegisteredClaims
}

type auth struct {
	guard *guard.Guard
	keyOf func(ctx context.Context, user string) ([]byte, error) // An unknown user gives sql.ErrNoRows.
}

// verify is your parser. It leaves exp to the guard, so that an idle user can log out.
// If your tokens have iss, aud or nbf, check them here.
func (a auth) verify(r *http.Request) (own appClaims, _ guard.Claims, _ error) {
	raw, err := token.Bearer(r)
	if err != nil {
		return own, guard.Claims{}, err
	}

	findKey := func(*jwt.Token) (any, error) { return a.key(r.Context(), own.Subject) }
	parser := jwt.NewParser(jwt.WithValidMethods([]string{"HS256"}), jwt.WithoutClaimsValidation())
	_, err = parser.ParseWithClaims(raw, &own, findKey)
	switch {
	case errors.Is(err, token.ErrNotReady):
		return own, guard.Claims{}, err
	case err != nil:
		return own, guard.Claims{}, token.ErrSignature
	case own.IssuedAt == nil || own.ExpiresAt == nil:
		return own, guard.Claims{}, token.ErrClaims
	}

	// The guard reads auth_time from a standard JWT. For another format, pass the login's time as IssuedAt, and let
	// Config.Lifetime cover the whole session.
	return own, guard.Claims{
		Raw:       raw,
		User:      own.Subject, // This must be the stored ID, or bans miss the token.
		Session:   own.Session,
		IssuedAt:  own.IssuedAt.Time,
		ExpiresAt: own.ExpiresAt.Time,
	}, nil
}

// key turns an outage into 503, because 401 would tell the client that it is logged out.
func (a auth) key(ctx context.Context, user string) ([]byte, error) {
	key, err := a.keyOf(ctx, user)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return nil, errors.Join(token.ErrNotReady, err)
	}
	return key, err
}

// protect is the middleware. It passes the token's claims to the handler.
func (a auth) protect(kind int, next func(http.ResponseWriter, *http.Request, appClaims)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		own, claims, err := a.verify(r)
		if err == nil && own.Kind != kind {
			err = token.ErrType
		}
		if err == nil {
			err = a.guard.CheckClaims(r.Context(), claims)
		}
		if err != nil {
			refuse(w, err)
			return
		}
		next(w, r, own)
	}
}

// refresh answers with a new access token. That token keeps sid and auth_time, so that the session's logout and
// LogoutUser end it, even if this replica has not received those logouts yet.
func (a auth) refresh(w http.ResponseWriter, r *http.Request, own appClaims) {
	key, err := a.key(r.Context(), own.Subject)
	if err != nil {
		refuse(w, err)
		return
	}

	now := time.Now()
	own.Kind = accessKind
	own.AuthTime = cmp.Or(own.AuthTime, own.IssuedAt.Unix())
	own.IssuedAt = jwt.NewNumericDate(now)
	own.ExpiresAt = jwt.NewNumericDate(now.Add(10 * time.Minute))
	signed, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, own).SignedString(key)
	fmt.Fprintln(w, signed)
}

// logOut ends the session of either kind of token, even if the token has expired or was logged out before.
func (a auth) logOut(w http.ResponseWriter, r *http.Request) {
	_, claims, err := a.verify(r)
	if err == nil {
		err = a.guard.LogoutClaims(r.Context(), claims)
	}
	if err != nil {
		refuse(w, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func refuse(w http.ResponseWriter, err error) {
	slog.Info("refused a request", "error", err) // The text may name your settings, so only the log gets it.
	token.WriteError(w, err, "api")
}

func (a auth) mount(mux *http.ServeMux) {
	mux.HandleFunc("GET /me", a.protect(accessKind, func(w http.ResponseWriter, _ *http.Request, own appClaims) {
		fmt.Fprintln(w, "hello,", own.Subject)
	}))
	mux.HandleFunc("POST /refresh", a.protect(refreshKind, a.refresh))
	mux.HandleFunc("POST /logout", a.logOut) // Behind protect, an idle user could not log out.
}
