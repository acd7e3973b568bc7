package apitest

import (
	"io"
	"net/http"
)

// Routes returns an API with the default routes. A check passes if accepts returns true.
func Routes(login, logout http.HandlerFunc, accepts func(http.ResponseWriter, *http.Request) bool) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("POST /login", login)
	mux.Handle("POST /logout", logout)
	mux.HandleFunc("GET /me", func(w http.ResponseWriter, r *http.Request) {
		if !accepts(w, r) {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	return mux
}

// SetCookies adds Set-Cookie headers as they are.
func SetCookies(w http.ResponseWriter, lines ...string) {
	for _, line := range lines {
		w.Header().Add("Set-Cookie", line)
	}
}

// CookieOf returns the value of a request's cookie, or "".
func CookieOf(r *http.Request, name string) string {
	cookie, err := r.Cookie(name)
	if err != nil {
		return ""
	}
	return cookie.Value
}

// WithForgottenSession returns an API whose login gives a bearer token and a session cookie. Its logout ends only the
// token. A request with both is judged by the token, and one without the cookie gets an anonymous session.
func (a *API) WithForgottenSession() http.Handler {
	login := func(w http.ResponseWriter, _ *http.Request) {
		SetCookies(w, "session=ada")
		_, _ = io.WriteString(w, a.Issue())
	}
	return Routes(login, a.EndBearer, func(w http.ResponseWriter, r *http.Request) bool {
		if CookieOf(r, "session") == "" {
			SetCookies(w, "session=anonymous")
		}
		if BearerOf(r) != "" {
			return a.IsLive(BearerOf(r))
		}
		return CookieOf(r, "session") == "ada"
	})
}

// EndBearer logs a request's bearer token out.
func (a *API) EndBearer(_ http.ResponseWriter, r *http.Request) { a.End(BearerOf(r)) }
