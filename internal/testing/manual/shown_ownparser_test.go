package manual_test

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"net/http"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/token"
)

// This file has the recipe "Keep your own parser" of docs/library/guard.md. The tests in ownparser_test.go run it.

// CheckClaims does not know what a token is for, so each route names the kind that it takes.
const accessKind, refreshKind = 1, 2

type appClaims struct {
	Kind    int    `json:"token_type"`
	Session string `json:"sid"`
	jwt.RegisteredClaims
}

type auth struct {
	guard *guard.Guard
	keyOf func(ctx context.Context, user string) ([]byte, error) // An unknown user gives sql.ErrNoRows.
}

// verify is your parser. It leaves exp to the guard, so that an idle user can log out.
// If your tokens have iss, aud or nbf, check them here.
func (a auth) verify(r *http.Request) (_ guard.Claims, kind int, _ error) {
	raw, err := token.Bearer(r)
	if err != nil {
		return guard.Claims{}, 0, err
	}

	var claims appClaims
	findKey := func(*jwt.Token) (any, error) {
		key, err := a.keyOf(r.Context(), claims.Subject)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return nil, token.ErrNotReady // An outage must not give 401, which tells the client that it is logged out.
		}
		return key, err
	}
	parser := jwt.NewParser(jwt.WithValidMethods([]string{"HS256"}), jwt.WithoutClaimsValidation())
	_, err = parser.ParseWithClaims(raw, &claims, findKey)
	switch {
	case errors.Is(err, token.ErrNotReady):
		return guard.Claims{}, 0, err
	case err != nil:
		return guard.Claims{}, 0, token.ErrSignature
	case claims.IssuedAt == nil || claims.ExpiresAt == nil:
		return guard.Claims{}, 0, token.ErrClaims
	}

	return guard.Claims{
		Raw:       raw,
		User:      claims.Subject, // This must be the stored ID, or bans miss the token.
		Session:   claims.Session,
		IssuedAt:  claims.IssuedAt.Time, // Unless Raw is a standard JWT with auth_time, pass the login's time.
		ExpiresAt: claims.ExpiresAt.Time,
	}, claims.Kind, nil
}

type userKey struct{}

// protect is the middleware. A handler gets its user with r.Context().Value(userKey{}).
func (a auth) protect(want int, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		claims, kind, err := a.verify(r)
		if err == nil && kind != want {
			err = token.ErrType
		}
		if err == nil {
			err = a.guard.CheckClaims(r.Context(), claims)
		}
		if err != nil {
			refuse(w, err)
			return
		}
		next(w, r.WithContext(context.WithValue(r.Context(), userKey{}, claims.User)))
	}
}

// logOut ends the session of either kind of token, even if the token has expired or was logged out before.
func (a auth) logOut(w http.ResponseWriter, r *http.Request) {
	claims, _, err := a.verify(r)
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

// refresh must copy sid and auth_time into the new tokens.
func (a auth) mount(mux *http.ServeMux, me, refresh http.HandlerFunc) {
	mux.HandleFunc("GET /me", a.protect(accessKind, me))
	mux.HandleFunc("POST /refresh", a.protect(refreshKind, refresh))
	mux.HandleFunc("POST /logout", a.logOut) // Behind protect, an idle user could not log out.
}
