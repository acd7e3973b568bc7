// Package apitest has a fake API for the tests of the benchmarks. Its logouts reach each replica after a known delay.
//
// The API serves real HTTP. [Serve] connects it through pipes in memory, so that a test can run in virtual time.
package apitest

import (
	"crypto/rand"
	"encoding/base64"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

// Never is the delay of a replica that no logout reaches.
const Never = 1000 * time.Hour

// API holds the tokens that its replicas share. The zero value is ready to use. It is safe for concurrent use.
type API struct {
	// LogoutTakes is how long a logout's answer takes. The delays count from the logout's request.
	LogoutTakes time.Duration

	// EndsAll makes a logout end all tokens that exist, as a logout of the only account may.
	EndsAll bool

	mu      sync.Mutex // mu guards the fields below.
	tokens  map[string]time.Time
	logouts int
}

// NewJWT returns a new text with the form of a JWT.
func NewJWT() string {
	encode := base64.RawURLEncoding.EncodeToString
	return encode([]byte(`{"alg":"none"}`)) + "." + encode([]byte(`{"jti":"`+rand.Text()+`"}`)) + ".signature"
}

// Issue returns a new valid token.
func (a *API) Issue() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.tokens == nil {
		a.tokens = map[string]time.Time{}
	}
	token := NewJWT()
	a.tokens[token] = time.Time{}
	return token
}

// Logouts returns the number of logouts so far.
func (a *API) Logouts() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.logouts
}

// Replica returns the routes of examples/replicas. The replica refuses a token from delay after its logout.
func (a *API) Replica(delay time.Duration) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, a.Issue()) })
	mux.HandleFunc("GET /me", func(w http.ResponseWriter, r *http.Request) {
		if !a.accepts(BearerOf(r), delay) {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	mux.HandleFunc("POST /logout", func(_ http.ResponseWriter, r *http.Request) {
		a.End(BearerOf(r))
		time.Sleep(a.LogoutTakes)
	})
	return mux
}

// BearerOf returns a request's bearer token, or "".
func BearerOf(r *http.Request) string {
	return strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
}

func (a *API) accepts(token string, delay time.Duration) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	ended, isKnown := a.tokens[token]
	return isKnown && (ended.IsZero() || time.Since(ended) < delay)
}

// IsLive reports whether the API has issued the token, and has not ended it.
func (a *API) IsLive(token string) bool { return a.accepts(token, 0) }

// End logs a token out.
func (a *API) End(token string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.logouts++
	for other, ended := range a.tokens {
		if ended.IsZero() && (a.EndsAll || other == token) {
			a.tokens[other] = time.Now()
		}
	}
}
