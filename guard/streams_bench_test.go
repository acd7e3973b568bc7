//go:build unix

package guard_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"rescind/guard"
)

// BenchmarkLogoutBesideStreams compares the logouts of a guard that serves 10,000 streams with those of an idle guard.
// The first 1,000 logouts each end a stream. The two take turns, and the medians are reported.
func BenchmarkLogoutBesideStreams(b *testing.B) {
	const streams = 10_000
	busy, idle := benchGuard(b, guard.Config{Secret: secret}), benchGuard(b, guard.Config{Secret: secret})
	var serving, opened sync.WaitGroup
	b.Cleanup(serving.Wait)
	ended := make(chan struct{}, streams)
	stream := busy.Protect(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		<-time.After(time.Second) // After the grace, Done starts the watch before it returns.
		done := r.Context().Done()
		opened.Done()
		<-done
		ended <- struct{}{}
	}))
	tokens := make([]string, streams)
	opened.Add(streams)
	for i := range tokens {
		tokens[i] = mint(claims{"sub": fmt.Sprint("user-", i), "sid": rand.Text()})
		r := httptest.NewRequestWithContext(b.Context(), "GET", "/", nil)
		r.Header.Set("Authorization", "Bearer "+tokens[i])
		serving.Go(func() { stream.ServeHTTP(httptest.NewRecorder(), r) })
	}
	opened.Wait()

	logOut := func(g *guard.Guard, raw string) time.Duration {
		must(g.Check(b.Context(), raw)) // Both guards then know the token.
		start := time.Now()
		if err := g.LogoutToken(b.Context(), raw); err != nil {
			b.Fatal(err)
		}
		return time.Since(start)
	}
	var beside, alone []time.Duration
	for b.Loop() {
		raw := mint(claims{"sub": rand.Text(), "sid": rand.Text()})
		endsStream := len(beside) < streams/10 // Most streams stay open.
		if endsStream {
			raw = tokens[len(beside)]
		}
		alone = append(alone, logOut(idle, raw))
		beside = append(beside, logOut(busy, raw))
		if endsStream {
			<-ended
		}
	}
	slices.Sort(beside)
	slices.Sort(alone)
	b.ReportMetric(float64(beside[len(beside)/2]), "ns/op")
	b.ReportMetric(float64(alone[len(alone)/2]), "idle-ns/op")
}
