package proxies_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// publicPage is the URL that a visitor sees. Its requests go to the proxy.
var publicPage = &url.URL{Scheme: "http", Host: "www.shop.example", Path: "/catalogue/shoes", RawQuery: "size=9"}

// visitor keeps cookies as a browser does.
type visitor struct {
	proxyURL string
	jar      *cookiejar.Jar
}

func newVisitor(t *testing.T, proxyURL string, cookies []*http.Cookie) visitor {
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	jar.SetCookies(publicPage, cookies)
	return visitor{proxyURL: proxyURL, jar: jar}
}

func (v visitor) visit(t *testing.T, method string) *http.Response {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, v.proxyURL+publicPage.RequestURI(), nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = publicPage.Host
	for _, cookie := range v.jar.Cookies(publicPage) {
		req.AddCookie(cookie)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })

	// A browser keeps partitioned cookies apart from the others, and the jar does not.
	isPartitioned := func(c *http.Cookie) bool { return c.Partitioned }
	v.jar.SetCookies(publicPage, slices.DeleteFunc(resp.Cookies(), isPartitioned))
	return resp
}

// tokenCookies returns the cookies that hold raw in this many chunks. An empty domain means only the page's host.
func tokenCookies(raw string, chunks int, domain, path string) (cookies []*http.Cookie) {
	if chunks == 1 {
		return []*http.Cookie{{Name: "token", Value: raw, Domain: domain, Path: path}}
	}
	for i := range chunks {
		value := raw[i*len(raw)/chunks : (i+1)*len(raw)/chunks]
		cookies = append(cookies, &http.Cookie{Name: fmt.Sprint("token.", i), Value: value, Domain: domain, Path: path})
	}
	return cookies
}

func TestADeadCookieCostsOne401OnAnOptionalRoute(t *testing.T) {
	t.Parallel()
	s := newSetup(t)
	s.meet(t)
	revoke(t, s, "revoked")
	revoked := mint(t, "revoked")
	expired := mint(t, "a", "exp", time.Now().Add(-time.Hour).Unix())
	large := mint(t, "revoked", "big", strings.Repeat("x", 23<<10))

	deadCookies := map[string][]*http.Cookie{
		"expired":                       tokenCookies(expired, 1, "", "/"),
		"revoked":                       tokenCookies(revoked, 1, "", "/"),
		"expired, in chunks":            tokenCookies(expired, 2, "", "/"),
		"revoked, in chunks":            tokenCookies(revoked, 3, "", "/"),
		"the largest token":             tokenCookies(large, 8, "", "/"),
		"the first chunk is lost":       tokenCookies(expired, 3, "", "/")[1:],
		"for the parent domain":         tokenCookies(expired, 1, "shop.example", "/"),
		"chunks for the parent domain":  tokenCookies(revoked, 3, "shop.example", "/"),
		"for a path that leads to here": tokenCookies(expired, 1, "", "/catalogue"),

		"one name twice": append(tokenCookies(expired, 1, "", "/"), tokenCookies(revoked, 1, "shop.example", "/")...),
	}
	for _, p := range slices.Concat(proxies, envoys, luaGateways, []proxy{ingressNginx}) {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			proxyURL := p.startWithQuery(t, s.backend.URL, s.addrs(), recipeQuery+"&optional=true")

			loggedIn := newVisitor(t, proxyURL, tokenCookies(mint(t, "a"), 2, "", "/"))
			for range 2 {
				isAlice(t, "a live cookie", loggedIn.visit(t, "GET"), 0)
			}

			for name, cookies := range deadCookies {
				for _, method := range []string{"GET", "POST"} {
					t.Run(name+"/"+method, func(t *testing.T) {
						v := newVisitor(t, proxyURL, cookies)
						isUnauthorized(t, v.visit(t, method))
						isAnonymous(t, v.visit(t, method))
					})
				}
			}
		})
	}
}

// nginx repeats a check that clears a cookie. The second answer may come from a node that the logout has not reached.
func TestARepeatedCheckInNginxStaysA401(t *testing.T) {
	t.Parallel()
	for _, p := range []proxy{proxies[0], ingressNginx} {
		t.Run(p.name, func(t *testing.T) {
			var checks atomic.Int64
			node := serveHandler(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Cookie") != "" && checks.Add(1) == 1 {
					w.Header().Set("Set-Cookie", "token=; Max-Age=0")
					w.WriteHeader(http.StatusUnauthorized)
				}
			})
			addr := strings.TrimPrefix(node, "http://")
			proxyURL := p.start(t, newBackend(t).URL, [2]string{addr, addr})

			status := ask(t, "POST", proxyURL, "", "a body", "Cookie", "token=dead").StatusCode
			if status != http.StatusUnauthorized || checks.Load() != 2 {
				t.Errorf("got the status %d after %d checks, want 401 after 2", status, checks.Load())
			}
		})
	}
}

func isUnauthorized(t *testing.T, resp *http.Response) {
	t.Helper()
	var problem struct{ Status int }
	err := json.NewDecoder(resp.Body).Decode(&problem)
	if resp.StatusCode != http.StatusUnauthorized || problem.Status != http.StatusUnauthorized {
		t.Errorf("got the status %d and the problem %+v (%v), want 401", resp.StatusCode, problem, err)
	}
	if challenges := resp.Header.Values("WWW-Authenticate"); len(challenges) != 1 {
		t.Errorf("the challenges are %q, want one", challenges)
	}
}

// isAnonymous fails the test unless the request has reached the backend without an identity or a cookie.
func isAnonymous(t *testing.T, resp *http.Response) {
	t.Helper()
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("the next visit gets %d, want 200", resp.StatusCode)
	}
	var got seen
	err := json.NewDecoder(resp.Body).Decode(&got)
	if err != nil || got.Header.Get("X-Auth-Subject") != "" || got.Header.Get("Cookie") != "" {
		t.Errorf("the backend has got the headers %q (%v)", got.Header, err)
	}
}
