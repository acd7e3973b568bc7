package bench

// This file has the calibration's small APIs, which run in the test's process. Each start returns the bench's flags.

import (
	"crypto/rand"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
)

const (
	plantedDelay = 300 * time.Millisecond
	cacheTime    = 2 * time.Second
)

var (
	secret = []byte("a public secret, for this test only")

	// With one secret, a refresh token would pass as an access token, and would outlive the planted window.
	refreshSecret = []byte("another public secret, for this test only")
)

func newToken(t *testing.T, key []byte) string {
	signed, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.RegisteredClaims{ID: rand.Text()}).SignedString(key)
	if err != nil {
		t.Error(err)
	}
	return signed
}

// idOf returns the jti of a token, and whether the signature is valid.
func idOf(token string) (id string, isValid bool) {
	var claims jwt.RegisteredClaims
	_, err := jwt.ParseWithClaims(token, &claims, func(*jwt.Token) (any, error) { return secret, nil })
	return claims.ID, err == nil
}

func serve(t *testing.T, handler http.Handler) (addr string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// denylist is the way in which one replica ends tokens.
type denylist interface {
	end(id string)
	hasEnded(id string) bool
}

// serveBearerAPI serves a replica whose login answers with JSON.
func serveBearerAPI(t *testing.T, list denylist) (addr string) {
	idIn := func(r *http.Request) (string, bool) {
		return idOf(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(map[string]string{
			"access_token":  newToken(t, secret),
			"refresh_token": newToken(t, refreshSecret),
		})
	})
	mux.HandleFunc("GET /me", func(w http.ResponseWriter, r *http.Request) {
		if id, isValid := idIn(r); !isValid || list.hasEnded(id) {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	mux.HandleFunc("POST /logout", func(_ http.ResponseWriter, r *http.Request) {
		if id, isValid := idIn(r); isValid {
			list.end(id)
		}
	})
	return serve(t, mux)
}

// delayedList ends each token plantedDelay after its logout.
type delayedList struct{ logouts sync.Map }

func (l *delayedList) end(id string) { l.logouts.Store(id, time.Now()) }

func (l *delayedList) hasEnded(id string) bool {
	at, isLoggedOut := l.logouts.Load(id)
	return isLoggedOut && time.Since(at.(time.Time)) >= plantedDelay
}

func startDelayedAPI(t *testing.T) []string {
	list := new(delayedList)
	return apiFlag(serveBearerAPI(t, list), serveBearerAPI(t, list), serveBearerAPI(t, list))
}

// cachedRedisList asks Redis, and remembers a good token for cacheTime.
type cachedRedisList struct {
	t *testing.T

	mu        sync.Mutex // mu guards the fields below.
	redis     *textproto.Conn
	goodUntil map[string]time.Time
}

// askLocked sends an inline command whose reply has one line.
func (l *cachedRedisList) askLocked(command string) string {
	if err := l.redis.PrintfLine("%s", command); err != nil {
		l.t.Error(err)
	}
	reply, err := l.redis.ReadLine()
	if err != nil || strings.HasPrefix(reply, "-") {
		l.t.Errorf("Redis answers %q: %v", reply, err)
	}
	return reply
}

func (l *cachedRedisList) end(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.askLocked("SET " + id + " 1")
}

func (l *cachedRedisList) hasEnded(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Now().Before(l.goodUntil[id]) {
		return false
	}
	if l.askLocked("EXISTS "+id) == ":1" {
		return true
	}
	l.goodUntil[id] = time.Now().Add(cacheTime)
	return false
}

func startCachingAPI(t *testing.T) []string {
	redisAddr := launch.FreeAddr(t)
	host, port, _ := net.SplitHostPort(redisAddr)
	listening(t, redisAddr, exec.Command("redis-server", "--bind", host, "--port", port, "--save", ""))

	var addrs []string
	for range 3 {
		redis, err := textproto.Dial("tcp", redisAddr)
		launch.Must(t, err)
		t.Cleanup(func() { redis.Close() })
		addrs = append(addrs, serveBearerAPI(t, &cachedRedisList{t: t, redis: redis, goodUntil: map[string]time.Time{}}))
	}
	return apiFlag(addrs...)
}

// startCookieAPI serves an API whose logout only tells the browser to forget the token.
func startCookieAPI(t *testing.T) []string {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, _ *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "session", Value: newToken(t, secret), HttpOnly: true})
	})
	mux.HandleFunc("GET /me", func(w http.ResponseWriter, r *http.Request) {
		cookie, err := r.Cookie("session")
		if err != nil {
			cookie = new(http.Cookie)
		}
		if _, isValid := idOf(cookie.Value); !isValid {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	mux.HandleFunc("POST /logout", func(w http.ResponseWriter, _ *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "session", MaxAge: -1})
	})
	return apiFlag(serve(t, mux))
}
