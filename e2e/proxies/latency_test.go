package proxies_test

import (
	"io"
	"net/http"
	"slices"
	"testing"
	"time"
)

// BenchmarkCheck measures what asking a node adds to a request, behind each proxy. Requests with a token take turns
// over one connection with the preflight of a logout, which the proxy forwards without a check.
func BenchmarkCheck(b *testing.B) {
	for _, p := range proxies {
		b.Run(p.name, func(b *testing.B) {
			s := newSetup(b)
			s.meet(b)
			url := p.start(b, s.backend.URL, s.addrs())
			checked := request(b, "GET", url, "Authorization", "Bearer "+mint(b, "a"))
			unchecked := request(b, "OPTIONS", url+"/v1/session", "Access-Control-Request-Method", "GET")
			unchecked.Header.Set("Origin", page)
			for range 50 { // connections are made, and the token is remembered
				answer(b, checked)
				answer(b, unchecked)
			}
			var with, without []time.Duration
			for b.Loop() {
				with = append(with, answer(b, checked))
				without = append(without, answer(b, unchecked))
			}
			added := make([]time.Duration, len(with))
			for i := range with {
				added[i] = with[i] - without[i]
			}
			b.ReportMetric(0, "ns/op") // of both together, and of no interest
			b.ReportMetric(microseconds(without), "µs-without")
			b.ReportMetric(microseconds(with), "µs-with")
			b.ReportMetric(microseconds(added), "µs-added")
		})
	}
}

// microseconds returns the median.
func microseconds(all []time.Duration) float64 {
	slices.Sort(all)
	return float64(all[len(all)/2]) / float64(time.Microsecond)
}

func request(b *testing.B, method, url, header, value string) *http.Request {
	b.Helper()
	req, err := http.NewRequestWithContext(b.Context(), method, url, nil)
	if err != nil {
		b.Fatal(err)
	}
	req.Header.Set(header, value)
	return req
}

// answer returns how long the answer took, which must be a success.
func answer(b *testing.B, req *http.Request) time.Duration {
	b.Helper()
	began := time.Now()
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		b.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode >= 300 {
		b.Fatalf("%s is answered by %d, %v", req.Method, resp.StatusCode, err)
	}
	return time.Since(began)
}
