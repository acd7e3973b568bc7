//go:build unix

package replicas

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"rescind/internal/problem"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
)

// verdict is a replica's answer to a token. Any answer other than the constants is given as its status and body.
type verdict string

const (
	accepted verdict = "accepted"
	revoked  verdict = "revoked"
	predated verdict = "predated"
)

// answer is the verdict that a token must get.
type answer struct {
	what, token string
	want        verdict
}

// patiently makes a logout wait for its confirmation as long as the API allows, so that a busy machine causes no 202.
const patiently = "?timeout=60s"

// replica is one process of the README's program.
type replica struct {
	*proc.Process
	t        *testing.T
	cmd      *exec.Cmd
	client   *http.Client
	ip, addr string // addr is the host and port of the API.
}

// isReady reports whether auto.Open has returned, because the program listens only afterwards.
func (r *replica) isReady() bool {
	conn, err := net.Dial("tcp", r.addr)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// await fails the test if the replica exits before holds returns true.
func (r *replica) await(what string, holds func() bool) {
	r.t.Helper()
	if err := r.Await(r.t.Context(), fixtures.Patience, func(context.Context) bool { return holds() }); err != nil {
		r.t.Fatalf("wait until %s: %v", what, err)
	}
}

func (r *replica) hasExited() bool {
	select {
	case <-r.Done():
		return true
	default:
		return false
	}
}

func (r *replica) send(method, path, token string) (status int, body string) {
	r.t.Helper()
	req, err := http.NewRequestWithContext(r.t.Context(), method, "http://"+r.addr+path, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := r.client.Do(req)
	if err != nil {
		r.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return resp.StatusCode, strings.TrimSpace(string(text))
}

// post returns the body of the answer, which must have the status want.
func (r *replica) post(path, token string, want int) string {
	r.t.Helper()
	status, body := r.send(http.MethodPost, path, token)
	if status != want {
		r.t.Fatalf("POST %s at %s: got %d %s, want %d", path, r.ip, status, body, want)
	}
	return body
}

func (r *replica) logIn(user string) (token string) {
	r.t.Helper()
	return r.post("/login?user="+user, "", http.StatusOK)
}

func (r *replica) logOut(token string) {
	r.t.Helper()
	r.post("/logout"+patiently, token, http.StatusOK)
}

func (r *replica) check(token string) verdict {
	r.t.Helper()
	status, body := r.send(http.MethodGet, "/hello", token)
	var p problem.Body
	_ = json.Unmarshal([]byte(body), &p) // Only a refusal is JSON.
	switch {
	case status == http.StatusOK:
		return accepted
	case status == http.StatusUnauthorized && p.Type == "urn:rescind:problem:predated":
		return predated
	case status == http.StatusUnauthorized && p.Reason == "revoked":
		return revoked
	}
	return verdict(fmt.Sprint(status, " ", body))
}

// demand fails the test unless the replica gives the answer at once.
func (r *replica) demand(a answer) {
	r.t.Helper()
	if got := r.check(a.token); got != a.want {
		r.t.Fatalf("%s at %s: got %s, want %s", a.what, r.ip, got, a.want)
	}
}
