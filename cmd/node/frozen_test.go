//go:build unix

package main

import (
	"bufio"
	"encoding/json"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

// Requests wait in the sockets of a frozen process until their callers give up. What happened afterwards stays.
func TestAbandonedRequestsAtAFrozenNode(t *testing.T) {
	t.Parallel()
	path := binary(t, "rescind")
	for _, role := range []string{"member", "follower"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			c := startLoneMember(t, "{}")
			other, frozen := c.entry, c.newNode("frozen", false)
			if role == "follower" {
				frozen.flags = append(frozen.flags, "--cluster.follow", other.feedAddr)
			} else { // This member has no peer, so it learns nothing that could excuse it.
				frozen.flags = append(frozen.flags, "--data.dir", c.file("frozen"))
			}
			p := start(t, c.dir, path, append(append([]string{"serve"}, frozen.flags...), "--log.level", "info")...)
			fixtures.Eventually(t, "the node is ready", func() bool {
				return frozen.send(http.MethodGet, "/readyz", nil, nil).status == http.StatusOK
			})
			tokenOf := func(user string) credential {
				now := time.Now()
				raw := c.provider.accessToken(jsonObject{"sub": user, "aud": providerAudience, "auth_time": now.Unix()}, now)
				return func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+raw) }
			}
			body := jsonObject{"iss": providerIssuer}
			if got := frozen.send(http.MethodPost, "/v1/subjects/banned/suspend", asAdmin, body); got.status != 201 {
				t.Fatal(got)
			}
			alice, bob := tokenOf("alice"), tokenOf("bob")

			freeze(t, p.cmd.Process.Pid)
			impatient := &http.Client{Transport: &http.Transport{}, Timeout: 500 * time.Millisecond}
			for _, got := range []httpAnswer{
				frozen.sendBy(impatient, http.MethodDelete, "/v1/sessions", alice, nil),
				frozen.sendBy(impatient, http.MethodPost, "/v1/revocations/bulk", asAdmin, typedBody{"application/x-ndjson",
					jsonObject{"scope": "sub", "iss": providerIssuer, "id": "bob"}.String()}),
				frozen.sendBy(impatient, http.MethodPost, "/v1/subjects/banned/reinstate", asAdmin, body),
				frozen.sendBy(impatient, http.MethodPost, "/v1/subjects/innocent/suspend", asAdmin, body),
			} {
				if got.status != 0 {
					t.Fatalf("the frozen node answers %v", got)
				}
			}
			laterAlice, laterBob := tokenOf("alice"), tokenOf("bob")
			p.cmd.Process.Signal(syscall.SIGCONT)
			fixtures.Eventually(t, "the node has handled the requests", func() bool {
				log := p.out.String()
				return strings.Contains(log, "bulk revocation") && strings.Contains(log, "endpoint=/v1/sessions") &&
					strings.Contains(log, "/reinstate") && strings.Count(log, "/suspend") == 2
			})

			check := func(what string, as credential, want int) {
				fixtures.Eventually(t, what+" gets "+http.StatusText(want), func() bool {
					return frozen.send(http.MethodGet, "/v1/check", as, nil).status == want
				})
			}
			check("alice's token from before the pause", alice, http.StatusUnauthorized)
			check("bob's token from before the pause", bob, http.StatusUnauthorized)
			logins := map[string]credential{"alice": laterAlice, "bob": laterBob, "innocent": tokenOf("innocent")}
			for what, as := range logins {
				if got := frozen.send(http.MethodGet, "/v1/check", as, nil); got.status != http.StatusOK {
					t.Errorf("the later login of %s gets %v", what, got)
				}
			}
			got := frozen.send(http.MethodGet, "/v1/check", tokenOf("banned"), nil)
			if !strings.Contains(got.body, "suspended") {
				t.Errorf("the suspended user gets %v", got)
			}
		})
	}
}

// A client gives up on a frozen node, repeats its request at another node and goes on. The first copy is no reuse.
func TestAbandonedUsesAtAFrozenNode(t *testing.T) {
	t.Parallel()
	c := startLoneMember(t, "{}")
	frozen := c.newNode("frozen", false)
	args := append([]string{"serve", "--data.dir", c.file("frozen")}, frozen.flags...)
	p := start(t, c.dir, binary(t, "rescind"), args...)
	fixtures.Eventually(t, "the node is ready", func() bool {
		return frozen.send(http.MethodGet, "/readyz", nil, nil).status == http.StatusOK
	})
	decode := func(got httpAnswer, into any) {
		t.Helper()
		if err := json.Unmarshal([]byte(got.body), into); err != nil || got.status >= 300 {
			t.Fatal(got, err)
		}
	}
	// The node knows of the later refreshes already, as it does if its peers' messages are read first when it wakes.
	first, _ := c.backend.logInAt(frozen, "alice")
	latest := first
	for range 2 {
		decode(frozen.refresh(latest.Refresh, latest.client), &latest)
	}
	var link struct{ Token string }
	wanted := jsonObject{"sub": "bob", "purpose": "p"}
	decode(frozen.send(http.MethodPost, "/v1/one-time-tokens", asBackend, wanted), &link)
	use := jsonObject{"mode": "available", "purpose": "p"}

	freeze(t, p.cmd.Process.Pid)
	impatient := &http.Client{Transport: &http.Transport{}, Timeout: time.Second}
	if got := frozen.sendBy(impatient, http.MethodGet, "/healthz", nil, nil); got.status != 0 {
		t.Fatalf("the frozen node answers %v", got)
	}
	form := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {first.Refresh}, "client_id": {first.client}}
	answers := []func() int{
		frozen.postAndHangUp(t, "/oauth2/token", nil, typedBody{"application/x-www-form-urlencoded", form.Encode()}),
		frozen.postAndHangUp(t, "/v1/tokens/consume", asBearer(link.Token), typedBody{"application/json", use.String()}),
	}
	p.cmd.Process.Signal(syscall.SIGCONT)
	for k, answer := range answers {
		if status := answer(); status != http.StatusServiceUnavailable {
			t.Errorf("the abandoned request %d gets %d", k, status)
		}
	}
	if got := frozen.refresh(latest.Refresh, latest.client); got.status != http.StatusOK {
		t.Errorf("the session's next refresh gets %v", got)
	}
	got := frozen.send(http.MethodPost, "/v1/tokens/consume", asBearer(link.Token), use)
	if got.status != http.StatusOK {
		t.Errorf("the repeated use gets %v", got)
	}
}

// postAndHangUp sends a request and closes the sending half of its connection. To the node, the caller has given up.
// The returned function waits for the status of the answer.
func (n *logoutNode) postAndHangUp(t *testing.T, path string, as credential, body typedBody) func() int {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	r, err := http.NewRequest(http.MethodPost, n.url()+path, strings.NewReader(body.content))
	check(err)
	r.Header.Set("Content-Type", body.mediaType)
	if as != nil {
		as(r)
	}
	conn, err := net.Dial("tcp", n.httpAddr)
	check(err)
	t.Cleanup(func() { conn.Close() })
	check(r.Write(conn))
	check(conn.(*net.TCPConn).CloseWrite())
	return func() int {
		check(conn.SetReadDeadline(time.Now().Add(time.Minute)))
		answer, err := http.ReadResponse(bufio.NewReader(conn), r)
		check(err)
		defer answer.Body.Close()
		return answer.StatusCode
	}
}

// freeze stops a child process, and waits until all of its threads have stopped. A process can still answer a request
// after the signal has been sent.
func freeze(t *testing.T, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	var status syscall.WaitStatus
	_, err := syscall.Wait4(pid, &status, syscall.WUNTRACED, nil)
	for err == syscall.EINTR {
		_, err = syscall.Wait4(pid, &status, syscall.WUNTRACED, nil)
	}
	if err != nil || !status.Stopped() {
		t.Fatalf("the process has not stopped: status %v, %v", status, err)
	}
}
