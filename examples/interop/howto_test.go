package interop_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/network/embedded"
	"rescind/token/issuer"
)

// TestBackends runs the programs of examples/backend, with the headers that a proxy adds to a request.
func TestBackends(t *testing.T) {
	for language, file := range map[string]string{
		"php": "backend.php", "node": "backend.js", "python3": "backend.py", "java": "Backend.java",
	} {
		t.Run(language, func(t *testing.T) {
			if _, err := exec.LookPath(language); err != nil {
				t.Skip(err)
			}
			s := newSiteWith(t, cluster.Config{
				NATS: &cluster.NATS{Embed: embedded.At("127.0.0.1:0")}, OneTime: &cluster.OneTime{Buckets: 1},
				JoinTimeout: 100 * time.Millisecond, // there is no peer to wait for
				Name:        "only",
				Members:     []string{"only"},
			})
			relay := newRelay(t, s)
			backend := startBackend(t, language, file, relay.url)
			refusesOddRequests(t, backend)
			readsIdentity(t, s, backend)
			logsIn(t, backend)
			logsOut(t, s, backend)
			suspends(t, backend)
			resetsPassword(t, s, relay, backend)
			reportsAHalfReset(t, s, backend)
		})
	}
}

// startBackend runs a program and returns its URL. The first of the program's two nodes is down.
func startBackend(t *testing.T, language, file, node string) string {
	t.Helper()
	addr, tokenFile := unused(t), filepath.Join(t.TempDir(), "admin.token")
	write(t, tokenFile, adminToken+"\n")
	args := []string{file}
	if language == "php" {
		args = []string{"-S", addr, file}
	}
	_, port, _ := net.SplitHostPort(addr)
	backend := exec.Command(language, args...)
	backend.Dir, backend.Stderr = "../backend", t.Output()
	backend.Env = append(os.Environ(), "PORT="+port, "ADMIN_TOKEN_FILE="+tokenFile, "NODES=http://"+unused(t)+","+node)
	if err := backend.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		backend.Process.Kill()
		backend.Wait()
	})
	listens(t, addr)
	return "http://" + addr
}

const (
	overtaken = "grace" // This user's password changes while a login is on its way to the node.
	unlucky   = "hedy"  // No node takes the logout that follows this user's reset.
)

// relay passes a backend's requests on to a real node. It changes the password of the user overtaken before it
// passes on that user's login, and it counts the links that are consumed in a mode other than strict.
type relay struct {
	url       string
	notStrict atomic.Int32
}

func newRelay(t *testing.T, s *site) *relay {
	t.Helper()
	target, err := url.Parse(s.url)
	if err != nil {
		t.Fatal(err)
	}
	relay, node := new(relay), httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		var fields struct{ Sub, Mode string }
		json.Unmarshal(body, &fields) // a logout has no body
		switch {
		case r.URL.Path == "/v1/subjects/"+unlucky+"/password-changed":
			http.Error(w, "null", http.StatusServiceUnavailable)
			return
		case r.URL.Path == "/v1/tokens/consume" && fields.Mode != "strict":
			relay.notStrict.Add(1)
		case r.URL.Path == "/v1/sessions" && fields.Sub == overtaken:
			if _, err := s.issuer.PasswordChanged(r.Context(), overtaken, time.Time{}, rescind.AckLocal); err != nil {
				t.Error(err)
			}
		}
		node.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	relay.url = server.URL
	return relay
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func listens(t *testing.T, addr string) {
	t.Helper()
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	for end := time.Now().Add(time.Minute); ; <-poll.C { // java compiles first
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			conn.Close()
			return
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

// refusesOddRequests sends what a client can get past a proxy, or around it.
func refusesOddRequests(t *testing.T, backend string) {
	request(t, 401, "GET", backend+"/me", nil)

	preflight, err := http.NewRequestWithContext(t.Context(), "OPTIONS", backend+"//", nil)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(preflight)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != 404 && answer.StatusCode != 400 { // Java's server refuses the path by itself.
		t.Errorf("a preflight for // gets %s", answer.Status)
	}
}

func readsIdentity(t *testing.T, s *site, backend string) {
	var me struct {
		Issuer, Subject string
		Scopes          []string
	}
	request(t, 200, "GET", backend+"/me", &me,
		"X-Auth-Issuer", s.url, "X-Auth-Subject", "Zo%C3%AB+1%25", "X-Auth-Scope", "read a%2Cb")
	if me.Issuer != s.url || me.Subject != "Zoë+1%" || !slices.Equal(me.Scopes, []string{"read", "a,b"}) {
		t.Errorf("the identity is read as %+v", me)
	}
}

func logsIn(t *testing.T, backend string) {
	var session struct {
		AccessToken string `json:"access_token"`
	}
	request(t, 200, "POST", backend+"/login?user=alan", &session)
	request(t, 200, "POST", backend+"/logout", nil, "Authorization", "Bearer "+session.AccessToken)
	// Without auth_time, the node would start a session for the old password.
	request(t, 409, "POST", backend+"/login?user="+overtaken, nil)
}

func logsOut(t *testing.T, s *site, backend string) {
	leaves, stays := s.login(t).AccessToken, s.login(t).AccessToken
	request(t, 200, "POST", backend+"/logout", nil, "Authorization", "Bearer "+leaves)
	if s.check(t, leaves) != http.StatusUnauthorized || s.check(t, stays) != http.StatusOK {
		t.Error("the logout ends another session, or none")
	}
	request(t, 401, "POST", backend+"/logout", nil, "Authorization", "Bearer "+leaves+"A")
	request(t, 401, "POST", backend+"/logout-user?user=ada", nil)
	request(t, 201, "POST", backend+"/logout-user?user=ada", nil, "X-Auth-Subject", "staff")
	if s.check(t, stays) != http.StatusUnauthorized {
		t.Error("a session survives the logout of its user")
	}
}

func suspends(t *testing.T, backend string) {
	user := "?user=" + url.QueryEscape("Noé +1/2") // must be escaped in the path of suspend
	request(t, 401, "POST", backend+"/suspend"+user, nil)
	request(t, 201, "POST", backend+"/suspend"+user, nil, "X-Auth-Subject", "staff")
	request(t, 401, "POST", backend+"/login"+user, nil)
	request(t, 401, "POST", backend+"/reinstate"+user, nil)
	request(t, 201, "POST", backend+"/reinstate"+user, nil, "X-Auth-Subject", "staff")
	request(t, 200, "POST", backend+"/login"+user, nil)
}

func resetsPassword(t *testing.T, s *site, relay *relay, backend string) {
	const user = "Zoë +1/2" // must be escaped in the path of password-changed
	session, err := s.issuer.Login(t.Context(), user, issuer.LoginOptions{Claims: map[string]any{"scope": "read"}})
	if err != nil {
		t.Fatal(err)
	}
	link := s.resetLink(t, user)
	request(t, 401, "POST", backend+"/reset-password?token="+url.QueryEscape(link), nil) // Logs would hold this link.
	reset(t, 200, backend, link)
	if s.check(t, session.AccessToken) != http.StatusUnauthorized {
		t.Error("a session survives the reset of its password")
	}
	reset(t, 409, backend, link)
	if relay.notStrict.Load() != 0 {
		t.Error("the link is not consumed in mode strict, so two nodes could both accept it")
	}
}

func reportsAHalfReset(t *testing.T, s *site, backend string) {
	const advice = "log in with the new password, and log out everywhere"
	if answer := reset(t, 503, backend, s.resetLink(t, unlucky)); !strings.Contains(answer, advice) {
		t.Errorf("a reset whose logout has failed gets %s, want the advice to %s", answer, advice)
	}
}

func (s *site) resetLink(t *testing.T, user string) string {
	t.Helper()
	link, err := s.issuer.OneTime(t.Context(), user, issuer.OneTimeOptions{Purpose: "password-reset"})
	if err != nil {
		t.Fatal(err)
	}
	return link
}

// reset submits the form of a reset link, and returns the answer, which must have this status.
func reset(t *testing.T, status int, backend, link string) string {
	t.Helper()
	resp, err := http.PostForm(backend+"/reset-password", url.Values{"new": {"hers"}, "token": {link}})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status {
		t.Errorf("the reset is answered by %d %s, %v; want %d", resp.StatusCode, answer, err, status)
	}
	return string(answer)
}

// request asks a backend and reads its answer, which must have this status.
func request(t *testing.T, status int, method, url string, answer any, headers ...string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var raw json.RawMessage
	err = json.NewDecoder(resp.Body).Decode(&raw)
	if err != nil || resp.StatusCode != status {
		t.Errorf("%s %s is answered by %d %s, %v; want %d", method, url, resp.StatusCode, raw, err, status)
	}
	if answer != nil {
		if err := json.Unmarshal(raw, answer); err != nil {
			t.Error(err)
		}
	}
}
