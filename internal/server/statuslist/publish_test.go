package statuslist_test

import (
	"compress/gzip"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/statuslist"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
	packed "rescind/internal/tokens/statuslist"
	"rescind/token"
	"rescind/token/signing"
)

// referring returns an access token that refers to an entry of a list.
func referring(t testing.TB, uri string, index int, pairs ...any) string {
	return apitest.AccessToken(t,
		append([]any{"status", map[string]any{"status_list": map[string]any{"idx": index, "uri": uri}}}, pairs...)...)
}

// listOf verifies a Status List Token with golang-jwt and a JWK Set, and returns
// its list.
func listOf(t testing.TB, raw string, jwks []byte, uri string) (*packed.List, jwt.MapClaims) {
	t.Helper()
	claims := jwt.MapClaims{}
	parsed, err := jwt.NewParser(jwt.WithValidMethods([]string{"ES256"}), jwt.WithSubject(uri), jwt.WithIssuedAt(),
		jwt.WithExpirationRequired()).
		ParseWithClaims(raw, claims, apitest.KeyFunc(t, jwks))
	if err != nil || parsed.Header["typ"] != "statuslist+jwt" {
		t.Fatalf("%v, header %v", err, parsed.Header)
	}
	content := claims["status_list"].(map[string]any)
	list, err := packed.Parse(int(content["bits"].(float64)), content["lst"].(string), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return list, claims
}

func revokedIn(l *packed.List) (all []int) {
	for i := range l.Len() {
		if s, _ := l.Get(uint64(i)); s != packed.Valid {
			all = append(all, i)
		}
	}
	return all
}

func jwksOf(t testing.TB, keys *signing.KeySet) []byte {
	t.Helper()
	b, err := keys.JWKS()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestStatusListTellsOfRevocations revokes in every way that knows of a token, and
// by reference.
func TestStatusListTellsOfRevocations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, keys := apitest.NewStatusListRig(t, apitest.NewFakeNode(), apitest.BaseURL)
		rec := r.Do("GET", "/statuslists/idp", "", "", "")
		apitest.WantStatus(t, rec, http.StatusOK)
		list, claims := listOf(t, rec.Body.String(), jwksOf(t, keys), apitest.StatusListURI)
		if got := revokedIn(list); len(got) > 0 || list.Len() != 64 {
			t.Errorf("revoked before anything was: %v of %d", got, list.Len())
		}
		now := float64(time.Now().Unix())
		if claims["iat"] != now || claims["exp"] != now+300 || claims["ttl"] != 30. || claims["iss"] != apitest.BaseURL {
			t.Errorf("%v", claims)
		}
		apitest.WantStatus(t, r.Form("/oauth2/revoke", "", "token="+referring(t, apitest.StatusListURI, 1, "jti", "t1")),
			http.StatusOK)
		apitest.WantStatus(t, r.Form("/oauth2/revoke", "", "token="+
			apitest.RefreshToken(t, "jti", "t2", "sid", "s2", "status",
				map[string]any{"status_list": map[string]any{"idx": 2, "uri": apitest.StatusListURI}})), http.StatusOK)
		apitest.WantStatus(t, r.Do("DELETE", "/v1/session",
			referring(t, apitest.StatusListURI, 3, "jti", "t3", "sid", "s3"), "", ""),
			http.StatusOK)
		apitest.WantStatus(t, r.Do("DELETE", "/v1/sessions",
			referring(t, apitest.StatusListURI, 4, "jti", "t4", "sid", "s4", "sub", "bob"),
			"", ""), http.StatusOK)
		apitest.WantStatus(t, r.Post("/v1/revocations",
			`{"token":"`+referring(t, apitest.StatusListURI, 5, "jti", "t5", "sid", "s5", "sub", "carol")+`"}`),
			http.StatusCreated)
		bulk := r.Do("POST", "/v1/revocations/bulk", apitest.AdminToken, "application/x-ndjson",
			`{"token":"`+referring(t, apitest.StatusListURI, 6, "jti", "t6", "sid", "s6", "sub", "carol")+`"}`)
		if apitest.WantStatus(t, bulk, http.StatusOK); !strings.Contains(bulk.Body.String(), `"accepted":1`) {
			t.Error(bulk.Body)
		}
		cookie := r.SignIn(apitest.AdminToken)
		for i, scope := range map[int]string{8: "jti", 9: "sid", 10: "sub"} {
			raw := referring(t, apitest.StatusListURI, i, "jti", fmt.Sprint("t", i), "sid", fmt.Sprint("s", i), "sub",
				fmt.Sprint("carol", i))
			apitest.WantStatus(t, r.RevokeByForm(cookie, url.Values{"scope": {scope}, "token": {raw}}), http.StatusOK)
		}
		apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"jti","iss":"`+apitest.StatusListURI+`","id":"63"}`),
			http.StatusCreated)
		// The list says nothing about these: another list, and names that belong to no reference.
		apitest.WantStatus(t, r.Post("/v1/revocations", `{"token":"`+referring(t, apitest.BaseURL+"/statuslists/other", 7,
			"jti", "t7", "sid", "s7", "sub", "carol")+`"}`), http.StatusCreated)
		apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"sub","id":"dave"}`), http.StatusCreated)

		early := r.Do("GET", "/statuslists/idp", "", "", "")
		if early.Body.String() != rec.Body.String() {
			t.Error("the list was made anew before its ttl")
		}
		time.Sleep(30 * time.Second)
		rec = r.Do("GET", "/statuslists/idp", "", "", "")
		list, _ = listOf(t, rec.Body.String(), jwksOf(t, keys), apitest.StatusListURI)
		if got := revokedIn(list); !slices.Equal(got, []int{1, 2, 3, 4, 5, 6, 8, 9, 10, 63}) {
			t.Errorf("revoked: %v", got)
		}
		// By reference alone, and here at once.
		apitest.WantStatus(t, r.Do("GET", "/v1/check",
			referring(t, apitest.StatusListURI, 63, "jti", "new", "sid", "new", "sub", "carol"),
			"", ""), http.StatusUnauthorized)
		apitest.WantStatus(t, r.Do("GET", "/v1/check",
			referring(t, apitest.StatusListURI, 62, "jti", "new", "sid", "new", "sub", "carol"),
			"", ""), http.StatusOK)
	})
}

// An entry expires with the revocation that created it.
func TestStatusListExpiryOfEntries(t *testing.T) {
	r, _ := apitest.NewStatusListRig(t, apitest.NewFakeNode(), apitest.BaseURL)
	exp := time.Now().Add(time.Hour).Truncate(time.Second)
	apitest.WantStatus(t, r.Form("/oauth2/revoke", "", "token="+
		referring(t, apitest.StatusListURI, 1, "exp", exp.Unix())), http.StatusOK)
	apitest.WantStatus(t, r.Do("DELETE", "/v1/session", referring(t, apitest.StatusListURI, 2, "jti", "other"), "", ""),
		http.StatusOK)
	calls := r.Node.Calls()
	if len(calls) != 4 || calls[0].Rev.Key != (token.StatusReference{URI: apitest.StatusListURI, Index: 1}).Key() ||
		calls[2].Rev.Key != (token.StatusReference{URI: apitest.StatusListURI, Index: 2}).Key() {
		t.Fatalf("%+v", calls)
	}
	if !calls[0].Rev.ExpiresAt.Equal(exp) || !calls[2].Rev.ExpiresAt.IsZero() {
		t.Errorf("%v and %v", calls[0].Rev.ExpiresAt, calls[2].Rev.ExpiresAt)
	}
	r.Node.Err = rescind.ErrFull
	apitest.WantStatus(t, r.Do("DELETE", "/v1/session",
		referring(t, apitest.StatusListURI, 3, "jti", "third", "sid", "third"), "", ""),
		http.StatusServiceUnavailable)
}

func TestStatusListRequests(t *testing.T) {
	r, keys := apitest.NewStatusListRig(t, apitest.NewFakeNode(), apitest.BaseURL)
	get := func(path string, headers ...string) *httptest.ResponseRecorder {
		req := httptest.NewRequest("GET", path, nil)
		for i := 0; i < len(headers); i += 2 {
			req.Header.Add(headers[i], headers[i+1])
		}
		return r.Send(req)
	}
	plain := get("/statuslists/idp")
	h := plain.Header()
	if h.Get("Content-Type") != "application/statuslist+jwt" || h.Get("Cache-Control") != "public, max-age=30" ||
		h.Get("Access-Control-Allow-Origin") != "*" || h.Get("ETag") == "" {
		t.Errorf("%v", h)
	}
	for _, accept := range []string{
		"application/statuslist+jwt", "application/*", "*/*;q=0.1", "text/html, application/statuslist+jwt;q=0.9",
		"application/statuslist+cwt, application/statuslist+jwt",
	} {
		apitest.WantStatus(t, get("/statuslists/idp", "Accept", accept), http.StatusOK)
	}
	for _, accept := range []string{
		"application/statuslist+cwt", "application/json", "application/statuslist+jwt;q=0", "text/*",
	} {
		apitest.WantProblem(t, get("/statuslists/idp", "Accept", accept), problem.Accept, "")
	}
	apitest.WantProblem(t, get("/statuslists/idp?time=1686925000"), problem.NotHere, "")
	for _, path := range []string{
		"/statuslists/", "/statuslists", "/statuslists/other", "/statuslists/idp/", "/statuslists/idp/1",
		"/statuslists/../statuslists/idp",
	} {
		apitest.WantProblem(t, get(path), problem.NotFound, "")
	}
	zipped := get("/statuslists/idp", "Accept-Encoding", "br, gzip")
	z, err := gzip.NewReader(zipped.Body)
	if err != nil || zipped.Header().Get("Content-Encoding") != "gzip" || zipped.Header().Get("ETag") == h.Get("ETag") {
		t.Fatalf("%v, %v", zipped.Header(), err)
	}
	raw, err := io.ReadAll(z)
	if err != nil || string(raw) != plain.Body.String() {
		t.Errorf("compressed it is another list: %v", err)
	}
	listOf(t, string(raw), jwksOf(t, keys), apitest.StatusListURI)
	if rec := get("/statuslists/idp", "If-None-Match", h.Get("ETag")); rec.Code != http.StatusNotModified ||
		rec.Body.Len() > 0 {
		t.Errorf("status %d, %d bytes", rec.Code, rec.Body.Len())
	}
	if rec := r.Do("HEAD", "/statuslists/idp", "", "", ""); rec.Code != http.StatusOK {
		t.Errorf("HEAD: %d", rec.Code)
	}
	if rec := apitest.New(t).Do("GET", "/statuslists/idp", "", "", ""); rec.Code != http.StatusNotFound {
		t.Errorf("status %d where none is published", rec.Code)
	}
}

// TestStatusListOfANodeThatCannotKnow: no list rather than a wrong one.
func TestStatusListOfANodeThatCannotKnow(t *testing.T) {
	for name, change := range map[string]func(*apitest.FakeNode){
		"not ready":         func(n *apitest.FakeNode) { n.State.Ready = false },
		"staleness unknown": func(n *apitest.FakeNode) { n.State.Staleness.Known = false },
		"behind the ttl":    func(n *apitest.FakeNode) { n.State.Staleness.Bound = 31 * time.Second },
		"rejects":           func(n *apitest.FakeNode) { n.Verdict = rescind.Stale },
		"not loaded":        func(n *apitest.FakeNode) { n.Verdict = rescind.Unknown },
	} {
		t.Run(name, func(t *testing.T) {
			n := apitest.NewFakeNode()
			change(n)
			r, _ := apitest.NewStatusListRig(t, n, apitest.BaseURL)
			apitest.WantProblem(t, r.Do("GET", "/statuslists/idp", "", "", ""), problem.NotReady, "")
		})
	}
}

func TestStatusListConfig(t *testing.T) {
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*httpapi.Config){
		"no signer": func(c *httpapi.Config) { c.Signer = nil },
		"no name":   func(c *httpapi.Config) { c.StatusLists = []statuslist.List{{Name: "", Size: 8}} },
		"path":      func(c *httpapi.Config) { c.StatusLists = []statuslist.List{{Name: "a/b", Size: 8}} },
		"dots":      func(c *httpapi.Config) { c.StatusLists = []statuslist.List{{Name: "..", Size: 8}} },
		"odd size":  func(c *httpapi.Config) { c.StatusLists = []statuslist.List{{Name: "a", Size: 7}} },
		"no size":   func(c *httpapi.Config) { c.StatusLists = []statuslist.List{{Name: "a", Size: 0}} },
		"too large": func(c *httpapi.Config) {
			c.StatusLists = []statuslist.List{{Name: "a",
				Size: 2 * statuslist.MaxSize}}
		},
		"twice": func(c *httpapi.Config) {
			c.StatusLists = []statuslist.List{{Name: "a", Size: 8},
				{Name: "a", Size: 8}}
		},
		"ttl too short": func(c *httpapi.Config) { c.StatusTTL = time.Millisecond },
		"too busy": func(c *httpapi.Config) {
			c.StatusLists, c.StatusTTL = []statuslist.List{{Name: "a", Size: statuslist.MaxSize}}, time.Second
		},
		"ttl too long": func(c *httpapi.Config) { c.StatusTTL = 2 * time.Hour },
	} {
		c := httpapi.Config{
			Node: apitest.NewFakeNode(), Verifier: apitest.NewVerifier(t, apitest.NewFakeNode()), Signer: keys,
			Name:        apitest.BaseURL,
			StatusLists: []statuslist.List{{Name: "a", Size: 8}},
		}
		change(&c)
		if _, err := httpapi.New(c); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

// handlerTransport sends requests straight to a handler.
type handlerTransport struct{ http.Handler }

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	rec := httptest.NewRecorder()
	h.ServeHTTP(rec, r)
	return rec.Result(), nil
}

// relyingOn returns a verifier of another service, which knows no revocation but
// what the lists of base say.
func relyingOn(t testing.TB, base string, transport http.RoundTripper) *token.Verifier {
	t.Helper()
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: []token.TrustedIssuer{{
			Issuer: apitest.Issuer, Audience: []string{"api"}, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret,
			StatusLists: []string{base + statuslist.Prefix}, StatusKeysURL: base + "/.well-known/jwks.json",
		}},
		DangerouslyIgnoreRevocations: true, HTTPClient: &http.Client{Transport: transport},
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// TestForeignVerifierSeesARevocation: another service that has only the list
// refuses a token within two ttl of its revocation.
func TestForeignVerifierSeesARevocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := apitest.NewStatusListRig(t, apitest.NewFakeNode(), apitest.BaseURL)
		v := relyingOn(t, apitest.BaseURL, handlerTransport{r.API.Handler()})
		defer v.Close()
		raw, beside := referring(t, apitest.StatusListURI, 9),
			referring(t, apitest.StatusListURI, 10, "jti", "other", "sid", "other")
		if _, err := v.Verify(raw); token.Status(err) != http.StatusServiceUnavailable {
			t.Fatalf("before the list is there: %v", err)
		}
		time.Sleep(3 * time.Second)
		if _, err := v.Verify(raw); err != nil {
			t.Fatalf("with the list: %v", err)
		}
		apitest.WantStatus(t, r.Do("DELETE", "/v1/session", raw, "", ""), http.StatusOK)
		time.Sleep(61 * time.Second)
		if _, err := v.Verify(raw); token.Status(err) != http.StatusUnauthorized {
			t.Errorf("two ttl after the logout: %v", err)
		}
		if _, err := v.Verify(beside); err != nil {
			t.Errorf("the entry beside it: %v", err)
		}
	})
}

// TestEveryNodePublishesTheSameList revokes on one node of a real cluster and
// reads the list of another, over HTTP.
func TestEveryNodePublishesTheSameList(t *testing.T) {
	t.Parallel()
	var nodes [2]*cluster.Node
	for i := range nodes {
		g := &cluster.Gossip{Bind: "127.0.0.1:0"}
		if i > 0 {
			g.Join = []string{nodes[0].GossipAddr()}
		}
		n, err := cluster.Start(cluster.Config{
			Drivers: drivers.All,
			Name:    string(rune('a' + i)), DataDir: t.TempDir(), Gossip: g, JoinTimeout: time.Second,
			ServeStale: true, // Two disks are an open cluster.
			Logger:     slog.New(slog.DiscardHandler),
			EmptyUntil: fixtures.EmptyUntil(),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close() })
		nodes[i] = n
	}
	for _, n := range nodes {
		<-n.Ready()
	}
	var public http.Handler
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter,
		r *http.Request) {
		public.ServeHTTP(w, r)
	}))
	defer server.Close()
	uri := statuslist.URI(server.URL, "idp")
	first, _ := apitest.NewStatusListRig(t, nodes[0], server.URL)
	second, keys := apitest.NewStatusListRig(t, nodes[1], server.URL)
	public = second.API.Handler()

	raw := referring(t, uri, 17)
	rec := first.Do("DELETE", "/v1/session?ack=1&timeout=1m", raw, "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	apitest.WantStatus(t, second.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
	rec = second.Do("GET", "/statuslists/idp", "", "", "")
	list, _ := listOf(t, rec.Body.String(), jwksOf(t, keys), uri)
	if got := revokedIn(list); !slices.Equal(got, []int{17}) {
		t.Errorf("the other node publishes %v", got)
	}
	v := relyingOn(t, server.URL, nil)
	defer v.Close()
	fixtures.Eventually(t, "the list alone refuses the token", func() bool {
		_, err := v.Verify(raw)
		if err == nil {
			t.Fatal("the revoked token is accepted")
		}
		return token.Status(err) == http.StatusUnauthorized
	})
	if _, err := v.Verify(referring(t, uri, 16, "jti", "x", "sid", "x")); err != nil {
		t.Errorf("the entry beside it: %v", err)
	}
}

// TestLogoutWithoutTheList: that the issuer's list is not at hand keeps nobody
// logged in.
func TestLogoutWithoutTheList(t *testing.T) {
	n := apitest.NewFakeNode()
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: []token.TrustedIssuer{{
			Issuer: apitest.Issuer, Audience: []string{"api"}, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret,
			StatusLists: []string{apitest.BaseURL + statuslist.Prefix},
		}},
		Checker: n, HTTPClient: &http.Client{Transport: handlerTransport{http.NotFoundHandler()}},
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	r := apitest.New(t, func(c *httpapi.Config) { c.Node, c.Verifier = n, v })
	r.Node = n
	raw := referring(t, apitest.StatusListURI, 1)
	apitest.WantProblem(t, r.Do("GET", "/v1/check", raw, "", ""), problem.CannotKnow, "")
	fixtures.Eventually(t, "the failed fetch is counted", func() bool {
		return !strings.Contains(apitest.Scrape(t, r), `rescind_status_list_failures_total{issuer="`+apitest.Issuer+`"} 0`)
	})
	apitest.WantLines(t, apitest.Scrape(t, r), `rescind_status_lists{issuer="`+apitest.Issuer+`"} 1`,
		`rescind_status_lists_missing{issuer="`+apitest.Issuer+`"} 1`)
	apitest.WantStatus(t, r.Form("/oauth2/introspect", apitest.AdminToken, "token="+raw), http.StatusServiceUnavailable)
	apitest.WantStatus(t, r.Do("DELETE", "/v1/session", raw, "", ""), http.StatusOK)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
}
