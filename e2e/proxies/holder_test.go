package proxies_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

// TestForwardedByClient: a thief who has a bound token, and a proof that was made for
// another request, can't make the node believe that this is the other request.
func TestForwardedByClient(t *testing.T) {
	t.Parallel()
	for _, p := range checkingProxies() {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			s := newSetup(t)
			s.meet(t)
			addr := strings.TrimPrefix(p.start(t, s.backend.URL, s.addrs()), "http://")
			holder := fixtures.NewProofClient()
			bound := mint(t, "a", "cnf", holder.Confirmation())
			for _, c := range []struct {
				method, url string // what the proof is for; the request is GET http://api/
				header      string
				pass        bool
			}{
				{"GET", "http://api/", "Accept: */*", true},
				{"GET", "http://api/", "X-Forwarded-Proto: https", true}, // of no effect
				{"POST", "http://api/", "X-Forwarded-Method: POST", false},
				{"GET", "http://other/", "X-Forwarded-Host: other", false},
				{"GET", "http://other/", "X-Forwarded-Host: other\r\nConnection: X-Forwarded-Host", false},
				{"GET", "http://other/", "Forwarded: host=other", false},
				{"GET", "http://api/other", "X-Forwarded-Uri: /other", false},
				{"GET", "http://api/other", "X-Forwarded-Prefix: /other", false},
				{"GET", "http://api/other", "X-Original-Url: /other", false},
			} {
				proof := holder.Proof(fixtures.ProofClaims(c.method, c.url, bound, time.Now()))
				status, _ := raw(t, addr,
					fmt.Sprintf("GET / HTTP/1.1\r\nAuthorization: DPoP %s\r\nDPoP: %s\r\n%s", bound, proof, c.header))
				if (status == 200) != c.pass {
					t.Errorf("a proof for %s %s beside %q is answered by %d", c.method, c.url, c.header, status)
				}
			}
		})
	}
}

// nonceIssuer is one whose tokens need proofs with a nonce.
const nonceIssuer = "https://nonces.example"

// TestNonceReachesTheClient: it gets through every proxy, and counts at both nodes.
func TestNonceReachesTheClient(t *testing.T) {
	t.Parallel()
	for _, p := range slices.Concat(proxies, luaGateways) {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			s := newSetup(t)
			s.meet(t)
			url := p.start(t, s.backend.URL, s.addrs())
			holder := fixtures.NewProofClient()
			bound := mint(t, "a", "iss", nonceIssuer, "cnf", holder.Confirmation())
			nonce := "guessed"
			for _, want := range []int{401, 200, 200, 200} {
				claims := fixtures.ProofClaims("GET", "http://api/", bound, time.Now())
				claims["nonce"] = nonce
				req, _ := http.NewRequest("GET", url, nil)
				req.Host = "api"
				req.Header = http.Header{"Authorization": {"DPoP " + bound}, "Dpop": {holder.Proof(claims)}}
				resp, err := http.DefaultClient.Do(req)
				if err != nil {
					t.Fatal(err)
				}
				resp.Body.Close()
				if resp.StatusCode != want {
					t.Fatalf("status %d, want %d: %v", resp.StatusCode, want, resp.Header)
				}
				if strings.Contains(resp.Header.Get("WWW-Authenticate"), `error="use_dpop_nonce"`) {
					nonce = resp.Header.Get("DPoP-Nonce")
				}
			}
		})
	}
}
