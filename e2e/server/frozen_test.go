//go:build unix

package server

import (
	"bufio"
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
)

// Requests wait in the sockets of a frozen process until their callers give up. What happened afterwards stays.
func TestAbandonedRequestsAtAFrozenNode(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"member", "follower"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			s := site.New(t, site.Config{Program: site.Server})
			frozen := s.AddNode() // As a member, the node has no peer, so it learns nothing that could excuse it.
			if role == "follower" {
				feed := launch.FreeAddr(t)
				s.Run(s.AddNode("RESCIND_FOLLOW_LISTEN="+feed, "RESCIND_FOLLOW_WRITES=allow"))
				frozen.Args = []string{"--cluster.follow", feed}
			}
			s.Run(frozen)

			addr := frozen.Addr()
			ofSubject := func(path string) request { return postJSON(addr, "/v1/subjects/"+path, site.AdminToken, "{}") }
			frozen.Expect("a suspension", ofSubject("banned/suspend").send(t), http.StatusCreated)
			alice := frozen.LogInAs("alice")
			bob := frozen.LogInAs("bob")
			alice.Begin()
			bob.Begin()

			freeze(t, frozen.Process())
			for _, r := range []request{
				{addr: addr, route: "DELETE /v1/sessions", bearer: alice.Raw},
				{
					addr: addr, route: "POST /v1/revocations/bulk", bearer: site.AdminToken,
					mediaType: "application/x-ndjson", body: `{"scope":"sub","id":"bob"}` + "\n",
				},
				ofSubject("banned/reinstate"),
				ofSubject("innocent/suspend"),
			} {
				r.sendAndHangUp(t)
			}
			expectSilence(t, frozen, 2*time.Second) // The next logins must be clearly later than the abandoned logouts.
			later := []*judge.Token{frozen.LogInAs("alice"), frozen.LogInAs("bob")}

			frozen.Thaw()
			for _, text := range []string{"bulk revocation", "endpoint=/v1/sessions", "/reinstate"} {
				awaitLog(frozen.Process(), text)
			}
			s.Await("both suspensions are handled", func() bool {
				return strings.Count(frozen.Process().Log(), "/suspend") == 2
			})

			s.AwaitEnded(alice, frozen)
			s.AwaitEnded(bob, frozen)
			for _, token := range append(later, frozen.LogInAs("innocent")) {
				frozen.Expect("a later login", frozen.Check(token), http.StatusOK)
			}
			banned := frozen.LogInAs("banned")
			banned.Confirm()
			banned.DemandReason("suspended")
			frozen.Expect("the suspended user", frozen.Check(banned), http.StatusUnauthorized)
		})
	}
}

// A client gives up on a frozen node, repeats its request at another node and goes on. The first copy is no reuse.
func TestAbandonedUsesAtAFrozenNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, site.Config{})
	frozen := c.nodes[0]
	frozen.Args = c.issuing()
	c.Run(frozen)
	addr := frozen.Addr()
	refresh := func(session grant) grant {
		t.Helper()
		next := refreshRequest(addr, session.Refresh).obtain(t)
		if next.status != http.StatusOK {
			t.Fatalf("a refresh gets %d %s", next.status, next.Error)
		}
		return next
	}

	// The node knows of the later refreshes already, as it does if its peers' messages are read first when it wakes.
	first := logIn(t, addr, site.AdminToken)
	latest := refresh(refresh(first))

	got := postJSON(addr, "/v1/one-time-tokens", site.AdminToken, `{"sub":"bob","purpose":"p"}`).send(t)
	var link struct{ Token string }
	if err := json.Unmarshal([]byte(got.Body), &link); err != nil || link.Token == "" {
		t.Fatalf("there is no one-time token: %d %s", got.Status, got.Body)
	}
	use := postJSON(addr, "/v1/tokens/consume", link.Token, `{"mode":"available","purpose":"p"}`)

	freeze(t, frozen.Process())
	expectSilence(t, frozen, time.Second)
	answers := []func() int{refreshRequest(addr, first.Refresh).sendAndHangUp(t), use.sendAndHangUp(t)}
	frozen.Thaw()
	for k, answer := range answers {
		if status := answer(); status != http.StatusServiceUnavailable {
			t.Errorf("the abandoned request %d gets %d", k, status)
		}
	}

	refresh(latest)
	frozen.Expect("the repeated use", use.send(t), http.StatusOK)
}

// expectSilence sends a health check, and fails the test if the node answers within length.
func expectSilence(t *testing.T, n *site.Node, length time.Duration) {
	t.Helper()
	impatient := &http.Client{Transport: &http.Transport{}, Timeout: length}
	n.Expect("a request to the frozen node", request{addr: n.Addr(), route: "GET /healthz"}.sendBy(t, impatient), 0)
}

// sendAndHangUp sends a request and closes the sending half of its connection. To the node, the caller has given up.
// The returned function waits for the status of the answer.
func (r request) sendAndHangUp(t *testing.T) func() int {
	t.Helper()
	conn, err := net.Dial("tcp", r.addr)
	launch.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	built := r.build(t)
	launch.Must(t, built.Write(conn))
	launch.Must(t, conn.(*net.TCPConn).CloseWrite())

	return func() int {
		launch.Must(t, conn.SetReadDeadline(time.Now().Add(fixtures.Patience)))
		answer, err := http.ReadResponse(bufio.NewReader(conn), built)
		launch.Must(t, err)
		defer answer.Body.Close()
		return answer.StatusCode
	}
}

// freeze freezes a process, and waits until all of its threads have stopped. A process can still answer a request after
// the signal has been sent.
func freeze(t *testing.T, p *launch.Process) {
	t.Helper()
	p.Freeze()
	var status syscall.WaitStatus
	_, err := syscall.Wait4(p.ID(), &status, syscall.WUNTRACED, nil)
	for err == syscall.EINTR {
		_, err = syscall.Wait4(p.ID(), &status, syscall.WUNTRACED, nil)
	}
	if err != nil || !status.Stopped() {
		t.Fatalf("%v has not stopped: status %v, %v", p, status, err)
	}
}
