package server

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
)

const (
	jsonType = "application/json"
	formType = "application/x-www-form-urlencoded"
)

// client accepts the certificates that the tests make. It keeps no connection, so a restart breaks no later request.
var client = &http.Client{
	Timeout:   fixtures.Patience,
	Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true},
}

// request is an HTTP request to a node.
type request struct {
	addr      string // The scheme is http unless addr has one.
	route     string // This is a method and a path, such as "GET /readyz".
	bearer    string
	mediaType string
	body      string
}

func (r request) build(t *testing.T) *http.Request {
	base := r.addr
	if !strings.Contains(base, "://") {
		base = "http://" + base
	}
	method, path, _ := strings.Cut(r.route, " ")
	built, err := http.NewRequestWithContext(t.Context(), method, base+path, strings.NewReader(r.body))
	if err != nil {
		panic(err) // The test has written the method and the URL.
	}
	if r.bearer != "" {
		built.Header.Set("Authorization", "Bearer "+r.bearer)
	}
	if r.mediaType != "" {
		built.Header.Set("Content-Type", r.mediaType)
	}
	return built
}

// send returns a reply with the status 0 if nobody answers. Any goroutine may call it.
func (r request) send(t *testing.T) site.Reply { return r.sendBy(t, client) }

func (r request) sendBy(t *testing.T, client *http.Client) site.Reply {
	response, err := client.Do(r.build(t))
	if err != nil {
		return site.Reply{Body: err.Error()}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return site.Reply{Body: err.Error()}
	}
	return site.Reply{Status: response.StatusCode, Body: string(body)}
}

// send makes a request without a body.
func send(t *testing.T, addr, route, bearer string) site.Reply {
	return request{addr: addr, route: route, bearer: bearer}.send(t)
}

func statusOf(t *testing.T, addr, route, bearer string) int {
	return send(t, addr, route, bearer).Status
}

func check(t *testing.T, addr, raw string) int { return statusOf(t, addr, "GET /v1/check", raw) }

// awaitCheck waits until the node at each address answers a token with status.
func awaitCheck(t *testing.T, status int, raw string, addrs ...string) {
	t.Helper()
	for _, addr := range addrs {
		fixtures.Eventually(t, fmt.Sprint(addr, " answers ", status), func() bool { return check(t, addr, raw) == status })
	}
}

func postJSON(addr, path, bearer, body string) request {
	return request{addr: addr, route: "POST " + path, bearer: bearer, mediaType: jsonType, body: body}
}

// loginRequest asks a node that issues tokens for a session, as an application's backend does.
func loginRequest(addr, admin, user string) request {
	return postJSON(addr, "/v1/sessions", admin, fmt.Sprintf(`{"sub":%q}`, user))
}

func refreshRequest(addr, refreshToken string) request {
	form := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refreshToken}}
	return request{addr: addr, route: "POST /oauth2/token", mediaType: formType, body: form.Encode()}
}

// grant is the answer to a login or a refresh.
type grant struct {
	status int

	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
	Session string `json:"session_id"`
	Error   string `json:"error"`
}

// obtain sends a login or a refresh.
func (r request) obtain(t *testing.T) grant {
	t.Helper()
	reply := r.send(t)
	got := grant{status: reply.Status}
	if reply.Status == 0 || reply.Status >= http.StatusInternalServerError {
		return got
	}
	if err := json.Unmarshal([]byte(reply.Body), &got); err != nil {
		t.Errorf("%s gets %d %s: %v", r.route, reply.Status, reply.Body, err)
	}
	return got
}

// logIn logs the user ada in, and stops the test if that fails.
func logIn(t *testing.T, addr, admin string) grant {
	t.Helper()
	got := loginRequest(addr, admin, "ada").obtain(t)
	if got.status != http.StatusOK {
		t.Fatalf("a login gets %d %s", got.status, got.Error)
	}
	return got
}

// awaitLogin repeats a login until it succeeds.
func awaitLogin(t *testing.T, addr, admin string) (got grant) {
	t.Helper()
	fixtures.Eventually(t, "a login succeeds", func() bool {
		got = loginRequest(addr, admin, "ada").obtain(t)
		return got.status == http.StatusOK
	})
	return got
}
