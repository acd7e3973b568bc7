//go:build unix

package guard_test

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"fmt"
	"log/slog"
	mathrand "math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/rescindtest"
	"rescind/token"
)

type userClaims struct {
	User    string `json:"sub"`
	Session string `json:"sid"`
}

type registeredClaims struct {
	jwt.RegisteredClaims
	Session string `json:"sid"`
}

// BenchmarkProtect compares Protect and a handler that calls ClaimsFrom with the usual middleware for golang-jwt, which
// checks no revocations. The guard's list has 100,000 records. The two take turns and are charged CPU time, so the
// ratio holds on a busy machine.
func BenchmarkProtect(b *testing.B) {
	for _, users := range []int{1000, 100_000} {
		headers := make([]string, users)
		for i := range headers {
			headers[i] = "Bearer " + mint(claims{"sub": fmt.Sprint("user-", i), "sid": rand.Text()})
		}
		b.Run(fmt.Sprint(users, "/struct"), func(b *testing.B) {
			compareProtect[userClaims](b, headers, func() jwt.Claims { return new(registeredClaims) })
		})
		b.Run(fmt.Sprint(users, "/RegisteredClaims"), func(b *testing.B) {
			compareProtect[registeredClaims](b, headers, func() jwt.Claims { return new(registeredClaims) })
		})
		b.Run(fmt.Sprint(users, "/MapClaims"), func(b *testing.B) {
			compareProtect[claims](b, headers, func() jwt.Claims { return claims{} })
		})
	}
}

func compareProtect[C any](b *testing.B, headers []string, newClaims func() jwt.Claims) {
	g := benchGuard(b, guard.Config{Secret: secret})
	fillList(b, g, 100_000)
	ours := g.Protect(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		must(token.ClaimsFrom[C](r.Context()))
	}))
	theirs := protectByGolangJWT(newClaims, func(_ http.ResponseWriter, r *http.Request) {
		_ = r.Context().Value(parsedClaims{}).(jwt.Claims)
	})
	compare(b, ours, theirs, headers)
}

// BenchmarkVerifyES256 compares Verify alone with golang-jwt, for users who fit only into the cache of signatures.
func BenchmarkVerifyES256(b *testing.B) {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	tokens := make([]string, 200_000)
	for i := range tokens {
		id, now := fmt.Sprintf("%036d", i), time.Now().Unix()
		tokens[i] = must(jwt.NewWithClaims(jwt.SigningMethodES256, claims{
			"iss": "https://id.example", "aud": "api", "client_id": "shop", "iat": now, "exp": now + 3600,
			"jti": id, "sub": "user-" + id, "sid": "session-" + id,
		}).SignedString(key))
	}
	v := benchGuard(b, guard.Config{Issuer: token.TrustedIssuer{
		Issuer: "https://id.example", Audience: []string{"api"}, Algorithms: []string{"ES256"},
		PublicKeys: []crypto.PublicKey{key.Public()},
	}}).Verifier()
	public := func(*jwt.Token) (any, error) { return key.Public(), nil }
	ours := func(_ http.ResponseWriter, r *http.Request) { must(v.Verify(r.Header["Authorization"][0])) }
	theirs := func(_ http.ResponseWriter, r *http.Request) {
		must(jwt.ParseWithClaims(r.Header["Authorization"][0], new(jwt.RegisteredClaims), public))
	}
	compare(b, http.HandlerFunc(ours), http.HandlerFunc(theirs), tokens)
}

// BenchmarkRotate measures the refresh of a session that has refreshed before, without the cost of a store.
func BenchmarkRotate(b *testing.B) {
	cfg := guard.Config{Secret: secret, Lifetime: lifetime, Logger: slog.New(slog.DiscardHandler)}
	g := must(guard.New(b.Context(), rescindtest.NewNode(time.Now), cfg))
	defer g.Close()

	aged := func(session string, age time.Duration) string {
		issued := time.Now().Add(-age)
		times := claims{"iat": issued.Unix(), "exp": issued.Add(lifetime).Unix()}
		return refreshToken(session, claims{"sub": "user-" + session}, times)
	}

	var spent float64
	turn := make([]string, 200)
	for b.Loop() {
		for i := range turn {
			session := rand.Text()
			must(g.Rotate(b.Context(), aged(session, 30*time.Minute)))
			turn[i] = aged(session, 15*time.Minute)
		}

		start := cpuTime(b)
		for _, raw := range turn {
			must(g.Rotate(b.Context(), raw))
		}
		spent += cpuTime(b) - start
	}
	b.ReportMetric(spent/float64(b.N*len(turn)), "ns/op")
}

func benchGuard(b *testing.B, cfg guard.Config) *guard.Guard {
	cfg.Lifetime, cfg.Logger = lifetime, slog.New(slog.DiscardHandler)
	node := must(cluster.Open(b.Context(), cluster.Config{
		Drivers: drivers, DataDir: b.TempDir(), Logger: cfg.Logger,
		EmptyUntil: fixtures.EmptyUntil(),
	}))
	g := must(guard.New(b.Context(), node, cfg))
	b.Cleanup(func() { g.Close(); node.Close() })
	return g
}

// fillList logs out tokens, sessions and users that no request names. A check skips a scope that has no record, so an
// empty list would hide most of its work.
func fillList(b *testing.B, g *guard.Guard, records int) {
	const writers = 500
	scopes := []rescind.Scope{rescind.ScopeJTI, rescind.ScopeSID, rescind.ScopeSub}
	var wg sync.WaitGroup
	for writer := range writers {
		wg.Go(func() {
			for i := writer; i < records; i += writers {
				key := rescind.Key{Scope: scopes[i%len(scopes)], Issuer: guard.DefaultIssuer, ID: fmt.Sprint("ended-", i)}
				must(g.Node().Revoke(b.Context(), rescind.Revocation{Key: key}, rescind.AckLocal))
			}
		})
	}
	wg.Wait()
}

// compare lets ours see each header once, and then gives both handlers the same random headers in turns.
func compare(b *testing.B, ours, theirs http.Handler, headers []string) {
	serveAll(b, ours, headers)
	var ourTime, theirTime float64
	turn := make([]string, 2000)
	for b.Loop() {
		for i := range turn {
			turn[i] = strings.Clone(headers[mathrand.IntN(len(headers))])
		}
		ourTime += serveAll(b, ours, turn)
		theirTime += serveAll(b, theirs, turn)
	}
	b.ReportMetric(ourTime/float64(b.N*len(turn)), "ns/op")
	b.ReportMetric(theirTime/float64(b.N*len(turn)), "golang-jwt-ns/op")
	b.ReportMetric(theirTime/ourTime, "times-as-fast")
}

type parsedClaims struct{}

func protectByGolangJWT(newClaims func() jwt.Claims, next http.HandlerFunc) http.HandlerFunc {
	parser := jwt.NewParser(jwt.WithValidMethods([]string{"HS256"}))
	key := func(*jwt.Token) (any, error) { return secret, nil }
	return func(w http.ResponseWriter, r *http.Request) {
		raw := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		parsed := must(parser.ParseWithClaims(raw, newClaims(), key))
		next(w, r.WithContext(context.WithValue(r.Context(), parsedClaims{}, parsed.Claims)))
	}
}

// serveAll serves a request for each Authorization header, and returns the nanoseconds of CPU time that this took.
func serveAll(b *testing.B, h http.Handler, headers []string) float64 {
	w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
	start := cpuTime(b)
	for i := range headers {
		r.Header["Authorization"] = headers[i : i+1]
		if h.ServeHTTP(w, r); w.Code != http.StatusOK {
			b.Fatal(w.Code, w.Body)
		}
	}
	return cpuTime(b) - start
}

func cpuTime(b *testing.B) float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return float64(usage.Utime.Nano() + usage.Stime.Nano())
}
