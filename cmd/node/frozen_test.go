//go:build unix

package main

import (
	"net/http"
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

			p.cmd.Process.Signal(syscall.SIGSTOP)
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
